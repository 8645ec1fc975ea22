// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { SyncAccounts } from "./SyncAccounts.sol";
import { SyncProxies } from "./SyncProxies.sol";

// Libraries
import { LibString } from "@solady-v0.0.245/utils/LibString.sol";
import { Predeploys } from "@optimism/src/libraries/Predeploys.sol";
import { Parcels } from "./Parcels.sol";
import { Tape } from "./Tape.sol";

// Interfaces
import { IERC20 } from "@openzeppelin/contracts-v5/token/ERC20/IERC20.sol";
import { ICrossL2Inbox, Identifier } from "interfaces/L2/ICrossL2Inbox.sol";
import { ISyncRouter } from "./ISyncRouter.sol";
import { ISyncProxyRouter } from "./SyncProxy.sol";

/// @title SyncRouter
/// @notice Executes an intent over several chains as one call stack. A leader finds the tape of all calls between the
///         chains, and sends each chain a transaction with the same plan. Each emits the plan's hash, executes that log of
///         every other chain as a message, and reverts unless its own part of the tape is true. So a block with a part
///         of an execution is valid only beside all the others.
///         Nobody has special rights, and it cannot be upgraded.
/// @dev    A leader could leave an answer out, to force a catch; a revert would erase any note of that. Only gas is not
///         given back. So the calls get three times the intent's gas and must use less than it, and whatever aborts
///         burns more.
contract SyncRouter is SyncAccounts, SyncProxies, ISyncProxyRouter {
    /// @notice What a request does: a call, a call that brings a parcel, or a parcel alone.
    enum Mode {
        Plain,
        Paying,
        Transfer
    }

    /// @notice What the tape lacks: a call, a static call, or the outcome of the hop that is being served.
    enum Want {
        Write,
        Read,
        Returned,
        Reverted,
        Abort
    }

    /// @notice Has no code. The leader's engine stops at a call to it, and so learns what the tape lacks.
    address internal constant WANT = address(uint160(uint256(keccak256("SyncRouter.want"))));

    /// @notice Least gas of an intent: enough for the test for a static call, and to say why it aborts.
    uint256 internal constant MIN_GAS = 50_000;

    /// @notice Gas for that test, which a static frame loses. It needs less than a tenth.
    uint256 internal constant STATIC_TEST_GAS = 3000;

    /// @notice Where the parts of a plan begin, after the intent's digest.
    uint256 internal constant PLAN_TIME = 32;
    uint256 internal constant PLAN_GAS = 40;
    uint256 internal constant PLAN_COUNT = 44;
    uint256 internal constant PLAN_PLACES = 45;

    /// @notice Bytes of a request before its parcel, and with it.
    uint256 internal constant REQUEST_SIZE = 41;
    uint256 internal constant PARCEL_REQUEST_SIZE = 125;

    /// @notice Transient slots: the intent's gas, zero outside of an execution; and one that is never read.
    uint256 internal constant BUDGET = 0;
    uint256 internal constant SCRATCH = 1;

    /// @notice Semantic version.
    /// @custom:semver 1.0.0
    string public constant version = "1.0.0";

    /// @notice The block and log index of the last plan that was joined. It has to rise, so that none is joined twice.
    uint256 internal lastPlace = 1;

    /// @notice Within a contract, a part could run under the callee's lock, and so "prove" that a call reverts.
    modifier onlyCarrier() {
        if (msg.sender != tx.origin || msg.sender.code.length > 0) revert Unauthorized();
        _;
    }

    modifier onlySelf() {
        if (msg.sender != address(this)) revert Unauthorized();
        _;
    }

    /// @notice The test for a static call.
    fallback() external onlySelf {
        assembly ("memory-safe") {
            tstore(SCRATCH, 0)
        }
    }

    /// @notice Runs the part of the intent's first chain, and pays the fee to the caller.
    /// @return What the intent's calls have returned.
    function start(
        bytes calldata _plan,
        Intent calldata _intent,
        bytes calldata _signature,
        bytes calldata _payerSignature
    )
        external
        onlyCarrier
        returns (bytes[] memory)
    {
        if (bytes32(_plan) != _accept(_intent, _signature, _payerSignature)) revert InvalidPlan();
        bytes calldata places = _places(_plan);
        if (_gas(_plan) != _intent.gas || places.length != _intent.chains.length * Tape.PLACE_SIZE) revert InvalidPlan();
        for (uint256 i; i < _intent.chains.length; i++) {
            (uint256 chainId,,) = Tape.place(places, i);
            if (chainId != _intent.chains[i]) revert InvalidPlan();
        }
        if (_handshake(_plan) != 0) revert InvalidPlan();
        _return(_run(_plan, 0, abi.encodeCall(this.runCalls, (_intent.user, _intent.calls))));
    }

    /// @notice Runs the part of any other chain.
    function join(bytes calldata _plan) external onlyCarrier {
        uint256 here = _handshake(_plan);
        (,, uint256 logIndex) = Tape.place(_places(_plan), here);
        uint256 at = block.number << 32 | logIndex;
        if (here == 0 || at <= lastPlace) revert InvalidPlan();
        lastPlace = at;
        _run(_plan, here, abi.encodeCall(this.runHops, ()));
    }

    /// @notice The frame of the first chain's part. Only the router calls it.
    function runCalls(address _user, Call[] calldata _calls) external onlySelf returns (bytes[] memory results_) {
        results_ = new bytes[](_calls.length);
        for (uint256 i; i < _calls.length; i++) {
            Call calldata c = _calls[i];
            bool ok;
            if (c.value > 0) _debit(_user, c.value);
            if (c.chainId == block.chainid) {
                (ok, results_[i]) = _callHere(_user, c);
            } else if (c.value == 0) {
                (ok, results_[i]) = _call(c.chainId, abi.encodePacked(Mode.Plain, _user, c.to, c.data));
            } else {
                (ok, results_[i]) = _pay(c.chainId, _user, c.to, address(0), c.value, c.data);
            }
            if (!ok) _bubble(results_[i]);
        }
    }

    /// @notice The frame of another chain's part. Only the router calls it.
    function runHops() external onlySelf {
        while (!Tape.done()) _serve();
    }

    /// @notice Relays a parcel and makes its call, in a frame that reverts if the call does. Only the router calls it.
    function runParcel(Tape.Hop calldata _hop) external onlySelf {
        bytes calldata request = _hop.data;
        address to = address(bytes20(request[21:41]));
        address token = address(bytes20(request[41:61]));
        uint256 amount = uint256(bytes32(request[61:93]));
        bool calls = uint8(request[0]) == uint8(Mode.Paying);
        address holder = calls ? makeProxy(_hop.from, address(bytes20(request[1:21]))) : to;
        (bool ok, bytes memory result) = Parcels.relay(_hop, holder, token, amount, uint256(bytes32(request[93:125])));
        if (!ok) _abort(abi.encodeWithSelector(Undelivered.selector, result));
        if (!calls) return;

        if (token != address(0)) _approve(holder, token, to, amount);
        (ok, result) = _forward(holder, to, token == address(0) ? amount : 0, request[PARCEL_REQUEST_SIZE:], false);
        if (!ok) _bubble(result);
        if (token != address(0)) _approve(holder, token, to, 0);
        _return(result);
    }

    /// @inheritdoc ISyncProxyRouter
    function proxied(
        address _sender,
        bool _withValue,
        bytes calldata _data
    )
        external
        returns (bool ok_, bytes memory result_)
    {
        (uint256 chainId, address target) = originOf(msg.sender);
        if (target == msg.sender) revert Unauthorized();
        if (chainId == block.chainid && !_withValue) return _answerFor(target, _data);
        if (_withValue) _abort(abi.encodePacked(ValueToProxy.selector));
        return _call(chainId, abi.encodePacked(Mode.Plain, _principal(_sender), target, _data));
    }

    /// @inheritdoc ISyncRouter
    function tryCall(
        uint256 _chainId,
        address _target,
        bytes calldata _data
    )
        external
        returns (bool ok_, bytes memory result_)
    {
        return _call(_chainId, abi.encodePacked(Mode.Plain, _principal(msg.sender), _target, _data));
    }

    /// @inheritdoc ISyncRouter
    function callWithValue(
        uint256 _chainId,
        address _target,
        address _token,
        uint256 _amount,
        bytes calldata _data
    )
        external
        payable
        returns (bytes memory result_)
    {
        _checkValue(_chainId, _token, _amount);
        bool ok;
        (ok, result_) = _pay(_chainId, _principal(msg.sender), _target, _token, _amount, _data);
        if (!ok) revert RemoteRevert(result_);
    }

    /// @inheritdoc ISyncRouter
    function transfer(uint256 _chainId, address _to, address _token, uint256 _amount) external payable {
        _checkValue(_chainId, _token, _amount);
        uint256 nonce = Parcels.send(_chainId, _to, _token, _amount);
        (bool ok, bytes memory why) =
            _call(_chainId, abi.encodePacked(Mode.Transfer, msg.sender, _to, _token, _amount, nonce));
        if (!ok) _abort(abi.encodeWithSelector(Undelivered.selector, why));
    }

    /// @notice Emits the plan, and executes that log of all its other chains. A ring or a star would be cheaper, and
    ///         would let two executions have opposite orders on two chains.
    /// @return here_ Index of this chain's place.
    function _handshake(bytes calldata _plan) private returns (uint256 here_) {
        if (uint64(bytes8(_plan[PLAN_TIME:PLAN_GAS])) != block.timestamp) revert InvalidPlan();
        bytes32 hash = keccak256(_plan);
        emit Joined(bytes32(_plan), hash);
        hash = keccak256(abi.encode(Joined.selector, bytes32(_plan), hash));

        bytes calldata places = _places(_plan);
        uint256 found;
        uint256 count = places.length / Tape.PLACE_SIZE;
        for (uint256 i; i < count; i++) {
            (uint256 chainId, uint256 number, uint256 logIndex) = Tape.place(places, i);
            if (chainId != block.chainid) {
                Identifier memory id = Identifier(address(this), number, logIndex, block.timestamp, chainId);
                ICrossL2Inbox(Predeploys.CROSS_L2_INBOX).validateMessage(id, hash);
            } else if (number == block.number) {
                here_ = i;
                found++;
            } else {
                revert InvalidPlan();
            }
        }
        if (found != 1) revert InvalidPlan();
    }

    /// @notice Runs this chain's part in a frame whose gas does not depend on the tape's length.
    function _run(bytes calldata _plan, uint256 _here, bytes memory _input) private returns (bytes memory result_) {
        uint256 budget = _gas(_plan);
        if (budget < MIN_GAS) revert InvalidPlan();
        bytes calldata places = _places(_plan);
        bool closed = Tape.load(places, _here, _plan[PLAN_PLACES + places.length:]);
        _setBudget(budget);

        uint256 before = gasleft();
        if (before < 3 * budget * 64 / 63 + 10_000) revert GasLimitTooLow();
        bool ok;
        (ok, result_) = address(this).call{ gas: 3 * budget }(_input);
        if (before - gasleft() >= budget) revert OverBudget();
        if (!ok) _bubble(result_);
        if (!closed || !Tape.done()) revert TapeLeft();
    }

    function _callHere(address _user, Call calldata _c) private returns (bool ok_, bytes memory result_) {
        if (_c.data.length > 0 && _c.to.code.length == 0) revert NoCode(block.chainid, _c.to);
        return makeProxy(block.chainid, _user).call{ value: _c.value }(_order(_c.to, _c.value, _c.data));
    }

    /// @notice Makes a call that brings a parcel. The caller has to revert if the call has.
    function _pay(
        uint256 _chainId,
        address _sender,
        address _target,
        address _token,
        uint256 _amount,
        bytes calldata _data
    )
        private
        returns (bool ok_, bytes memory result_)
    {
        uint256 nonce = Parcels.send(_chainId, proxyOf(block.chainid, _sender), _token, _amount);
        bytes memory head = abi.encodePacked(Mode.Paying, _sender, _target, _token, _amount, nonce);
        return _call(_chainId, bytes.concat(head, _data));
    }

    /// @notice Makes a remote call by the tape, and serves what arrives until it returns.
    function _call(uint256 _chainId, bytes memory _request) private returns (bool ok_, bytes memory result_) {
        _checkRemote(_chainId);
        (bool writes,) = address(this).call{ gas: STATIC_TEST_GAS }("");
        bool found;
        (found, ok_, result_) = Tape.answer(writes ? Tape.Kind.Fail : Tape.Kind.Read, _chainId, _request);
        if (found) return (ok_, result_);
        if (!writes) _miss(Want.Read, _chainId, _request);
        if (!Tape.passes(Tape.Kind.Call, _chainId, _request)) _miss(Want.Write, _chainId, _request);
        while (true) {
            Tape.Hop memory hop = _serve();
            if (hop.kind == Tape.Kind.Return) return (true, hop.data);
        }
    }

    /// @notice Takes the next hop that arrives, runs its request, and checks the outcome against the tape.
    function _serve() private returns (Tape.Hop memory hop_) {
        if (Tape.done()) _abort(abi.encodePacked(TapeLeft.selector));
        hop_ = Tape.take();
        Tape.Kind kind = hop_.kind;
        if (kind == Tape.Kind.Return) return hop_;

        (bool ok, bytes memory result) = _perform(hop_, kind != Tape.Kind.Call && kind != Tape.Kind.Fail);
        // Running out of gas proves no revert.
        if (gasleft() <= _budget()) _abort(abi.encodePacked(OverBudget.selector));
        bool matches = kind == Tape.Kind.Call
            ? ok && Tape.passes(Tape.Kind.Return, hop_.from, result)
            : kind != Tape.Kind.Unanswered && ok == (kind == Tape.Kind.Read) && keccak256(result) == hop_.result;
        if (!matches) _miss(ok ? Want.Returned : Want.Reverted, hop_.from, result);
    }

    function _perform(Tape.Hop memory _hop, bool _static) private returns (bool ok_, bytes memory result_) {
        bytes memory request = _hop.data;
        if (request.length < REQUEST_SIZE || (_static && request[0] != 0)) _abort(abi.encodePacked(InvalidPlan.selector));
        if (request[0] != 0) return address(this).call(abi.encodeCall(this.runParcel, (_hop)));
        address sender;
        address target;
        assembly ("memory-safe") {
            sender := shr(96, mload(add(request, 33)))
            target := shr(96, mload(add(request, 53)))
        }
        bytes memory data = bytes(LibString.slice(string(request), REQUEST_SIZE));
        return _forward(makeProxy(_hop.from, sender), target, 0, data, _static);
    }

    function _approve(address _proxy, address _token, address _spender, uint256 _amount) private {
        (bool ok, bytes memory why) = _proxy.call(_order(_token, 0, abi.encodeCall(IERC20.approve, (_spender, _amount))));
        if (!ok) _abort(abi.encodeWithSelector(Undelivered.selector, why));
    }

    /// @notice Who makes a remote call. A user's proxy on the user's chain is the user, who so has one proxy everywhere.
    function _principal(address _sender) private view returns (address account_) {
        uint256 chainId;
        (chainId, account_) = originOf(_sender);
        if (chainId != block.chainid) revert ForeignProxy();
    }

    function _checkValue(uint256 _chainId, address _token, uint256 _amount) private view {
        if (msg.value != (_token == address(0) ? _amount : 0)) revert WrongValue();
        _checkRemote(_chainId);
    }

    /// @notice Refuses what does not depend on the tape. After it, a miss burns more than the intent's gas.
    function _checkRemote(uint256 _chainId) private view {
        if (_chainId == block.chainid) revert SameChain();
        uint256 budget = _budget();
        if (budget == 0) revert NotInExecution();
        if (gasleft() <= budget) _abort(abi.encodePacked(GasCapped.selector));
    }

    function _abort(bytes memory _error) private view {
        if (_budget() == 0) revert NotInExecution();
        _miss(Want.Abort, 0, _error);
    }

    /// @notice Says what the tape lacks, and burns the frame's gas.
    function _miss(Want _want, uint256 _chainId, bytes memory _data) private view {
        bytes memory input = abi.encodePacked(_want, Tape.context(), _chainId, _data);
        address want = WANT;
        assembly ("memory-safe") {
            pop(staticcall(gas(), want, add(input, 32), mload(input), 0, 0))
            invalid()
        }
    }

    /// @notice Returns what another frame has returned, as it is.
    function _return(bytes memory _data) private pure {
        assembly ("memory-safe") {
            return(add(_data, 32), mload(_data))
        }
    }

    function _places(bytes calldata _plan) private pure returns (bytes calldata) {
        uint256 count = uint8(_plan[PLAN_COUNT]);
        if (count > Tape.MAX_CHAINS) revert InvalidPlan();
        unchecked {
            return _plan[PLAN_PLACES:PLAN_PLACES + count * Tape.PLACE_SIZE];
        }
    }

    function _gas(bytes calldata _plan) private pure returns (uint256) {
        return uint32(bytes4(_plan[PLAN_GAS:PLAN_COUNT]));
    }

    function _budget() private view returns (uint256 budget_) {
        assembly ("memory-safe") {
            budget_ := tload(BUDGET)
        }
    }

    function _setBudget(uint256 _value) private {
        assembly ("memory-safe") {
            tstore(BUDGET, _value)
        }
    }
}
