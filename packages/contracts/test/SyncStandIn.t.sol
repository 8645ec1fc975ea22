// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Test } from "forge-std/Test.sol";
import { InteropTestToken } from "@shared-sequencer/src/InteropTestToken.sol";
import { ISyncRouter } from "@shared-sequencer/src/sync/ISyncRouter.sol";
import { Sync } from "@shared-sequencer/src/sync/Sync.sol";
import { implementationOf } from "@shared-sequencer/src/sync/testing/StandInProxies.sol";
import { StandInRules } from "@shared-sequencer/src/sync/testing/StandInRules.sol";
import { SyncStandIn, installSyncStandIn } from "@shared-sequencer/src/sync/testing/SyncStandIn.sol";

/// @notice Does what its caller says.
contract Puppet {
    error Refused();

    uint256 public stored;

    function store(uint256 _value) external payable returns (uint256) {
        return stored = _value;
    }

    function who() external view returns (uint256 here_, uint256 chainId_, address account_, address sender_) {
        (chainId_, account_) = Sync.sender();
        return (block.chainid, chainId_, account_, msg.sender);
    }

    function pass(address _to, bytes memory _data) public returns (bytes memory result_) {
        bool ok;
        (ok, result_) = _to.call(_data);
        if (!ok) _bubble(result_);
    }

    function read(address _to, bytes memory _data) external view returns (bytes memory result_) {
        bool ok;
        (ok, result_) = _to.staticcall(_data);
        if (!ok) _bubble(result_);
    }

    function thenRefuse(address _to, bytes memory _data) external {
        pass(_to, _data);
        revert Refused();
    }

    /// @notice Catches whatever happens.
    function swallow(address _to, uint256 _gas, uint256 _value, bytes memory _data) external returns (bool ok_) {
        (ok_,) = _to.call{ gas: _gas, value: _value }(_data);
    }

    function attempt(address _proxy, bytes memory _data) external returns (bool, bytes memory) {
        return Sync.tryCall(_proxy, _data);
    }

    function pay(address _proxy, address _token, uint256 _amount, bytes memory _data) external returns (bool, bytes memory) {
        return Sync.tryCallWithValue(_proxy, _token, _amount, _data);
    }

    function send(uint256 _chainId, address _to, uint256 _amount) external {
        Sync.transfer(_chainId, _to, Sync.ETHER, _amount);
    }

    function pull(InteropTestToken _token, uint256 _amount) external {
        _token.transferFrom(msg.sender, address(this), _amount);
    }

    function repeat(Puppet _other, uint256 _times, bool _write) external {
        for (uint256 i; i < _times; i++) {
            _write ? _other.store(i) : _other.stored();
        }
    }

    function burn(uint256 _gas) external view {
        uint256 until = gasleft() - _gas;
        while (gasleft() > until) { }
    }

    function _bubble(bytes memory _data) private pure {
        assembly {
            revert(add(_data, 32), mload(_data))
        }
    }
}

