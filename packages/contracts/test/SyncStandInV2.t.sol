// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Test } from "forge-std/Test.sol";
import { implementationOf } from "@shared-sequencer/src/sync/testing/StandInProxies.sol";
import { StandInRules } from "@shared-sequencer/src/sync/testing/StandInRules.sol";
import { ISyncRouterV2 } from "@shared-sequencer/src/sync/v2/ISyncRouterV2.sol";
import { Sync } from "@shared-sequencer/src/sync/v2/Sync.sol";
import { SyncStandInV2, installSyncStandIn } from "@shared-sequencer/src/sync/v2/testing/SyncStandInV2.sol";
import { Tokens } from "@shared-sequencer/src/sync/v2/Tokens.sol";
import { Puppet } from "./SyncStandIn.t.sol";

contract Witness {
    function who() external payable returns (bytes memory) {
        (uint256 chainId, address account) = Sync.sender();
        return abi.encode(block.chainid, chainId, account, msg.value);
    }
}

contract Tipper {
    function callThenTip(Puppet _puppet) external payable {
        _puppet.store(1);
        Sync.ROUTER.tip{ value: msg.value }();
    }

    function tipThenRead(Puppet _puppet) external payable {
        Sync.ROUTER.tip{ value: msg.value }();
        _puppet.stored();
    }

    function tryTip(Puppet _puppet) external payable {
        _puppet.store(_puppet.stored() + 1);
        try Sync.ROUTER.tip{ value: msg.value }() { } catch { }
    }
}

