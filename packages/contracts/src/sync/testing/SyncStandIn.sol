// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Contracts
import { StandInProxies, bubble, implementationOf, isReceiverHook, standIn } from "./StandInProxies.sol";
import { StandInRules } from "./StandInRules.sol";

// Libraries
import { Sync } from "../Sync.sol";
import { CHEATS, Notes } from "./Cheats.sol";

// Interfaces
import { ISyncRouter } from "../ISyncRouter.sol";

/// @notice Puts the stand-in at the router's address. Call it in setUp, before you deploy your contracts.
function installSyncStandIn() view returns (SyncStandIn) {
    standIn(address(Sync.ROUTER), type(SyncStandIn).runtimeCode, type(StandInProxy).runtimeCode);
    return SyncStandIn(address(Sync.ROUTER));
}

/// @notice The code behind all proxies in tests.
contract StandInProxy {
    fallback(bytes calldata _input) external payable returns (bytes memory result_) {
        bool ok;
        if (msg.value > 0 && _input.length == 0) {
            return "";
        } else if (msg.sender == address(Sync.ROUTER)) {
            (address to, uint256 value, bytes memory data) = abi.decode(_input, (address, uint256, bytes));
            (ok, result_) = to.call{ value: value }(data);
        } else {
            (ok, result_) = SyncStandIn(address(Sync.ROUTER)).proxied(msg.sender, msg.value > 0, _input);
        }
        if (!ok) bubble(result_);
    }
}

/// @notice Comes first in storage, where a fork has the router's deposits.
abstract contract StandInDeposits {
    /// @notice See ISyncRouter.
    mapping(address account => uint256) public deposits;
}

