// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { SyncAccount } from "./SyncAccount.sol";
import { SyncLedger } from "./SyncLedger.sol";

// Libraries
import { Frames } from "./Frames.sol";
import { Modules } from "./Modules.sol";
import { Plans } from "./Plans.sol";
import { Sync } from "./Sync.sol";

// Interfaces
import { ISyncIntents } from "./ISyncIntents.sol";
import { ISyncEntry, ISyncRouterV2 } from "./ISyncRouterV2.sol";

/// @title SyncIntents
/// @notice Executes signed intents through their users' own accounts, and pays leaders from deposits. To the router it is
///         an application like any other. Nobody has special rights, and it cannot be upgraded.
/// @dev    Accounts obey this contract. So it never makes a call whose data somebody else has chosen.
contract SyncIntents is SyncLedger {
    using Plans for bytes;

    /// @inheritdoc ISyncIntents
    /// @custom:semver 1.0.0
    string public constant version = "1.0.0";

    /// @inheritdoc ISyncIntents
    address public immutable delegate = address(new SyncAccount());

    /// @notice A chain that the router has refused gets no deposits either.
    constructor() {
        if (address(Sync.ROUTER).code.length == 0) revert ISyncRouterV2.NoCode(block.chainid, address(Sync.ROUTER));
    }

    /// @inheritdoc ISyncEntry
    function syncRun(bytes calldata _header, bytes calldata _data) external returns (bytes[] memory) {
        if (msg.sender != address(Sync.ROUTER)) revert ISyncRouterV2.Unauthorized();
        (Intent memory intent, bytes32 digest) = _accept(_data);
        if (_header.id() != digest || !_fits(_header, intent)) revert ISyncRouterV2.InvalidPlan();
        Sync.ROUTER.tip{ value: intent.fee }();
        bytes memory results = Frames.within(_header.budget(), abi.encodeCall(this.runCalls, (intent.user, intent.calls)));
        emit Executed(digest, intent.user, intent.payer, intent.nonce, intent.fee);
        Frames.end(true, results);
    }

    /// @notice The frame of an intent's calls. Only this contract calls it.
    function runCalls(address _user, Call[] calldata _calls) external returns (bytes[] memory results_) {
        if (msg.sender != address(this)) revert ISyncRouterV2.Unauthorized();
        Modules.Host host = Modules.hostOf(_user);
        if (host == Modules.Host.None) revert NoAccount(_user);
        results_ = new bytes[](_calls.length);
        for (uint256 i; i < _calls.length; i++) {
            Call calldata c = _calls[i];
            if (_isBound(c)) _checkBound(c.data[4:], results_);
            else results_[i] = _call(host, _user, c);
        }
    }

    /// @inheritdoc ISyncIntents
    function requireResult(uint256 _index, uint256 _word, uint256, uint256) external pure {
        revert NoResult(_index, _word);
    }

    /// @inheritdoc ISyncIntents
    function mark(bytes32 _tag) external {
        bytes32 slot = keccak256(abi.encode(msg.sender, _tag));
        assembly ("memory-safe") {
            tstore(slot, 1)
        }
    }

    /// @inheritdoc ISyncIntents
    function requireMark(address _account, bytes32 _tag) external view {
        bytes32 slot = keccak256(abi.encode(_account, _tag));
        bool marked;
        assembly ("memory-safe") {
            marked := tload(slot)
        }
        if (!marked) revert NotMarked(_account, _tag);
    }

    /// @inheritdoc ISyncIntents
    function canActFor(address _user) external view returns (bool) {
        return Modules.hostOf(_user) != Modules.Host.None;
    }

    /// @notice For ERC-7579: this is an executor.
    function isModuleType(uint256 _type) external pure returns (bool) {
        return _type == Modules.EXECUTOR;
    }

    /// @notice For ERC-7579. There is nothing to set up.
    function onInstall(bytes calldata) external { }

    /// @notice For ERC-7579. The deposit and the used nonces stay.
    function onUninstall(bytes calldata) external { }

    /// @notice Whether a plan has the gas and the chains that the user has signed.
    function _fits(bytes calldata _header, Intent memory _intent) private pure returns (bool) {
        if (_header.budget() != _intent.gas || _header.count() != _intent.chains.length) return false;
        for (uint256 i; i < _intent.chains.length; i++) {
            (uint256 chainId,,) = _header.place(i);
            if (chainId != _intent.chains[i]) return false;
        }
        return true;
    }

    function _call(Modules.Host _host, address _user, Call calldata _c) private returns (bytes memory result_) {
        if (_user.balance < _c.value) revert InsufficientBalance(_user, _user.balance, _c.value);
        bool ok;
        if (_c.chainId == block.chainid) {
            if (_c.data.length > 0 && _c.to.code.length == 0) revert ISyncRouterV2.NoCode(block.chainid, _c.to);
            (ok, result_) = Modules.execute(_host, _user, _c.to, _c.value, _c.data);
        } else {
            bytes memory data = abi.encodeCall(ISyncRouterV2.tryCall, (_c.chainId, _c.to, 0, _c.data));
            (ok, result_) = Modules.execute(_host, _user, address(Sync.ROUTER), _c.value, data);
            if (ok) (ok, result_) = abi.decode(result_, (bool, bytes));
            else result_ = Sync.provedRevert(result_);
        }
        if (!ok) Frames.end(false, result_);
    }

    function _isBound(Call calldata _c) private view returns (bool) {
        return _c.to == address(this) && _c.chainId == block.chainid && _c.value == 0
            && bytes4(_c.data) == this.requireResult.selector;
    }

    /// @param _results Those of calls that are yet to come are empty.
    function _checkBound(bytes calldata _arguments, bytes[] memory _results) private pure {
        (uint256 index, uint256 word, uint256 min, uint256 max) = abi.decode(_arguments, (uint256, uint256, uint256, uint256));
        if (index >= _results.length || word >= _results[index].length / 32) revert NoResult(index, word);
        bytes memory result = _results[index];
        uint256 value;
        assembly ("memory-safe") {
            value := mload(add(add(result, 32), mul(word, 32)))
        }
        if (value < min || value > max) revert OutOfBounds(index, value);
    }
}
