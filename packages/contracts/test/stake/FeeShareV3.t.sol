// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Test } from "forge-std/Test.sol";
import { FeeDistributorV2 } from "@shared-sequencer/src/stake/FeeDistributorV2.sol";
import { FeeShares } from "@shared-sequencer/src/stake/FeeShares.sol";
import { IFeeDepositV2 } from "@shared-sequencer/src/stake/FeeShareV2.sol";
import { FeeShareV3 } from "@shared-sequencer/src/stake/FeeShareV3.sol";
import { OperatorRegistryV2 } from "@shared-sequencer/src/stake/OperatorRegistryV2.sol";

/// @notice The test is the portal.
contract FeeShareV3_Test is Test {
    address constant TREASURY = address(0xc4a1);

    address public l2Sender;
    FeeDistributorV2 fees = new FeeDistributorV2(OperatorRegistryV2(payable(address(1))), 1);
    FeeShares shares = new FeeShares(IFeeDepositV2(address(fees)));
    FeeShareV3 share = shares.createShare(TREASURY, 2000);

    function _pay(uint256 _l2Sender, uint256 _amount, uint256 _gas) private returns (bytes32 payer_) {
        l2Sender = address(uint160(_l2Sender));
        vm.deal(address(this), _amount);
        (bool ok,) = address(share).call{ value: _amount, gas: _gas }("");
        assertTrue(ok);
        return keccak256(abi.encode(address(this), _l2Sender));
    }

    function test_anyGas_losesNothing() public {
        for (uint256 i; i < 300; i++) {
            _pay(i, 1 ether, i * 400);
        }
        (bytes32[] memory payers, uint256[] memory held) = share.payers(0, 999);
        assertGt(payers.length, 1);
        assertEq(held[0], (301 - payers.length) * 1 ether);
        for (uint256 i; i < payers.length; i++) {
            share.forward(payers[i]);
        }
        assertEq(fees.owed(TREASURY), 240 ether);
        assertEq(fees.pot(), 60 ether);
    }

    /// @notice Three senders pay, with or without gas, and anybody forwards in between.
    function testFuzz_payersStayApart(uint8[24] calldata _actions) public {
        bytes32[4] memory payers;
        uint256[4] memory paid;
        for (uint256 i; i < _actions.length; i++) {
            uint256 who = _actions[i] % 4;
            bytes32 payer = _pay(who, 5 + uint256(_actions[i]) * 5, who == 0 ? 0 : 400_000);
            if (who != 0) payers[who] = payer;
            paid[who] += 1 + uint256(_actions[i]);
            if (_actions[i] % 3 == 0) share.forward(payers[who]);
            (uint128 pot,,) = fees.sources(fees.sourceOf(address(share), payers[who]));
            assertEq(pot + share.held(payers[who]) / 5, paid[who]);
        }
        (bytes32[] memory listed,) = share.payers(0, 99);
        assertLe(listed.length, 4);
    }

    function test_refusals() public {
        bytes32 vault = _pay(1, 1 ether, 400_000);
        vm.expectRevert(FeeShareV3.OnlySelf.selector);
        share.record(address(this), 1);
        vm.expectRevert(abi.encodeWithSelector(FeeShareV3.NothingHeld.selector, 0));
        share.forward(0);
        share.forward(vault);
        vm.expectRevert(abi.encodeWithSelector(FeeShareV3.NothingHeld.selector, vault));
        share.forward(vault);

        vm.expectRevert(FeeShares.InvalidShare.selector);
        shares.createShare(address(0), 1);
        vm.expectRevert(FeeShares.InvalidShare.selector);
        shares.createShare(TREASURY, 10_001);
        assertEq(address(shares.createShare(TREASURY, 2000)), address(share));
        assertEq(shares.shares(0, 9).length, 1);
        assertEq(shares.shares(2, 9).length, 0);
    }
}
