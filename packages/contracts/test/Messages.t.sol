// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { InteropTestTokenV2 } from "@shared-sequencer/src/InteropTestTokenV2.sol";
import { TokenBridge } from "@shared-sequencer/src/sync/v2/TokenBridge.sol";
import { Tokens } from "@shared-sequencer/src/sync/v2/Tokens.sol";
import { Interop } from "./Interop.sol";

/// @notice What the manual says about tokens and ether that move by a message.
contract Messages_Test is Interop {
    uint256 internal constant CHAIN_A = 901;
    uint256 internal constant CHAIN_B = 902;

    address internal alice = makeAddr("alice");
    address internal bob = makeAddr("bob");
    InteropTestTokenV2 internal token;

    function setUp() public {
        vm.chainId(CHAIN_A);
        installInterop();
        vm.etch(address(Tokens.BRIDGE), type(TokenBridge).runtimeCode);
        token = new InteropTestTokenV2();
        token.mint(alice, 100);
        vm.deal(alice, 100);
    }

    function test_messenger_isThatOfLagoon() external {
        assertEq(MESSENGER.version(), "2.1.0");
    }

    function test_sendERC20_relayed_arrives() external {
        vm.recordLogs();
        vm.prank(alice);
        Tokens.BRIDGE.sendERC20(address(token), bob, 60, CHAIN_B);
        assertEq(token.totalSupply(), 40);
        assertEq(relay(CHAIN_A, CHAIN_B, vm.getRecordedLogs()), 1);
        assertEq(token.balanceOf(bob), 60);
    }

    function test_sendERC20_expired_staysBurnt() external {
        vm.prank(alice);
        expire(Tokens.BRIDGE.sendERC20(address(token), bob, 60, CHAIN_B));
        vm.prank(alice);
        vm.expectRevert(abi.encodeWithSignature("SuperchainETHBridge_MessageNotExpired()"));
        ETHER_BRIDGE.refundETH(CHAIN_B, 0, bob, 60);
        assertEq(token.totalSupply(), 40);
    }

    /// @notice So ether that a router has sent would be lost without its relay.
    function test_sendETH_expired_refundsOnlyItsSender() external {
        vm.prank(alice);
        expire(ETHER_BRIDGE.sendETH{ value: 60 }(bob, CHAIN_B));
        vm.prank(bob);
        vm.expectRevert(abi.encodeWithSignature("SuperchainETHBridge_MessageNotExpired()"));
        ETHER_BRIDGE.refundETH(CHAIN_B, 0, bob, 60);
        vm.prank(alice);
        ETHER_BRIDGE.refundETH(CHAIN_B, 0, bob, 60);
        assertEq(alice.balance, 100);
    }
}