/// @title SyncStandIn
/// @notice Stands in for the first router in forge tests. Contracts of several chains run in one EVM and call each other through
///         proxies, each with its own block.chainid. An intent aborts where the router's does, whatever contracts catch.
///         It does not model:
///         - Separate state. An address has one code, storage and balance for all chains, and so has a token's holder.
///           A direct call to another chain's contract succeeds, and a proxy that is made on one chain is on all.
///         - Signatures, nonces, deadlines, fees, tx.origin, and each chain's own block.
///         - The bridges. Any ERC-20 can be sent, and no supply moves.
///         - Exact gas. Its own overhead takes the place of the router's, and the limit on an operator's work is missing.
contract SyncStandIn is StandInDeposits, StandInProxies, StandInRules {
    /// @notice A call or a transfer, as it passes between chains.
    /// @custom:field calls False for a transfer.
    struct Request {
        address sender;
        address target;
        address token;
        uint256 amount;
        bool calls;
        bytes data;
    }

    /// @notice The most gas that an intent may have, which is the default here.
    uint256 public constant MAX_GAS = 4_500_000;

    /// @notice Runs an intent of one call, whose chain is the user's. It reverts if the intent would not be executed.
    function execute(address _user, uint256 _chainId, address _to, bytes calldata _data) external returns (bytes memory) {
        ISyncRouter.Call[] memory calls = new ISyncRouter.Call[](1);
        calls[0] = ISyncRouter.Call(_chainId, _to, 0, _data);
        return execute(_user, _chainId, calls, MAX_GAS)[0];
    }

    /// @notice Runs an intent.
    /// @param _home The user's chain.
    /// @param _gas  What the calls may use on each chain.
    function execute(
        address _user,
        uint256 _home,
        ISyncRouter.Call[] memory _calls,
        uint256 _gas
    )
        public
        returns (bytes[] memory)
    {
        require(budget == 0, "SyncStandIn: an intent is running already");
        require(_gas >= 50_000 && _gas <= MAX_GAS, "SyncStandIn: expected 50,000 to 4,500,000 gas");
        if (_calls.length > MAX_CALLS) revert TooManyCalls();
        uint256 outside = this.currentChain();
        _begin(_home, _gas);
        CHEATS.chainId(_home);
        uint256 before = gasleft();
        // All chains draw on this frame. Only a cap leaves a remote call with less than the intent's gas.
        (bool ok, bytes memory result) =
            address(this).call{ gas: 3 * _gas * MAX_CHAINS }(abi.encodeCall(this.runCalls, (_user, _calls)));
        bytes memory why = _end(_home, before - gasleft(), ok);
        CHEATS.chainId(outside);
        if (why.length > 0) bubble(why);
        if (!ok) bubble(result);
        return abi.decode(result, (bytes[]));
    }

    /// @notice See ISyncRouter.
    function deposit(address _account) external payable {
        deposits[_account] += msg.value;
    }

    /// @notice See ISyncRouter.
    function withdraw(address _to, uint256 _amount) external {
        _debit(msg.sender, _amount);
        (bool ok, bytes memory why) = _to.call{ value: _amount }("");
        if (!ok) bubble(why);
    }

    /// @notice The entry for proxies.
    function proxied(address _sender, bool _withValue, bytes calldata _data) external returns (bool, bytes memory) {
        (uint256 chainId, address target) = originOf(msg.sender);
        if (target == msg.sender) revert ISyncRouter.Unauthorized();
        if (_withValue) _abort(abi.encodePacked(ISyncRouter.ValueToProxy.selector));
        if (chainId == block.chainid) return _answerFor(chainId, target, _data);
        return _call(chainId, Request(_principal(_sender), target, address(0), 0, true, _data));
    }

    /// @notice See ISyncRouter.
    function tryCall(uint256 _chainId, address _target, bytes calldata _data) external returns (bool, bytes memory) {
        return _call(_chainId, Request(_principal(msg.sender), _target, address(0), 0, true, _data));
    }

    /// @notice See ISyncRouter.
    function callWithValue(
        uint256 _chainId,
        address _target,
        address _token,
        uint256 _amount,
        bytes memory _data
    )
        external
        payable
        returns (bytes memory)
    {
        _take(_chainId, _token, _amount);
        (bool ok, bytes memory result) = _call(_chainId, Request(_principal(msg.sender), _target, _token, _amount, true, _data));
        if (!ok) revert ISyncRouter.RemoteRevert(result);
        return result;
    }

    /// @notice See ISyncRouter.
    function transfer(uint256 _chainId, address _to, address _token, uint256 _amount) external payable {
        _take(_chainId, _token, _amount);
        _call(_chainId, Request(msg.sender, _to, _token, _amount, false, ""));
    }

    /// @notice The frame of an intent's calls.
    function runCalls(address _user, ISyncRouter.Call[] memory _calls) external onlySelf returns (bytes[] memory results_) {
        results_ = new bytes[](_calls.length);
        uint256 home = this.currentChain();
        for (uint256 i; i < _calls.length; i++) {
            ISyncRouter.Call memory c = _calls[i];
            if (c.value > 0) _debit(_user, c.value);
            Request memory request = Request(_user, c.to, address(0), c.value, true, c.data);
            bool ok;
            if (c.chainId == home) (ok, results_[i]) = _perform(home, home, request);
            else (ok, results_[i]) = _call(c.chainId, request);
            if (!ok) bubble(results_[i]);
        }
    }

    /// @notice See ISyncRouter.
    function act(uint256 _chainId, address _to, uint256 _value, bytes calldata _data) external returns (bytes memory) {
        (uint256 chainId, address account) = originOf(msg.sender);
        if (account == msg.sender) {
            if (_chainId != block.chainid && msg.sender != tx.origin) revert ISyncRouter.Unauthorized();
            chainId = _chainId;
        }
        (bool ok, bytes memory result) = _proxy(chainId, account).call(abi.encode(_to, _value, _data));
        if (!ok) bubble(result);
        return result;
    }

    function _clone() internal view override returns (bytes memory, bytes memory) {
        return (
            hex"6100493d81600a3d39f3",
            abi.encodePacked(hex"363d3d373d3d3d363d73", implementationOf(address(this)), hex"5af43d82803e903d91602b57fd5bf3")
        );
    }

    /// @notice Answers for an account without code, as the router does.
    function _answerFor(uint256 _chainId, address _account, bytes memory _data) private pure returns (bool, bytes memory) {
        bytes4 selector = bytes4(_data);
        if (isReceiverHook(selector)) return (true, abi.encode(selector));
        if (_data.length == 0) return (true, "");
        return (false, abi.encodeWithSelector(ISyncRouter.NoCode.selector, _chainId, _account));
    }

    function _call(uint256 _chainId, Request memory _request) private returns (bool ok_, bytes memory result_) {
        _checkRemote(_chainId);
        Hop memory hop;
        hop.from = this.currentChain();
        hop.to = _chainId;
        hop.reads = _isStatic();
        _leave(hop, keccak256(abi.encode(_request)), _request.data.length);
        CHEATS.chainId(_chainId);
        // In a frame of its own, so that the chain ID is set back whatever happens there.
        (bool ran, bytes memory outcome) = address(this).call(abi.encodeCall(this.perform, (hop.from, _chainId, _request)));
        CHEATS.chainId(hop.from);
        if (!ran) _abort(outcome.length > 0 ? outcome : _outOfGas());
        (ok_, result_) = abi.decode(outcome, (bool, bytes));
        _return(hop, ok_, result_);
    }

    /// @notice The frame of a request on its destination.
    function perform(uint256 _from, uint256 _to, Request memory _request) external onlySelf returns (bool, bytes memory) {
        return _perform(_from, _to, _request);
    }

    /// @notice Hands over the value and makes the call. If that fails, callers with value revert.
    function _perform(uint256 _from, uint256 _to, Request memory _r) private returns (bool ok_, bytes memory result_) {
        address holder = _r.calls ? _proxy(_from, _r.sender) : _r.target;
        bool token = _r.token != address(0);
        if (token) {
            (ok_, result_) = _r.token.call(abi.encodeWithSignature("transfer(address,uint256)", holder, _r.amount));
            if (!ok_ || !_hasCode(_to, _r.token)) revert ISyncRouter.Undelivered(result_);
        } else if (_r.amount > 0) {
            _force(holder, _r.amount);
        }
        if (!_r.calls) return (true, "");
        if (_r.data.length > 0 && !_hasCode(_to, _r.target)) return _answerFor(_to, _r.target, _r.data);
        if (token) _approve(holder, _r, _r.amount);
        (ok_, result_) = holder.call(abi.encode(_r.target, token ? 0 : _r.amount, _r.data));
        if (token) _approve(holder, _r, 0);
    }

    /// @notice Sends ether as the bridge does, by a contract that destroys itself: no code of the recipient runs.
    function _force(address _to, uint256 _amount) private {
        bytes memory code = abi.encodePacked(hex"73", _to, hex"ff");
        int256 salt = Notes.add("forced", 1); // by nonce, it would collide with the proxies' code
        assembly ("memory-safe") {
            pop(create2(_amount, add(code, 32), mload(code), salt))
        }
    }

    function _approve(address _holder, Request memory _r, uint256 _amount) private {
        bytes memory approval = abi.encodeWithSignature("approve(address,uint256)", _r.target, _amount);
        (bool ok, bytes memory why) = _holder.call(abi.encode(_r.token, 0, approval));
        if (!ok) revert ISyncRouter.Undelivered(why);
    }

    /// @notice Takes what the caller sends.
    function _take(uint256 _chainId, address _token, uint256 _amount) private {
        if (msg.value != (_token == address(0) ? _amount : 0)) revert ISyncRouter.WrongValue();
        _checkRemote(_chainId);
        if (_token == address(0)) return;
        (bool ok, bytes memory result) =
            _token.call(abi.encodeWithSignature("transferFrom(address,address,uint256)", msg.sender, this, _amount));
        if (!ok || _token.code.length == 0 || (result.length > 0 && bytes32(result) == 0)) revert ISyncRouter.SendFailed("");
    }

    function _debit(address _account, uint256 _amount) private {
        uint256 had = deposits[_account];
        if (had < _amount) revert ISyncRouter.InsufficientDeposit(_account, had, _amount);
        deposits[_account] = had - _amount;
    }

    function _principal(address _sender) private view returns (address account_) {
        uint256 chainId;
        (chainId, account_) = originOf(_sender);
        if (chainId != block.chainid) revert ISyncRouter.ForeignProxy();
    }
}
