// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Test } from "forge-std/Test.sol";
import { Sync } from "@shared-sequencer/src/sync/v2/Sync.sol";
import { SyncStandInV2, installSyncStandIn } from "@shared-sequencer/src/sync/v2/testing/SyncStandInV2.sol";
import { Tokens } from "@shared-sequencer/src/sync/v2/Tokens.sol";

/// @notice On chain 902. It checks its caller's chain, as the guide advises.
contract Tally {
    error WrongChain(uint256 chainId);

    uint256 public count;

    function add() external {
        (uint256 chainId,) = Sync.sender();
        if (chainId != 901) revert WrongChain(chainId);
        count++;
    }
}

/// @notice On the home chain. It touches all of the stand-in's contracts.
contract Clerk {
    Tally public immutable tally = new Tally();

    function add() external {
        Tally(Sync.at(902, address(tally))).add();
        Tokens.bringEtherHome(address(0xa11ce), 0, 902);
        try Tokens.BRIDGE.transferERC20(address(0), address(0), 0, 902) { } catch { }
    }
}

contract StandInHome_Test is Test {
    Clerk clerk = new Clerk();

    function install(uint256 _home) external view {
        installSyncStandIn(_home);
    }

    function test_home_isTheSendersChain() public {
        SyncStandInV2 sync = installSyncStandIn(901);
        clerk.add();
        assertEq(clerk.tally().count(), 1);
        assertEq(sync.currentChain(), 901);
    }

    function test_withoutHome_keepsTheChain() public {
        installSyncStandIn();
        vm.expectRevert(abi.encodeWithSelector(Tally.WrongChain.selector, 31337));
        clerk.add();
    }

    function test_impossibleHome_fails() public {
        vm.expectRevert("SyncStandIn: expected a chain ID from 1 to 2^64 - 2");
        this.install(0);
        vm.expectRevert("SyncStandIn: expected a chain ID from 1 to 2^64 - 2");
        this.install(1 << 64);
    }
}

/// @notice It names no targets, so forge chooses them.
contract StandInFuzzer_Test is Test {
    Clerk clerk;

    function setUp() public {
        installSyncStandIn(901);
        clerk = new Clerk();
    }

    /// forge-config: default.invariant.runs = 4
    /// forge-config: default.invariant.depth = 64
    function invariant_staysAtHome() public view {
        assertEq(block.chainid, 901);
    }

    /// @notice Each call to the app counts one, so none went elsewhere.
    function afterInvariant() public view {
        assertEq(clerk.tally().count(), 64);
    }
}