/// @notice The rules that both stand-ins share are tested with the first.
contract SyncStandInV2_Test is Test {
    uint256 constant A = 901;
    uint256 constant B = 902;
    address constant USER = address(0xa11ce);

    SyncStandInV2 sync;
    Puppet a = new Puppet();
    Puppet b = new Puppet();
    Witness witness = new Witness();
    address toA;
    Puppet toB;
    bytes store = abi.encodeCall(Puppet.store, (7));
    bytes stored = abi.encodeWithSignature("stored()");

    function setUp() public {
        vm.chainId(A);
        sync = installSyncStandIn();
        sync.place(B, address(b));
        toA = sync.makeProxy(A, address(a));
        toB = Puppet(sync.makeProxy(B, address(b)));
    }

    function _caught(bytes memory _data) internal {
        sync.execute(USER, A, address(a), abi.encodeCall(Puppet.swallow, (address(a), type(uint64).max, 0, _data)));
    }

    function test_plainCalls_readWriteAndCallBack() public {
        for (uint256 i; i < 20; i++) {
            assertEq(toB.store(i), i);
            assertEq(toB.stored(), i);
        }
        toB.pass(toA, store);
        assertEq(a.stored(), 7);
        assertEq(sync.currentChain(), A);
    }

    function test_tip_needsARemoteCall() public {
        address tipper = address(new Tipper());
        sync.execute{ value: 5 }(USER, A, tipper, abi.encodeCall(Tipper.callThenTip, (toB)));
        sync.execute{ value: 5 }(USER, A, tipper, abi.encodeCall(Tipper.tipThenRead, (toB)));
        assertEq(address(sync).balance, 10);
        vm.expectRevert(ISyncRouterV2.NotInExecution.selector);
        sync.execute{ value: 5 }(USER, A, tipper, abi.encodeCall(Tipper.callThenTip, (a)));
        vm.expectRevert(ISyncRouterV2.NotInExecution.selector);
        sync.execute{ value: 5 }(USER, A, tipper, abi.encodeCall(Tipper.tipThenRead, (a)));
    }

    function test_tip_thatIsCaught_staysWithTheContract() public {
        address tipper = address(new Tipper());
        sync.execute{ value: 5 }(USER, A, tipper, abi.encodeCall(Tipper.tryTip, (a)));
        assertEq(tipper.balance, 5);
        assertEq(a.stored(), 1);
        sync.execute{ value: 5 }(USER, A, tipper, abi.encodeCall(Tipper.tryTip, (toB)));
        assertEq(address(sync).balance, 5);
    }

    function test_tip_inAPlainCall_followsARemoteCall() public {
        Tipper tipper = new Tipper();
        tipper.callThenTip{ value: 5 }(toB);
        vm.expectRevert("SyncStandIn: tip() reverts without a remote call. If that comes later, use execute");
        tipper.callThenTip{ value: 5 }(a);
    }

    function test_user_isItselfAtHome() public {
        bytes memory who = abi.encodeCall(Witness.who, ());
        assertEq(sync.execute{ value: 3 }(USER, B, address(witness), who), abi.encode(abi.encode(B, B, USER, 3)));
        assertEq(sync.execute{ value: 4 }(USER, A, Sync.at(B, address(witness)), who), abi.encode(abi.encode(B, A, USER, 4)));
        assertEq(address(witness).balance, 7);
        assertEq(USER.balance + address(sync).balance, 0);
    }

    function test_ether_travelsOnlyWithCallsThatSucceed() public {
        uint256 before = address(this).balance;
        (bool ok,) = Sync.tryCallWithValue(address(toB), 3, 0, stored); // not payable
        assertFalse(ok);
        Sync.sendEther(B, USER, 2);
        assertEq(USER.balance, 2);
        assertEq(address(this).balance, before - 2);
    }

    function test_proxy_keepsGiftsForItsAccount() public {
        address proxy = Sync.at(B, USER);
        payable(proxy).transfer(5);
        (, bytes memory accepted) = proxy.call(hex"150b7a02");
        assertEq(accepted, abi.encode(bytes4(0x150b7a02)));
        vm.expectRevert(ISyncRouterV2.Unauthorized.selector);
        sync.act(B, USER, 5, "");
        vm.prank(USER, USER);
        sync.act(B, USER, 5, "");
        assertEq(USER.balance, 5);
    }

    function test_ether_comesHome() public {
        address proxy = sync.makeProxy(A, address(this));
        vm.deal(proxy, 5);
        Tokens.bringEtherHome(USER, 3, B);
        assertEq(USER.balance, 3);
        assertEq(proxy.balance, 2);
    }

    function test_wrongChain_fails() public {
        (, bytes memory why) = Sync.tryCall(Sync.at(903, address(b)), 0, store);
        assertEq(why, abi.encodeWithSelector(ISyncRouterV2.NoCode.selector, 903, b));
        vm.expectRevert(ISyncRouterV2.SameChain.selector);
        Puppet(toA).store(1);
    }

    function test_plainCalls_abort() public {
        vm.expectRevert(abi.encodeWithSelector(StandInRules.ReadCallsBack.selector, A));
        toB.read(toA, stored);
        vm.expectRevert(abi.encodeWithSelector(StandInRules.RevertNotProvable.selector, abi.encodePacked(Puppet.Refused.selector)));
        toB.thenRefuse(toA, store);
        assertEq(toB.stored(), 0);
    }

    function test_execute_seesCaughtAborts() public {
        _caught(abi.encodeCall(Puppet.repeat, (toB, 16, true)));
        vm.expectRevert(StandInRules.TooManyCalls.selector);
        _caught(abi.encodeCall(Puppet.repeat, (toB, 17, true)));
        vm.expectRevert(ISyncRouterV2.TapeLeft.selector);
        _caught(abi.encodeCall(Puppet.thenRefuse, (address(toB), store)));
        _caught(abi.encodeCall(Puppet.burn, (4_600_000)));
        vm.expectRevert(ISyncRouterV2.TooLittleGas.selector);
        _caught(abi.encodeCall(Puppet.pass, (address(toB), abi.encodeCall(Puppet.burn, (4_600_000)))));
    }

    function test_overUsedRouter_asOnFork() public {
        address router = address(Sync.ROUTER);
        vm.etch(implementationOf(router), "");
        vm.etch(router, vm.getCode("SyncRouterV2.sol:SyncRouterV2"));
        vm.setNonce(router, 1);
        (, bytes memory code) = router.call("");
        vm.etch(router, code);
        Witness real = Witness(Sync.at(B, address(witness)));
        for (uint256 slot; slot < 16; slot++) {
            vm.store(router, bytes32(slot), bytes32(uint256(1)));
        }
        installSyncStandIn();
        assertEq(real.who(), abi.encode(B, A, this, 0));
        _caught(store);
    }
}