contract SyncStandIn_Test is Test {
    uint256 constant A = 901;
    uint256 constant B = 902;
    uint256 constant C = 903;
    address constant USER = address(0xa11ce);
    uint256 constant ALL = type(uint64).max;

    SyncStandIn sync;
    Puppet a;
    Puppet b;
    Puppet c;
    address toA;
    address toB;
    address toC;
    bytes store = abi.encodeCall(Puppet.store, (7));
    bytes stored = abi.encodeWithSignature("stored()");

    function setUp() public {
        sync = installSyncStandIn();
        (a, toA) = _puppet(A);
        (b, toB) = _puppet(B);
        (c, toC) = _puppet(C);
        vm.deal(address(a), 10);
    }

    function _puppet(uint256 _chainId) internal returns (Puppet puppet_, address proxy_) {
        puppet_ = new Puppet();
        sync.place(_chainId, address(puppet_));
        proxy_ = sync.makeProxy(_chainId, address(puppet_));
    }

    function _run(bytes memory _data) internal returns (bytes memory) {
        return sync.execute(USER, A, address(a), _data);
    }

    function _pass(address _to, bytes memory _data) internal pure returns (bytes memory) {
        return abi.encodeCall(Puppet.pass, (_to, _data));
    }

    function _read(address _to, bytes memory _data) internal pure returns (bytes memory) {
        return abi.encodeCall(Puppet.read, (_to, _data));
    }

    /// @notice The intent has to end with the error, both if `a` lets it through and if it catches it.
    function _aborts(bytes memory _data, bytes memory _why) internal {
        vm.expectRevert(_why);
        _run(_data);
        vm.expectRevert(_why);
        _run(abi.encodeCall(Puppet.swallow, (address(a), ALL, 0, _data)));
        assertEq(sync.currentChain(), 31337);
    }

    function _error(bytes4 _selector) internal pure returns (bytes memory) {
        return abi.encodePacked(_selector);
    }

    function _calls(uint256 _chainId, address _to, uint256 _value, bytes memory _data) internal pure returns (ISyncRouter.Call[] memory out_) {
        out_ = new ISyncRouter.Call[](1);
        out_[0] = ISyncRouter.Call(_chainId, _to, _value, _data);
    }

    function test_proxiesAndDeposits_areTheRouters() public {
        vm.etch(implementationOf(address(Sync.ROUTER)), "");
        vm.etch(address(Sync.ROUTER), vm.getCode("SyncRouter.sol:SyncRouter"));
        vm.setNonce(address(Sync.ROUTER), 1);
        (bool ok, bytes memory code) = address(Sync.ROUTER).call("");
        assertTrue(ok);
        vm.etch(address(Sync.ROUTER), code);
        assertEq(Sync.ROUTER.proxyOf(B, address(b)), toB);

        // As on a fork, the stand-in now replaces a router that has been used.
        Puppet fresh = new Puppet();
        address real = Sync.ROUTER.makeProxy(B, address(fresh));
        Sync.ROUTER.deposit{ value: 5 }(USER);
        vm.store(address(Sync.ROUTER), bytes32(uint256(2)), bytes32(uint256(1)));
        installSyncStandIn();
        _run(_pass(real, store));
        assertEq(fresh.stored(), 7);
        assertEq(sync.deposits(USER), 5);
    }

    function test_sender_ofUser() public {
        assertEq(_run(abi.encodeCall(Puppet.who, ())), abi.encode(A, A, USER, sync.proxyOf(A, USER)));
        bytes[] memory results = sync.execute(USER, A, _calls(B, address(b), 0, abi.encodeCall(Puppet.who, ())), 500_000);
        assertEq(results[0], abi.encode(B, A, USER, sync.proxyOf(A, USER)));
    }

    function test_sender_ofContract() public {
        bytes memory who = abi.encodeCall(Puppet.who, ());
        assertEq(abi.decode(_run(_pass(toB, who)), (bytes)), abi.encode(B, A, a, toA));
        assertEq(abi.decode(_run(_read(toB, who)), (bytes)), abi.encode(B, A, a, toA));
    }

    function test_read_makesTheCallersProxy() public {
        Puppet fresh = new Puppet();
        bytes memory result = sync.execute(USER, A, address(fresh), _read(toB, abi.encodeCall(Puppet.who, ())));
        assertEq(abi.decode(result, (bytes)), abi.encode(B, A, fresh, sync.proxyOf(A, address(fresh))));
    }

    function test_callbacksAndNestedReads_succeed() public {
        _run(_pass(toB, _pass(toC, _pass(toA, store))));
        assertEq(a.stored(), 7);
        _run(_pass(toB, _read(toA, stored)));
        _run(_read(toB, _read(toC, stored)));
    }

    function test_remoteRevert_isCaught() public {
        // It may have read a third chain.
        bytes memory fails = abi.encodeCall(Puppet.thenRefuse, (address(b), _read(toC, stored)));
        assertEq(_run(abi.encodeCall(Puppet.attempt, (toB, fails))), abi.encode(false, _error(Puppet.Refused.selector)));
    }

    function test_revertAfterRemoteWrite_undoesIt() public {
        vm.expectRevert(Puppet.Refused.selector);
        _run(abi.encodeCall(Puppet.thenRefuse, (toB, store)));
        assertEq(b.stored(), 0);
    }

    function test_caughtRevertAroundRemoteWrite_aborts() public {
        vm.expectRevert(ISyncRouter.TapeLeft.selector);
        _run(abi.encodeCall(Puppet.swallow, (address(a), ALL, 0, abi.encodeCall(Puppet.thenRefuse, (toB, store)))));
        _run(_pass(toB, store)); // the next intent starts afresh
    }

    function test_readThatCallsBack_aborts() public {
        _aborts(_read(toB, _read(toA, stored)), abi.encodeWithSelector(StandInRules.ReadCallsBack.selector, A));
        _aborts(_read(toB, _read(toC, _read(toA, stored))), abi.encodeWithSelector(StandInRules.ReadCallsBack.selector, A));
    }

    function test_failingCallThatWroteOrReadItsCaller_aborts() public {
        bytes memory why = abi.encodeWithSelector(StandInRules.RevertNotProvable.selector, _error(Puppet.Refused.selector));
        _aborts(_pass(toB, abi.encodeCall(Puppet.thenRefuse, (toC, store))), why);
        _aborts(_pass(toB, abi.encodeCall(Puppet.thenRefuse, (address(b), _read(toA, stored)))), why);
    }

    function test_cappedGas_aborts() public {
        _aborts(abi.encodeCall(Puppet.swallow, (toB, 100_000, 0, store)), _error(ISyncRouter.GasCapped.selector));
    }

    function test_valueToProxy_aborts() public {
        _aborts(abi.encodeCall(Puppet.swallow, (toB, ALL, 1, store)), _error(ISyncRouter.ValueToProxy.selector));
    }

    function test_noCode_fails() public {
        address[2] memory absent = [address(0xdead), address(c)];
        for (uint256 i; i < absent.length; i++) {
            bytes memory data = abi.encodeCall(Puppet.attempt, (sync.makeProxy(B, absent[i]), store));
            assertEq(_run(data), abi.encode(false, abi.encodeWithSelector(ISyncRouter.NoCode.selector, B, absent[i])));
        }
    }

    function test_outsideOfIntent_reverts() public {
        _run(_pass(toB, store));
        vm.expectRevert(ISyncRouter.NotInExecution.selector);
        a.pass(toB, store);
        vm.expectRevert(ISyncRouter.NotInExecution.selector);
        a.attempt(toB, store);
    }

    function test_gas_countsForEachChain() public {
        ISyncRouter.Call[] memory calls = new ISyncRouter.Call[](2);
        calls[0] = ISyncRouter.Call(A, address(a), 0, abi.encodeCall(Puppet.burn, (250_000)));
        calls[1] = ISyncRouter.Call(B, address(b), 0, abi.encodeCall(Puppet.burn, (250_000)));
        sync.execute(USER, A, calls, 450_000);

        calls[1] = calls[0];
        vm.expectRevert(ISyncRouter.OverBudget.selector);
        sync.execute(USER, A, calls, 450_000);

        bytes memory caught = abi.encodeCall(Puppet.swallow, (toB, ALL, 0, abi.encodeCall(Puppet.burn, (500_000))));
        vm.expectRevert(ISyncRouter.OverBudget.selector);
        sync.execute(USER, A, _calls(A, address(a), 0, caught), 450_000);
    }

    function test_tooManyCalls_aborts() public {
        _run(abi.encodeCall(Puppet.repeat, (Puppet(toB), 16, true)));
        _run(abi.encodeCall(Puppet.repeat, (Puppet(toB), 17, false))); // the same read counts once
        _aborts(abi.encodeCall(Puppet.repeat, (Puppet(toB), 17, true)), _error(StandInRules.TooManyCalls.selector));
    }

    function test_tooManyChains_aborts() public {
        (, address toD) = _puppet(904);
        (, address toE) = _puppet(905);
        _run(_pass(toB, _pass(toC, _pass(toD, store))));
        _aborts(_pass(toB, _pass(toC, _pass(toD, _pass(toE, store)))), _error(StandInRules.TooManyChains.selector));
    }

    function test_tooManyBytes_aborts() public {
        _aborts(_pass(toB, bytes.concat(store, new bytes(32 << 10))), _error(StandInRules.TooManyBytes.selector));
    }

    function test_ether_travelsOnlyWithCallsThatSucceed() public {
        _run(abi.encodeCall(Puppet.pay, (toB, Sync.ETHER, 3, store)));
        bytes memory result = _run(abi.encodeCall(Puppet.pay, (toB, Sync.ETHER, 3, stored))); // not payable
        assertEq(result, abi.encode(false, ""));
        _run(abi.encodeCall(Puppet.send, (C, address(c), 2)));
        assertEq(abi.encode(address(a).balance, address(b).balance, address(c).balance), abi.encode(5, 3, 2));
        assertEq(toA.balance + address(sync).balance, 0);
    }

    function test_ether_ofUserComesFromDeposit() public {
        vm.expectRevert(abi.encodeWithSelector(ISyncRouter.InsufficientDeposit.selector, USER, 0, 4));
        sync.execute(USER, A, _calls(B, address(b), 4, store), 500_000);
        sync.deposit{ value: 5 }(USER);
        sync.execute(USER, A, _calls(B, address(b), 4, store), 500_000);
        assertEq(address(b).balance, 4);
        assertEq(sync.deposits(USER), 1);
    }

    function test_tokens_leftOverStayWithProxy() public {
        InteropTestToken token = new InteropTestToken();
        token.mint(address(a), 10);
        _run(abi.encodeCall(Puppet.pay, (toB, address(token), 10, abi.encodeCall(Puppet.pull, (token, 6)))));
        assertEq(token.balanceOf(address(b)), 6);
        assertEq(token.balanceOf(toA), 4);
        assertEq(token.allowance(toA, address(b)), 0);
    }
}
