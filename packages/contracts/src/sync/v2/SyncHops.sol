// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { SyncProxiesV2 } from "./SyncProxiesV2.sol";
import { FORWARD } from "./SyncProxyV2.sol";

// Libraries
import { Predeploys } from "@optimism/src/libraries/Predeploys.sol";
import { FlatTape } from "./FlatTape.sol";
import { Frames } from "./Frames.sol";

// Interfaces
import { IL2ToL2CrossDomainMessenger, Identifier } from "interfaces/L2/IL2ToL2CrossDomainMessenger.sol";
import { ISuperchainETHBridge } from "interfaces/L2/ISuperchainETHBridge.sol";
import { ISyncRouterV2 } from "./ISyncRouterV2.sol";

/// @title SyncHops
/// @notice The part of the router that makes remote calls by the tape, and serves those that arrive.
/// @dev    A leader could leave a hop out, to force a catch; a revert would erase any note of that. Only gas is not given
///         back. So a miss burns its frame's gas, and a revert proves nothing unless it leaves two thirds.
abstract contract SyncHops is SyncProxiesV2 {
    /// @notice What the tape lacks: a call, a static call, or the outcome of the hop that is being served.
    enum Want {
        Write,
        Read,
        Returned,
        Reverted,
        Abort
    }

    ISuperchainETHBridge private constant BRIDGE = ISuperchainETHBridge(Predeploys.SUPERCHAIN_ETH_BRIDGE);

    /// @notice Has no code. The leader's engine stops at a call to it, and so learns what the tape lacks.
    address private constant WANT = address(uint160(uint256(keccak256("SyncRouter.want"))));

    /// @notice Gas for the test for a static call, which a static frame loses. It needs less than a fifth.
    uint256 private constant STATIC_TEST_GAS = 3000;

    /// @notice More than the way through a proxy costs, with ether and cold accounts, beside a gas for each byte.
    uint256 private constant FORWARD_GAS = 30_000;

    /// @notice Bytes of a request before its calldata: sender 20, target 20, least gas 4, and 1 that says whether it has
    ///         ether. If so, the amount 32 and the messenger's nonce 32 follow.
    uint256 private constant REQUEST_SIZE = 45;
    uint256 private constant PAID_REQUEST_SIZE = 109;

    modifier onlySelf() {
        if (msg.sender != address(this)) revert Unauthorized();
        _;
    }

    /// @notice The test for a static call.
    fallback() external onlySelf {
        assembly ("memory-safe") {
            tstore(not(0), 0)
        }
    }

    /// @inheritdoc ISyncRouterV2
    function tip() external payable {
        if (!FlatTape.running()) _abort(NotInExecution.selector);
    }

    /// @inheritdoc ISyncRouterV2
    function proxied(address _sender, bytes calldata _data) external payable {
        (uint256 chainId, address target) = originOf(msg.sender);
        if (target == msg.sender) revert Unauthorized();
        (bool ok, bytes memory result) = _call(chainId, _request(chainId, _sender, target, 0, _data));
        Frames.end(ok, result);
    }

    /// @inheritdoc ISyncRouterV2
    function tryCall(
        uint256 _chainId,
        address _target,
        uint32 _minGas,
        bytes calldata _data
    )
        external
        payable
        returns (bool ok_, bytes memory result_)
    {
        (ok_, result_) = _call(_chainId, _request(_chainId, msg.sender, _target, _minGas, _data));
        if (!ok_ && msg.value > 0) revert RemoteRevert(result_);
    }

    /// @inheritdoc ISyncRouterV2
    function runHops() external onlySelf {
        while (!FlatTape.done()) _serve();
    }

    /// @inheritdoc ISyncRouterV2
    function runPaid(uint160 _source, bytes calldata _paid) external onlySelf {
        (uint256 amount, uint256 nonce) = abi.decode(_paid[REQUEST_SIZE:PAID_REQUEST_SIZE], (uint256, uint256));
        if (FlatTape.inCarrier()) {
            (bool arrived, bytes memory why) =
                _relay(Parcel(uint64(_source >> 96), uint64(_source >> 32), uint32(_source), nonce, amount));
            if (!arrived) _miss(Want.Abort, 0, abi.encodeWithSelector(Undelivered.selector, why));
        } else if (address(this).balance < amount) {
            _abort(NoAdvance.selector); // the user's transaction declares no message, so close relays this one
        }
        (bool ok, bytes memory result) = _forward(_source >> 96, _paid, PAID_REQUEST_SIZE, amount, false);
        Frames.end(ok, result);
    }

    /// @notice Relays the message that _request has sent on another chain.
    function _relay(Parcel memory _p) internal returns (bool arrived_, bytes memory why_) {
        uint256 had = address(this).balance;
        bytes memory message = bytes.concat(
            abi.encode(IL2ToL2CrossDomainMessenger.SentMessage.selector, block.chainid, BRIDGE, _p.nonce),
            abi.encode(BRIDGE, abi.encodeCall(BRIDGE.relayETH, (address(this), address(this), _p.amount)))
        );
        Identifier memory id = Identifier(address(MESSENGER), _p.number, _p.logIndex, block.timestamp, _p.from);
        (arrived_, why_) = address(MESSENGER).call(abi.encodeCall(MESSENGER.relayMessage, (id, message)));
        arrived_ = arrived_ && address(this).balance - had >= _p.amount;
    }

    /// @notice Encodes a request, and sends this call's ether ahead. If there is any, a failure must revert this frame.
    function _request(
        uint256 _chainId,
        address _sender,
        address _target,
        uint32 _minGas,
        bytes calldata _data
    )
        private
        returns (bytes memory request_)
    {
        if (_chainId == block.chainid) revert SameChain();
        (, address account) = originOf(_sender);
        if (account != _sender) revert ForeignProxy();
        if (!FlatTape.running()) _miss(Want.Write, _chainId, "");
        if (msg.value == 0) return abi.encodePacked(_sender, _target, _minGas, false, _data);
        request_ = abi.encodePacked(_sender, _target, _minGas, true, msg.value, MESSENGER.messageNonce(), _data);
        BRIDGE.sendETH{ value: msg.value }(address(this), _chainId);
    }

    /// @notice Makes a remote call by the tape, and serves what arrives until it returns.
    function _call(uint256 _chainId, bytes memory _encoded) private returns (bool ok_, bytes memory result_) {
        (bool writes,) = address(this).call{ gas: STATIC_TEST_GAS }("");
        uint256 key = FlatTape.key(_chainId, keccak256(_encoded));
        bool found;
        (found, ok_, result_) = FlatTape.answer(key, writes);
        if (found) return (ok_, result_);
        if (!writes) _miss(Want.Read, _chainId, _encoded);
        if (!FlatTape.pass(FlatTape.CALL, key)) _miss(Want.Write, _chainId, _encoded);
        while (!ok_) (ok_, result_) = _serve();
    }

    /// @notice Takes the next hop that arrives. Unless it is a return, runs it and checks the outcome against the tape.
    function _serve() private returns (bool returned_, bytes memory result_) {
        (bool ok, FlatTape.Hop memory hop) = FlatTape.take();
        if (!ok) _abort(TapeLeft.selector);
        uint256 kind = hop.kind;
        if (kind == FlatTape.RETURN) return (true, hop.data);

        uint256 before = gasleft();
        (ok, result_) = _run(hop, kind != FlatTape.CALL && kind != FlatTape.FAIL);
        if (!ok && gasleft() < before * 2 / 3) _abort(TooLittleGas.selector);
        bool matches = kind == FlatTape.CALL
            ? ok && FlatTape.pass(FlatTape.RETURN, FlatTape.key(hop.source >> 96, keccak256(result_)))
            : kind != FlatTape.UNANSWERED && ok == (kind == FlatTape.READ) && keccak256(result_) == hop.result;
        if (!matches) _miss(ok ? Want.Returned : Want.Reverted, hop.source >> 96, result_);
    }

    function _run(FlatTape.Hop memory _hop, bool _static) private returns (bool ok_, bytes memory result_) {
        bytes memory request = _hop.data;
        if (request.length >= REQUEST_SIZE && request[44] == 0) {
            return _forward(_hop.source >> 96, request, REQUEST_SIZE, 0, _static);
        }
        if (_static || request.length < PAID_REQUEST_SIZE) _abort(InvalidPlan.selector);
        return address(this).call(abi.encodeCall(this.runPaid, (uint160(_hop.source), request)));
    }

    /// @notice Has the sender's proxy call the target.
    /// @param _encoded A request, which is overwritten.
    /// @param _skip    Where its calldata begins.
    function _forward(
        uint256 _from,
        bytes memory _encoded,
        uint256 _skip,
        uint256 _value,
        bool _static
    )
        private
        returns (bool, bytes memory)
    {
        address proxy = makeProxy(_from, address(bytes20(_encoded)));
        address target;
        uint256 minGas;
        bytes memory data;
        assembly ("memory-safe") {
            target := shr(96, mload(add(_encoded, 52)))
            minGas := shr(224, mload(add(_encoded, 72)))
            data := add(_encoded, _skip)
            mstore(data, sub(mload(_encoded), _skip))
        }
        // Else a transfer of a token that is not on this chain would succeed.
        if (data.length > 0 && target.code.length == 0) {
            return (false, abi.encodeWithSelector(NoCode.selector, block.chainid, target));
        }
        data = abi.encodePacked(FORWARD, target, _value, data);
        // Three frames keep a 64th each.
        if (minGas > 0 && gasleft() * 15 / 16 < minGas + FORWARD_GAS + data.length) _abort(TooLittleGas.selector);
        return _static ? proxy.staticcall(data) : proxy.call{ value: _value }(data);
    }

    function _abort(bytes4 _error) private view {
        _miss(Want.Abort, 0, abi.encodePacked(_error));
    }

    /// @notice Says what the tape lacks, and whether some of it is left. Outside of an execution it is an ordinary revert.
    function _miss(Want _want, uint256 _chainId, bytes memory _data) private view {
        (bool told,) = WANT.staticcall(abi.encodePacked(_want, uint256(FlatTape.done() ? 0 : 1), _chainId, _data));
        if (told && !FlatTape.running()) revert NotInExecution();
        assembly ("memory-safe") {
            invalid()
        }
    }
}
