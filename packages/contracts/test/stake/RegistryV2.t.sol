// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Address } from "@openzeppelin/contracts-v5/utils/Address.sol";
import { Certificates } from "@shared-sequencer/src/certificates/Certificates.sol";
import { CertificateVerifierV2 } from "@shared-sequencer/src/certificates/CertificateVerifierV2.sol";
import { Stamps } from "@shared-sequencer/src/certificates/Stamps.sol";
import { FeeDistributorV2 } from "@shared-sequencer/src/stake/FeeDistributorV2.sol";
import { OperatorRegistry } from "@shared-sequencer/src/stake/OperatorRegistry.sol";
import { OperatorRegistryV2 as R } from "@shared-sequencer/src/stake/OperatorRegistryV2.sol";
import { Standings } from "@shared-sequencer/src/stake/Standings.sol";
import { Stake } from "./Stake.sol";

/// @notice Finalizes withdrawals as OptimismPortal does.
contract Portal {
    address public l2Sender;

    function finalize(address _l2Sender, address payable _target) external payable {
        l2Sender = _l2Sender;
        Address.sendValue(_target, msg.value);
    }
}

/// @notice The set's only signer has a bond in a second registry. The invariant's actions are at the end: each has to
///         succeed exactly if a model says so. One contract has it all, since each costs seconds to compile.
contract RegistryV2_Test is Stake {
    address constant A = address(0xa);
    address constant B = address(0xb);

    R second;
    FeeDistributorV2 fees;
    CertificateVerifierV2 backed;
    Standings.Standing standing;
    address founder;

    // The model of one bond, which began with key 1 and has the key `present`, and of three sources.
    uint256 present = 1;
    uint256 fresh = 1;
    mapping(uint256 => uint256) liableUntil;
    uint256 due;
    bool gone;
    uint256[3] pots;
    uint256[3] distributedAt;
    uint64[2][3] unpaid;
    uint256[2] earned;

    function setUp() public override {
        super.setUp();
        OperatorRegistry.Terms memory terms = OperatorRegistry.Terms(UNIT, MAX_POWER, DELAY, TIMEOUT, PERIOD);
        second = R(vm.deployCode("OperatorRegistryV2.sol:OperatorRegistryV2", abi.encode(address(this), verifier, terms)));
        registry = OperatorRegistry(address(second));
        fees = second.DISTRIBUTOR();
        backed = CertificateVerifierV2(vm.deployCode("CertificateVerifierV2.sol:CertificateVerifierV2", abi.encode(second, 7, verifier.signers(), 5)));
        registry.open();
        founder = _join(FOUNDER, UNIT);
        _join(1, 2 * UNIT);
        standing.work.push(Standings.Work(A, 1, 0));
        standing.work.push(Standings.Work(B, 1, 0));
        distributedAt = [uint256(_now()), _now(), _now()];

        bytes4[] memory actions = new bytes4[](8);
        actions[0] = this.replace.selector;
        actions[1] = this.confirmExit.selector;
        actions[2] = this.leave.selector;
        actions[3] = this.withdraw.selector;
        actions[4] = this.slash.selector;
        actions[5] = this.work.selector;
        actions[6] = this.pay.selector;
        actions[7] = this.distribute.selector;
        targetContract(address(this));
        targetSelector(FuzzSelector(address(this), actions));
    }

    /// @notice A certificate of the key's epoch, which hands over to `_next` unless that is zero.
    function _stamped(uint256 _key, uint64 _height, uint256 _time, uint256 _next) internal view returns (Certificates.Certificate memory c_) {
        c_ = _unsigned(_key == FOUNDER ? 7 : 8, _key);
        c_.statement.height = _height;
        c_.statement.extension = Stamps.make(uint40(_time), Standings.hash(standing, address(second)));
        if (_next != 0) c_.statement.next = _unsigned(8, _next).statement.signers;
        c_.signatures = _sign(_key, Certificates.digest(SET, c_.statement));
    }

    function _newest() internal view returns (Certificates.Certificate memory) {
        return _stamped(FOUNDER, 9, _now(), 0);
    }

    function _call(address _from, address _to, bytes memory _data) internal returns (bool ok_, bytes memory error_) {
        vm.prank(_from);
        return _to.call(_data);
    }

    function _verify(Certificates.Certificate memory _c, bytes memory _failure) internal {
        (bool ok, bytes memory error) = _call(PROVER, address(backed), abi.encodeCall(backed.verify, (_c)));
        assertEq(ok, _failure.length == 0);
        assertEq(error, _failure);
    }

    function _contradict(Certificates.Certificate memory _lower, Certificates.Certificate memory _higher) internal returns (bool ok_) {
        (ok_,) = _prove(abi.encodeCall(second.slashHistory, (_lower.statement, _higher.statement, [_lower.signatures, _higher.signatures])));
    }

    function _replace(address _from, uint256 _old, uint256 _new, uint256 _consensusKey) internal returns (bool ok_) {
        bytes memory consent = _sign(_new, second.consentDigest(_from));
        (ok_,) = _call(_from, address(second), abi.encodeCall(second.replace, (vm.addr(_old), vm.addr(_new), bytes32(_consensusKey), NODE, consent)));
    }

    function _confirm(uint256 _key, Certificates.Certificate memory _c) internal returns (bool ok_) {
        (ok_,) = _prove(abi.encodeCall(second.confirmExit, (vm.addr(_key), _c, standing)));
    }

    function _distribute(bytes32 _source, uint256 _time) internal returns (bool ok_, bytes memory error_) {
        return _call(PROVER, address(fees), abi.encodeCall(fees.distribute, (_source, _stamped(FOUNDER, 9, _time, 0), standing)));
    }

    function _unbacked() internal pure returns (bytes memory) {
        return abi.encodeWithSelector(CertificateVerifierV2.Unbacked.selector, 0, 1);
    }

    function test_verify_limitsOfTime() public {
        _verify(_stamped(FOUNDER, 5, _now() + 5 minutes, 0), "");
        _verify(_stamped(FOUNDER, 5, _now() - 1 hours, 0), "");
        uint256 time = _now() + 5 minutes + 1;
        _verify(_stamped(FOUNDER, 5, time, 0), _error(Stamps.FutureStatement.selector, time));
        time = _now() - 1 hours - 1;
        _verify(_stamped(FOUNDER, 5, time, 0), _error(CertificateVerifierV2.ExpiredStatement.selector, time));
        _verify(_certify(FOUNDER, standing), _error(Stamps.NoTime.selector));
    }

    function test_verify_bothEndsOfATerm() public {
        _verify(_stamped(FOUNDER, 4, _now(), 0), _error(CertificateVerifierV2.EarlySigners.selector, 5));
        _verify(_stamped(1, 21, _now(), 0), _error(Certificates.UntrustedSigners.selector));
        backed.handOver(_stamped(FOUNDER, 20, _now() - 365 days, 1));
        _verify(_stamped(FOUNDER, 20, _now(), 0), "");
        _verify(_stamped(FOUNDER, 21, _now(), 0), abi.encodeWithSignature("RetiredSigners(uint64)", 20));
        _verify(_stamped(1, 20, _now(), 0), _error(CertificateVerifierV2.EarlySigners.selector, 21));
        _verify(_stamped(1, 21, _now(), 0), "");
        Certificates.Certificate memory none = _stamped(1, 22, _now(), 0);
        vm.expectRevert(abi.encodeWithSignature("NoHandOver()"));
        backed.handOver(none);
    }

    function test_verify_onlyBondsThatOutlastTheEvidence() public {
        vm.prank(_holder(FOUNDER));
        registry.leave(founder);
        skip(TIMEOUT - 1 days);
        _verify(_newest(), "");
        skip(1);
        _verify(_newest(), _unbacked());
        skip(1 days);
        vm.prank(_holder(FOUNDER));
        registry.withdraw(founder, _holder(FOUNDER));
        _verify(_newest(), _unbacked());
    }

    /// @notice Verifies a certificate that keys 1 and 2 sign, as the only members of a new verifier's set.
    function _verifyPair(uint256 _power, bytes memory _failure) internal {
        Certificates.Certificate memory c = _newest();
        (uint256 low, uint256 high) = vm.addr(1) < vm.addr(2) ? (1, 2) : (2, 1);
        c.members = new bytes32[](2);
        c.members[0] = bytes32(bytes20(vm.addr(low))) | bytes32(_power);
        c.members[1] = bytes32(bytes20(vm.addr(high))) | bytes32(_power);
        c.statement.signers = keccak256(abi.encodePacked(Certificates.SIGNERS_DOMAIN, uint256(c.epoch), c.previous, c.members));
        c.statement.next = c.statement.signers;
        bytes32 digest = Certificates.digest(SET, c.statement);
        c.signatures = bytes.concat(_sign(low, digest), _sign(high, digest));
        backed = CertificateVerifierV2(vm.deployCode("CertificateVerifierV2.sol:CertificateVerifierV2", abi.encode(second, 7, c.statement.signers, 5)));
        _verify(c, _failure);
    }

    function test_verify_countsWhatTheBondGives() public {
        _join(2, 2 * UNIT);
        _verifyPair(2, "");
        _verifyPair(3, abi.encodeWithSelector(CertificateVerifierV2.Unbacked.selector, 4, 6));
    }

    function test_verify_countsABondOnce() public {
        assertTrue(_replace(_holder(1), 1, 2, 2));
        _verifyPair(2, abi.encodeWithSelector(CertificateVerifierV2.Unbacked.selector, 2, 4));
    }

    function test_distribute_futureTime_locksNoSource() public {
        standing.work[0].points = 1;
        pay(0, 1 ether);
        (, bytes memory error) = _distribute(fees.sourceOf(_holder(50), 0), type(uint40).max);
        assertEq(error, _error(Stamps.FutureStatement.selector, type(uint40).max));
    }

    function test_unreachableHeight_costsTheBond() public {
        Certificates.Certificate memory forged = _stamped(FOUNDER, type(uint64).max, _now() + 5 minutes, 0);
        _verify(forged, "");
        skip(5 minutes + 1);
        assertTrue(_contradict(_newest(), forged));
        assertEq(PROVER.balance, UNIT / 20);
        _verify(_newest(), _unbacked());
        Certificates.Certificate memory last = _stamped(FOUNDER, 20, _now(), 1);
        vm.expectRevert(_unbacked());
        backed.handOver(last);
    }

    function testFuzz_slashHistory_exactlyTheContradictions(uint8 _h1, uint8 _h2, uint8 _t1, uint8 _t2, bool _handsOver, bool _stranger) public {
        Certificates.Certificate memory lower = _stamped(FOUNDER, _h1 % 3, _t1 % 3, _handsOver ? 1 : 0);
        Certificates.Certificate memory higher = _stamped(FOUNDER, _h2 % 3, _t2 % 3, 0);
        if (_stranger) higher.signatures = _sign(1, Certificates.digest(SET, higher.statement));
        assertEq(_contradict(lower, higher), !_stranger && _h1 % 3 < _h2 % 3 && (_handsOver || _t2 % 3 < _t1 % 3));
    }

    /// @notice The first registry's extension is a hash, whose bytes must not pass for a time.
    function testFuzz_slashHistory_needsBothTimes(uint64 _entries) public {
        Certificates.Certificate memory first = _certify(FOUNDER, Standings.Standing(_entries, standing.work));
        assertFalse(_contradict(first, _newest()));
        assertFalse(_contradict(_stamped(FOUNDER, 1, type(uint40).max, 0), first));
    }

    function test_replace_refusals() public {
        assertFalse(_replace(_holder(2), 1, 2, 2), "not the holder");
        assertFalse(_replace(_holder(1), 1, FOUNDER, 2), "a key with a bond");
        assertFalse(_replace(_holder(1), 1, 2, 1), "the same consensus key");
        assertTrue(_replace(_holder(1), 1, 2, 2));
        assertFalse(_replace(_holder(1), 2, 1, 1), "a replaced key");
        _join(1, _holder(1), UNIT, _error(R.UnexpectedStatus.selector, uint256(R.Status.Replaced)));
        vm.prank(vm.addr(1));
        registry.revokeConsent(_holder(1));
        assertEq(registry.active(), 2, "a stolen old key cannot make its successor leave");
    }

    function test_confirmExit_waitsForEveryKeyOfTheBond() public {
        assertTrue(_replace(_holder(FOUNDER), FOUNDER, 2, 2));
        vm.prank(_holder(FOUNDER));
        registry.leave(vm.addr(2));
        standing.entries = 99;
        assertFalse(_confirm(2, _newest()));
        assertFalse(_confirm(FOUNDER, _newest()));
        verifier.handOver(_stamped(FOUNDER, 20, _now(), 1));
        Certificates.Certificate memory c = _stamped(1, 21, _now(), 0);
        standing.entries++;
        assertFalse(_confirm(2, c), "another standing");
        standing.entries--;
        assertTrue(_confirm(2, c));
    }

    /// @notice A works for 30 days and leaves. A month's fees arrive a day later.
    function test_oneWei_erasesNoWork() public {
        address payable share = payable(fees.createShare(address(0xc4a1), 10_000));
        Portal portal = new Portal();
        vm.deal(address(this), 32 ether);
        skip(30 days);
        standing.work[0].points = 30;
        Address.sendValue(payable(fees), 1);
        Address.sendValue(share, 1);
        portal.finalize{ value: 1 }(PROVER, share);
        (bytes32[] memory sources,,) = fees.pending(0, 9);
        for (uint256 i; i < sources.length; i++) {
            _distribute(sources[i], _now());
        }
        assertEq(fees.owed(A), 3);
        skip(1 days);
        standing.work[1].points = 1;
        portal.finalize{ value: 31 ether, gas: 300_000 }(address(0x4200), share);
        (sources,,) = fees.pending(0, 9);
        _distribute(sources[0], _now());
        assertEq(fees.owed(A), 30 ether + 3);
        assertEq(fees.owed(B), 1 ether);
    }

    function test_distribute_needsTheWorkUpToThePayment() public {
        skip(10 days);
        standing.work[0].points = 1;
        pay(0, 1 ether);
        uint256 paidAt = _now();
        bytes32 source = fees.sourceOf(_holder(50), 0);
        skip(30 days - 1);
        (bool ok, bytes memory error) = _distribute(source, paidAt - 1 hours - 1);
        assertEq(error, _error(FeeDistributorV2.OlderThanPayment.selector, paidAt));
        uint256 snapshot = vm.snapshotState();
        (ok,) = _distribute(source, paidAt - 1 hours);
        assertTrue(ok);
        vm.revertToState(snapshot);
        skip(1);
        (ok,) = _distribute(source, paidAt - 9 days);
        assertTrue(ok, "the set has ended");
    }

    function replace() public {
        bool ok = _replace(_holder(1), present, fresh + 1, fresh + 1);
        assertEq(ok, due == 0 && !gone);
        if (!ok) return;
        liableUntil[present] = type(uint64).max;
        present = ++fresh;
    }

    function confirmExit(uint256 _key) public {
        _key = _key % present + 1;
        standing.entries = registry.entryCount();
        bool ok = _confirm(_key, _newest());
        assertEq(ok, _key != present || (due != 0 && !gone));
        uint256 end = _now() + DELAY;
        if (ok && _key != present && end < liableUntil[_key]) liableUntil[_key] = end;
        if (ok && _key == present && end < due) due = end;
    }

    function leave(uint8 _rarely) public {
        if (_rarely % 4 != 0) return;
        (bool ok,) = _call(_holder(1), address(second), abi.encodeCall(second.leave, (vm.addr(present))));
        assertEq(ok, due == 0 && !gone);
        if (ok) due = _now() + TIMEOUT;
    }

    function withdraw(uint256 _key) public {
        _key = _key % present + 1;
        (bool ok,) = _call(_holder(1), address(second), abi.encodeCall(second.withdraw, (vm.addr(_key), _holder(1))));
        assertEq(ok, _key == present && !gone && due != 0 && _now() >= due);
        if (ok) gone = true;
    }

    function _liable(uint256 _key) internal view returns (bool) {
        return !gone && (_key == present || _now() <= liableUntil[_key]);
    }

    /// @notice Mostly tries keys that are free, as a run ends with its first slashing.
    function slash(uint256 _key, uint8 _rarely) public {
        _key = _key % present + 1;
        if (_liable(_key) && _rarely % 8 != 0) return;
        (bool ok,) = _slash(_key, _rarely % 16 == 0);
        assertEq(ok, _liable(_key));
        if (ok) gone = true;
    }

    function work(uint32 _a, uint32 _b, uint32 _time) public {
        skip(_time % DELAY);
        standing.work[0].points += _a;
        standing.work[1].points += _b;
        for (uint256 i; i < 3; i++) {
            unpaid[i][0] += _a;
            unpaid[i][1] += _b;
        }
    }

    function pay(uint256 _source, uint64 _amount) public {
        _send(_holder(50 + _source % 3), _amount, "");
        (bool ok,) = address(fees).call{ value: _amount }("");
        assertTrue(ok);
        pots[_source % 3] += _amount;
    }

    function distribute(uint256 _source) public {
        uint256 i = _source % 3;
        uint256 total = unpaid[i][0] + unpaid[i][1];
        (bool ok,) = _distribute(fees.sourceOf(_holder(50 + i), 0), _now());
        assertEq(ok, total != 0 && pots[i] != 0 && _now() >= distributedAt[i] + PERIOD);
        if (!ok) return;
        uint256 part = pots[i] * unpaid[i][0] / total;
        earned[0] += part;
        earned[1] += pots[i] - part;
        pots[i] = 0;
        distributedAt[i] = _now();
        delete unpaid[i];
    }

    /// forge-config: default.invariant.runs = 24
    function invariant_matchesTheModel() public view {
        assertEq(address(second).balance, gone ? UNIT : 3 * UNIT, "one bond, whatever its keys");
        assertEq(registry.active(), gone || due != 0 ? 1 : 2, "active");
        for (uint256 key = 1; key <= present; key++) {
            assertEq(second.atStake(vm.addr(key)), _liable(key) ? 2 * UNIT : 0, "at stake");
            uint256 until = second.liability(vm.addr(key)).until;
            assertTrue(until <= _now() + DELAY && (due == 0 || until <= due), "the bond stays that long");
            assertTrue(until < _now() || _liable(key), "and answers for the key");
        }
        assertEq(abi.encode(fees.owed(A), fees.owed(B)), abi.encode(earned), "each source pays each point once");
        assertEq(fees.pot(), pots[0] + pots[1] + pots[2], "pot");
        assertEq(address(fees).balance, fees.pot() + earned[0] + earned[1], "the distributor is solvent");
    }
}
