// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Contracts
import { standIn } from "../../testing/StandInProxies.sol";
import { Request, StandInProxyV2, StandInRouterV2 } from "./StandInRouterV2.sol";
import { STEPS, SyncReplay } from "./SyncReplay.sol";

// Libraries
import { CHEATS, Notes } from "../../testing/Cheats.sol";
import { Sync } from "../Sync.sol";

/// @notice Lets a forge script, or a test on a fork, call the other chains behind the gateway that is its RPC URL. Call it
///         first. Scripts also need --skip-simulation, because forge repeats their transactions without cheatcodes.
function useSyncGateway() view {
    require(address(Sync.ROUTER).code.length > 0, "SyncGateway: this chain has no router: give a gateway's URL as --rpc-url");
    standIn(address(Sync.ROUTER), type(SyncGateway).runtimeCode, type(StandInProxyV2).runtimeCode);
    Notes.put("replay", type(SyncReplay).runtimeCode);
}

/// @title SyncGateway
/// @notice Stands in for the second router in forge's own EVM. It cannot fork the other chains, as forge switches no forks
///         during a broadcast. So each remote call is an eth_call there, which first repeats the earlier ones.
contract SyncGateway is StandInRouterV2 {
    /// @notice The note with a chain's steps. Its key is in storage, so that a revert takes remote writes back.
    mapping(uint256 chainId => bytes32) private history;

    function _remote(Request memory _r) internal override returns (bool, bytes memory) {
        if (_r.to == block.chainid) {
            if (address(this).balance < _r.value) CHEATS.deal(address(this), _r.value);
            return _perform(_r);
        }
        bytes32 before = history[_r.to];
        bytes32 steps = _append(before, SyncReplay.Step(SyncReplay.Kind.Arrives, 0, true, abi.encode(_r)));
        SyncReplay.Report memory report = _replay(_r.to, steps);
        while (!report.ended) {
            steps = _answer(steps, report.data);
            report = _replay(_r.to, steps);
        }
        if (!_r.reads) history[_r.to] = report.ok ? steps : before;
        return (report.ok, report.data);
    }

    /// @notice Makes the call that a chain waits for, and returns that chain's steps with the outcome.
    function _answer(bytes32 _steps, bytes memory _request) private returns (bytes32) {
        Request memory r = abi.decode(_request, (Request));
        if (!r.reads) history[r.from] = _steps; // it may call back
        (bool ok, bytes memory result) = _remote(r);
        if (ok && !r.reads) return _append(history[r.from], SyncReplay.Step(SyncReplay.Kind.Returns, 0, true, result));
        return _append(_steps, SyncReplay.Step(SyncReplay.Kind.Answer, keccak256(_request), ok, result));
    }

    function _append(bytes32 _steps, SyncReplay.Step memory _step) private view returns (bytes32 key_) {
        SyncReplay.Step[] memory old;
        if (_steps != 0) old = abi.decode(Notes.get(_steps), (SyncReplay.Step[]));
        SyncReplay.Step[] memory all = new SyncReplay.Step[](old.length + 1);
        for (uint256 i; i < old.length; i++) {
            all[i] = old[i];
        }
        all[old.length] = _step;
        bytes memory encoded = abi.encode(all);
        key_ = keccak256(encoded);
        Notes.put(key_, encoded);
    }

    /// @notice Stays at the block of the first call, as a fork does: on another, the steps might not repeat.
    function _replay(uint256 _chainId, bytes32 _steps) private view returns (SyncReplay.Report memory report_) {
        bytes32 pin = keccak256(abi.encode("block", _chainId));
        string memory number = string(Notes.get(pin));
        string memory router = CHEATS.toString(abi.encodePacked(this));
        string memory params = string.concat('["', _quantity(_chainId), '",{"to":"', router, '","data":"');
        params = string.concat(params, CHEATS.toString(abi.encodeCall(SyncReplay.run, ())), '"},"');
        params = string.concat(params, bytes(number).length > 0 ? number : "latest", '",{"', router);
        params = string.concat(params, '":{"balance":"', _quantity(1 << 128), '","code":"', CHEATS.toString(Notes.get("replay")));
        params = string.concat(params, '"},"', CHEATS.toString(abi.encodePacked(STEPS)), '":{"code":"');
        params = string.concat(params, CHEATS.toString(Notes.get(_steps)), '"}}]');
        report_ = abi.decode(CHEATS.rpc("sharedseq_callOn", params), (SyncReplay.Report));
        Notes.put(pin, bytes(_quantity(report_.blockNumber)));
    }

    function _quantity(uint256 _n) private pure returns (string memory) {
        return string(abi.encodePacked(_n < 16 ? "0x" : _quantity(_n / 16), bytes16("0123456789abcdef")[_n % 16]));
    }
}
