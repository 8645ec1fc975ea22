// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Address } from "@openzeppelin/contracts-v5/utils/Address.sol";
import { Certificates } from "@shared-sequencer/src/certificates/Certificates.sol";
import { FeeDistributor as D } from "@shared-sequencer/src/stake/FeeDistributor.sol";
import { FeeShare } from "@shared-sequencer/src/stake/FeeShare.sol";
import { OperatorRegistry } from "@shared-sequencer/src/stake/OperatorRegistry.sol";
import { Standings } from "@shared-sequencer/src/stake/Standings.sol";
import { Reenterer, Stake } from "./Stake.sol";

contract FeeDistributor_Test is Stake {
    address constant CHAIN = address(0xc4a1);

    /// @notice Operator 1 has a bond, and operator 2 has none.
    Standings.Standing standing;

    function setUp() public override {
        super.setUp();
        registry.open();
        standing.work.push(Standings.Work(_join(1, UNIT), 5, 0));
        standing.work.push(Standings.Work(vm.addr(2), 5, 0));
    }

    function _fund(uint256 _amount) internal {
        Address.sendValue(payable(distributor), _amount);
    }

    /// @notice Lets time pass, after which the operators have these points in all.
    function _work(uint256 _time, uint64 _first, uint64 _second) internal returns (Certificates.Certificate memory) {
        skip(_time);
        standing.work[0].points = _first;
        standing.work[1].points = _second;
        return _certify(FOUNDER, standing);
    }

    function _distribute(Certificates.Certificate memory _c, bytes memory _failure) internal {
        _send(PROVER, 0, _failure);
        distributor.distribute(_c, standing);
    }

    function _expectOwed(uint256 _first, uint256 _second) internal view {
        assertEq(distributor.owed(_holder(1)), _first);
        assertEq(distributor.owed(vm.addr(2)), _second);
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_distribute_byPoints(uint88 _pot, uint64 _first, uint64 _second) public {
        uint256 pot = uint256(_pot) + 1;
        uint256 total = uint256(_first |= 1) + _second;
        _fund(pot);
        Certificates.Certificate memory c = _work(PERIOD, _first, _second);
        vm.expectEmit();
        emit D.Distributed(c.statement.height, _now(), pot);
        _distribute(c, "");
        _expectOwed(pot * _first / total, pot * _second / total);
        assertLe(distributor.pot(), 1);
    }

    function test_distribute_refused_reverts() public {
        skip(PERIOD - 1);
        _distribute(_work(0, 1, 1), _error(D.TooEarly.selector, _now() + 1));
        _distribute(_work(1, 1, 1), _error(D.EmptyPot.selector));
        _fund(10);
        _distribute(_work(0, 0, 0), _error(D.NoWork.selector));
        Certificates.Certificate memory c = _work(0, 1, 1);
        standing.work[0].points = 2;
        _distribute(c, _error(Standings.UnknownStanding.selector));
        c = _work(0, 1, 1);
        _distribute(c, "");
        _fund(10);
        _distribute(c, _error(D.TooEarly.selector, _now() + PERIOD));
        _distribute(_work(PERIOD, 1, 1), _error(D.NoWork.selector));

        c = _work(0, 2, 2);
        c.signatures = "";
        _distribute(c, abi.encodeWithSelector(Certificates.NoQuorum.selector, 0, 1));
        c = _work(0, 2, 2);
        _handOver(FOUNDER, 1);
        _distribute(c, _error(Standings.StaleCertificate.selector));
    }

    function test_distribute_otherRegistry_reverts() public {
        distributor = _deploy(OperatorRegistry.Terms(1, 1, 1, 1, 1)).DISTRIBUTOR();
        _fund(10);
        _distribute(_work(PERIOD, 1, 1), _error(Standings.UnknownStanding.selector));
    }

    /// @notice Operator 1 has worked on the first of ten days only, and shows that day's certificate.
    function test_distribute_oldCertificate_takesItsPart() public {
        _fund(1000);
        Certificates.Certificate memory old = _work(PERIOD, 7, 0);
        skip(9 * PERIOD + distributor.FRESH_FOR());
        _distribute(old, "");
        _expectOwed(100, 0);
        Certificates.Certificate memory fresh = _work(0, 7, 63);
        skip(distributor.FRESH_FOR());
        _distribute(fresh, "");
        _expectOwed(100, 900);
    }

    function test_distribute_countsAnewOnlyFromALaterHeight() public {
        _fund(20);
        _distribute(_work(PERIOD, 10, 10), "");
        _fund(4);
        standing.work[0].since = 6;
        _distribute(_work(PERIOD, 3, 11), "");
        _expectOwed(13, 11);
        _fund(4);
        standing.work[0].since = 5;
        _distribute(_work(PERIOD, 99, 12), "");
        _expectOwed(13, 15);
    }

    function test_distribute_slashed_getsNothing() public {
        _fund(10);
        _slash(1, true);
        _distribute(_work(PERIOD, 9, 0), _error(D.NoWork.selector));
        _distribute(_work(0, 9, 1), "");
        _expectOwed(0, 10);
    }

    function test_claim_paysThePayeeOnce() public {
        Reenterer r = new Reenterer();
        r.arm(address(distributor), abi.encodeCall(distributor.claim, (payable(r))));
        distributor.deposit{ value: 10 }(address(r), 3);
        distributor.deposit{ value: 5 }(CHAIN, 5);
        vm.expectEmit();
        emit D.Claimed(address(r), 3);
        distributor.claim(payable(r));
        assertTrue(r.tried() && !r.succeeded());
        assertEq(abi.encode(address(r).balance, distributor.pot(), distributor.totalOwed()), abi.encode(3, 7, 5));
        vm.expectRevert(_error(D.NothingOwed.selector, address(r)));
        distributor.claim(payable(r));
    }

    /// @notice This contract takes no ether.
    function test_claimTo_freesThePay() public {
        distributor.deposit{ value: 10 }(address(this), 10);
        vm.expectRevert(Address.FailedInnerCall.selector);
        distributor.claim(payable(address(this)));
        _send(PROVER, 0, _error(D.NothingOwed.selector, PROVER));
        distributor.claimTo(payable(address(this)));
        vm.expectRevert(D.InvalidRecipient.selector);
        distributor.claimTo(payable(0));
        distributor.claimTo(payable(CHAIN));
        assertEq(CHAIN.balance, 10);
    }

    function test_share_invalid_reverts() public {
        vm.expectRevert(D.InvalidShare.selector);
        distributor.createShare(address(0), 1);
        vm.expectRevert(D.InvalidShare.selector);
        distributor.createShare(CHAIN, 10_001);
        vm.expectRevert(D.InvalidShare.selector);
        distributor.deposit{ value: 1 }(address(0), 1);
        vm.expectRevert(D.InvalidShare.selector);
        distributor.deposit{ value: 1 }(CHAIN, 2);
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_share_splits(uint64 _early, uint64 _value, uint16 _bps) public {
        _bps = uint16(_bound(_bps, 0, 10_000));
        FeeShare share = distributor.shareOf(CHAIN, _bps);
        Address.sendValue(payable(share), _early);
        vm.expectEmit();
        emit D.ShareCreated(CHAIN, _bps, share);
        vm.prank(PROVER);
        distributor.createShare(CHAIN, _bps);
        assertEq(address(distributor.createShare(CHAIN, _bps)), address(share));

        Address.sendValue(payable(share), _value);
        uint256 amount = uint256(_early) + _value;
        assertEq(distributor.pot(), amount * _bps / 10_000);
        assertEq(distributor.owed(CHAIN), amount - amount * _bps / 10_000);
    }

    /// @notice A fee vault's withdrawal has 400,000 gas, and the portal never repeats one that fails. The first is the
    ///         dearest, and needs under a quarter, whatever code the recipient has.
    function test_share_fitsAVaultsWithdrawal() public {
        FeeShare share = distributor.createShare(address(verifier), 5000);
        vm.cool(address(distributor));
        (bool ok,) = address(share).call{ value: 10, gas: 100_000 }("");
        assertTrue(ok);
        assertEq(distributor.owed(address(verifier)), 5);
    }
}
