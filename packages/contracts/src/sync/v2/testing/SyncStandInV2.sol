// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Contracts
import { bubble, etchUnfuzzed, standIn } from "../../testing/StandInProxies.sol";
import { StandInRules } from "../../testing/StandInRules.sol";
import { Request, StandInProxyV2, StandInRouterV2 } from "./StandInRouterV2.sol";
import { StandInTokenBridge } from "./StandInTokenBridge.sol";

// Libraries
import { CHEATS, Notes } from "../../testing/Cheats.sol";
import { Sync } from "../Sync.sol";
import { IValueMulticall, Tokens } from "../Tokens.sol";

// Interfaces
import { ISyncRouterV2 } from "../ISyncRouterV2.sol";

/// @notice Puts the stand-in at the router's address, and adds TokenBridge. Call it in setUp, before you deploy your contracts.
/// @param _home The chain on which the test runs from now on. Sync.sender() names it on the other chains.
function installSyncStandIn(uint256 _home) view returns (SyncStandInV2) {
    require(_home > 0 && _home < type(uint64).max, "SyncStandIn: expected a chain ID from 1 to 2^64 - 2");
    CHEATS.chainId(_home);
    return installSyncStandIn();
}

/// @notice Installs the stand-in with the current chain as the home chain: a fork's, or else forge's 31337.
function installSyncStandIn() view returns (SyncStandInV2) {
    standIn(address(Sync.ROUTER), type(SyncStandInV2).runtimeCode, type(StandInProxyV2).runtimeCode);
    if (Tokens.MULTICALL.code.length == 0) etchUnfuzzed(Tokens.MULTICALL, type(StandInMulticall).runtimeCode);
    if (address(Tokens.BRIDGE).code.length == 0) etchUnfuzzed(address(Tokens.BRIDGE), type(StandInTokenBridge).runtimeCode);
    return SyncStandInV2(address(Sync.ROUTER));
}

/// @notice What Tokens.bringEtherHome needs of Multicall3, which forge's EVM lacks.
contract StandInMulticall is IValueMulticall {
    function aggregate3Value(Call[] calldata _calls) external payable {
        for (uint256 i; i < _calls.length; i++) {
            (bool ok,) = _calls[i].target.call{ value: _calls[i].value }(_calls[i].data);
            require(ok || _calls[i].allowFailure, "Multicall3: call failed");
        }
    }
}

/// @title SyncStandInV2
/// @notice Stands in for the second router in forge tests. Contracts of several chains run in one EVM, with one state, and
///         call each other through proxies, each with its own block.chainid.
contract SyncStandInV2 is StandInRouterV2, StandInRules {
    /// @notice What a transaction may use on each other chain.
    uint256 public constant MAX_GAS = 4_500_000;

    /// @notice Whether the running transaction is known to make no remote call.
    bool private isLocal;

    /// @notice Runs a whole transaction of a user, with the caller's ether. Unlike a plain call, it counts the limits over
    ///         all remote calls, and reverts on an abort that a contract has caught.
    function execute(address _user, uint256 _chainId, address _to, bytes memory _data) external payable returns (bytes memory) {
        require(budget == 0, "SyncStandIn: a transaction is running already");
        if (_data.length > 0 && !_hasCode(_chainId, _to)) revert ISyncRouterV2.NoCode(_chainId, _to);
        uint256 outside = this.currentChain();
        _begin(_chainId, MAX_GAS);
        CHEATS.deal(address(this), address(this).balance - msg.value);
        CHEATS.deal(_user, _user.balance + msg.value);
        CHEATS.chainId(_chainId);
        bool ok;
        bytes memory result;
        try this.transact(_user, _to, msg.value, _data) returns (bool succeeded, bytes memory output) {
            (ok, result) = (succeeded, output);
        } catch {
            // As on a chain, it then runs outside of an execution, where a contract can catch the tip's revert.
            isLocal = true;
            (ok, result) = this.transact(_user, _to, msg.value, _data);
            isLocal = false;
        }
        CHEATS.chainId(outside);
        _finish(_chainId, ok);
        if (!ok) bubble(result);
        return result;
    }

    /// @notice The frame of a transaction. It reverts if that has tipped, and has made no remote call before or after.
    function transact(
        address _user,
        address _to,
        uint256 _value,
        bytes memory _data
    )
        external
        onlySelf
        returns (bool ok_, bytes memory result_)
    {
        (int256 tips, int256 calls) = (Notes.count("tips"), Notes.count("remote calls"));
        CHEATS.prank(_user, _user);
        (ok_, result_) = _to.call{ value: _value }(_data);
        if (Notes.count("tips") > tips && Notes.count("remote calls") == calls) revert ISyncRouterV2.NotInExecution();
    }

    /// @notice See ISyncRouterV2. Nothing tells where a plain call's transaction ends, so there each tip has to follow a remote call.
    function tip() external payable override {
        if (isLocal) revert ISyncRouterV2.NotInExecution();
        if (budget > 0) {
            Notes.add("tips", 1);
            return;
        }
        require(Notes.count("may tip") > 0, "SyncStandIn: tip() reverts without a remote call. If that comes later, use execute");
        Notes.put("may tip", abi.encode(false));
    }

    /// @notice The frame of a request on its destination.
    function perform(Request memory _request) external onlySelf returns (bool, bytes memory) {
        return _perform(_request);
    }

    function _remote(Request memory _r) internal override returns (bool ok_, bytes memory result_) {
        Notes.add("remote calls", 1);
        if (budget > 0) return _counted(_r);
        Notes.put("may tip", abi.encode(true));
        // Nothing tells where a plain call's transaction begins, so each of its remote calls counts as one.
        if (!_r.reads) {
            _begin(_r.from, MAX_GAS);
            (ok_, result_) = _counted(_r);
            _finish(_r.from, ok_);
            return (ok_, result_);
        }
        // A static call cannot begin one.
        if (Notes.count(bytes32(_r.to)) > 0) revert ReadCallsBack(_r.to);
        Notes.add(bytes32(_r.from), 1);
        (ok_, result_) = _visit(_r);
        Notes.add(bytes32(_r.from), -1);
    }

    function _outOfGas() internal pure override returns (bytes memory) {
        return abi.encodePacked(ISyncRouterV2.TooLittleGas.selector);
    }

    function _counted(Request memory _r) private returns (bool ok_, bytes memory result_) {
        Hop memory hop;
        (hop.from, hop.to, hop.reads) = (_r.from, _r.to, _r.reads);
        // This router's requests also have a least gas, and for ether an amount and a nonce.
        _leave(hop, keccak256(abi.encode(_r)), _r.data.length + (_r.value > 0 ? 68 : 4));
        (ok_, result_) = _visit(_r);
        _return(hop, ok_, result_);
    }

    function _visit(Request memory _r) private returns (bool, bytes memory) {
        CHEATS.chainId(_r.to);
        // In a frame of its own, so that the chain ID is set back whatever happens there.
        (bool ran, bytes memory outcome) = address(this).call(abi.encodeCall(this.perform, (_r)));
        CHEATS.chainId(_r.from);
        if (!ran) return (false, _outOfGas());
        return abi.decode(outcome, (bool, bytes));
    }

    function _finish(uint256 _home, bool _ok) private {
        bytes memory why = _end(_home, 0, _ok); // at home, only the transaction's gas limit counts
        if (why.length > 0) bubble(why);
    }
}
