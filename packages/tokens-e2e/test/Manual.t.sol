// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import { installSyncStandIn } from "@op-shared-sequencer/sdk/contracts/v2/testing/SyncStandInV2.sol";
// #region imports
import { Tokens } from "@op-shared-sequencer/sdk/contracts/v2/Tokens.sol";
import { WrappedToken, deployWrappedToken } from "@op-shared-sequencer/sdk/contracts/v2/WrappedToken.sol";
// #endregion
import { Dollar } from "../src/Dollar.sol";
import { vm } from "./Fixtures.sol";

contract ManualTest {
    function test_example() public {
        installSyncStandIn(902);
        address alice = address(0xa11ce);
        Dollar usdc = new Dollar();
        usdc.mint(address(this), 100e6);

        // #region wrap
        // On each chain. USDC's home chain is 902.
        WrappedToken wrapped = deployWrappedToken(902, address(usdc));

        // On 902.
        usdc.approve(address(wrapped), 100e6);
        wrapped.wrap(address(this), 100e6);
        Tokens.BRIDGE.transferERC20(address(wrapped), alice, 60e6, 901);
        wrapped.unwrap(address(this), 40e6, 0);
        // #endregion

        vm.assertEq(wrapped.balanceOf(alice), 60e6);
        vm.assertEq(usdc.balanceOf(address(this)), 40e6);
        vm.assertEq(wrapped.locked(), 60e6);
    }
}
