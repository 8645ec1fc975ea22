// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Ownable } from "@openzeppelin/contracts-v5/access/Ownable.sol";
import { Address } from "@openzeppelin/contracts-v5/utils/Address.sol";
import { SafeCast } from "@openzeppelin/contracts-v5/utils/math/SafeCast.sol";
import { Certificates } from "@shared-sequencer/src/certificates/Certificates.sol";
import { FeeDistributor } from "@shared-sequencer/src/stake/FeeDistributor.sol";
import { OperatorRegistry as R } from "@shared-sequencer/src/stake/OperatorRegistry.sol";
import { Standings } from "@shared-sequencer/src/stake/Standings.sol";
import { Reenterer, Stake } from "./Stake.sol";

contract Config {
    address public owner;

    constructor(address _owner) {
        owner = _owner;
    }
}

contract OperatorRegistry_Test is Stake {
    /// @notice Has the key 1, and is allowed to join.
    address signer;
    address payable holder;

    function setUp() public override {
        super.setUp();
        signer = vm.addr(1);
        holder = _holder(1);
        registry.setAllowed(signer, true);
    }

    function _unexpected(R.Status _status) internal pure returns (bytes memory) {
        return _error(R.UnexpectedStatus.selector, uint256(_status));
    }

    function _expectStatus(address _signer, R.Status _status) internal view {
        assertEq(uint8(_operator(_signer).status), uint8(_status));
    }

    function _expectNewest(R.Entry memory _entry) internal view {
        assertEq(abi.encode(registry.entries(registry.entryCount() - 1, 1)[0]), abi.encode(_entry));
    }

    function _leave(bytes memory _failure) internal {
        _send(holder, 0, _failure);
        registry.leave(signer);
    }

    function _withdraw(address _to, bytes memory _failure) internal {
        _send(holder, 0, _failure);
        registry.withdraw(signer, payable(_to));
    }

    function _confirm(uint256 _key, uint64 _entries, bytes memory _failure) internal {
        Standings.Standing memory s;
        s.entries = _entries;
        Certificates.Certificate memory c = _certify(_key, s);
        _send(PROVER, 0, _failure);
        registry.confirmExit(signer, c, s);
    }

    /// @notice Joins with these fields.
    function _apply(bytes32 _consensusKey, string memory _name, string memory _node, bytes memory _failure) internal {
        bytes memory consent = _sign(1, registry.consentDigest(holder));
        _send(holder, UNIT, _failure);
        registry.join{ value: UNIT }(signer, _consensusKey, _name, _node, consent);
    }

    function test_constructor_setsTerms() public view {
        (, bytes memory terms) = address(registry).staticcall(abi.encodeCall(registry.terms, ()));
        assertEq(terms, abi.encode(UNIT, MAX_POWER, DELAY, TIMEOUT, PERIOD));
        assertEq(registry.SET_ID(), SET);
        assertEq(address(distributor.REGISTRY()), address(registry));
        assertEq(distributor.PERIOD(), PERIOD);
        assertLe(address(registry).code.length, 24_576);
    }

    function test_constructor_invalidTerms_reverts() public {
        R.Terms[6] memory terms = [
            R.Terms(0, 1, 1, 1, 1),
            R.Terms(1, 0, 1, 1, 1),
            R.Terms(1, 65_536, 1, 1, 1),
            R.Terms(1, 1, 0, 1, 1),
            R.Terms(1, 1, 2, 1, 1),
            R.Terms(1, 1, 1, 1, 0)
        ];
        for (uint256 i; i < terms.length; i++) {
            vm.expectRevert(i < 5 ? R.InvalidTerms.selector : FeeDistributor.InvalidPeriod.selector);
            this.deploy(terms[i]);
        }
        this.deploy(R.Terms(1, 65_535, 1, 1, 1));
    }

    function deploy(R.Terms memory _terms) external {
        bytes memory code = bytes.concat(vm.getCode("OperatorRegistry.sol"), abi.encode(this, verifier, _terms));
        assembly {
            if iszero(create(0, add(code, 32), mload(code))) {
                returndatacopy(0, 0, returndatasize())
                revert(0, returndatasize())
            }
        }
    }

    function test_owner_stranger_reverts() public {
        bytes memory failure = _error(Ownable.OwnableUnauthorizedAccount.selector, holder);
        _send(holder, 0, failure);
        registry.setAllowed(signer, false);
        _send(holder, 0, failure);
        registry.open();
        _send(holder, 0, failure);
        registry.listChain(10, registry);
        _send(holder, 0, failure);
        registry.renounceOwnership();
    }

    function test_setAllowed_removesAndLeavesTheBond() public {
        _join(1, UNIT);
        registry.setAllowed(signer, true);
        _expectStatus(signer, R.Status.Active);
        registry.setAllowed(signer, false);
        _expectNewest(R.Entry(signer, 0, 0, 0, "", ""));

        // The owner cannot start the wait again.
        skip(TIMEOUT);
        registry.setAllowed(signer, false);
        _withdraw(holder, "");
        assertEq(holder.balance, UNIT);
        _join(1, holder, UNIT, _error(R.NotAllowed.selector, signer));
    }

    function test_open_endsTheOwnersSay() public {
        vm.expectRevert(R.NotOpen.selector);
        registry.renounceOwnership();
        registry.open();
        vm.expectRevert(R.AlreadyOpen.selector);
        registry.open();
        vm.expectRevert(R.AlreadyOpen.selector);
        registry.setAllowed(signer, false);
        registry.renounceOwnership();
        assertEq(registry.owner(), address(0));
        _expectStatus(_join(2, UNIT), R.Status.Active);
    }

    function test_listChain_invalid_reverts() public {
        Ownable config = Ownable(address(new Config(holder)));
        Ownable[3] memory configs = [config, Ownable(holder), Ownable(address(new Config(address(0))))];
        for (uint64 i; i < 3; i++) {
            vm.expectRevert(R.InvalidChain.selector);
            registry.listChain(i, configs[i]);
        }
        vm.expectRevert(R.InvalidChain.selector);
        registry.setChain(10, true);
        registry.listChain(10, config);
        vm.expectRevert(R.InvalidChain.selector);
        registry.listChain(10, registry);
    }

    function test_setChain_followsTheSystemConfig() public {
        registry.listChain(10, Ownable(address(new Config(holder))));
        Ownable next = Ownable(address(new Config(PROVER)));
        vm.expectRevert(_error(R.NotChainOwner.selector, holder));
        registry.setChain(10, true);
        vm.expectRevert(_error(R.NotChainOwner.selector, holder));
        registry.moveChain(10, next);

        vm.startPrank(holder);
        registry.setChain(10, true);
        _expectNewest(R.Entry(address(0), 1, 10, 0, "", ""));
        vm.expectRevert(R.InvalidChain.selector);
        registry.moveChain(10, Ownable(PROVER));
        registry.moveChain(10, next);
        vm.expectRevert(_error(R.NotChainOwner.selector, PROVER));
        registry.setChain(10, false);
        vm.startPrank(PROVER);
        registry.setChain(10, false);
        _expectNewest(R.Entry(address(0), 0, 10, 0, "", ""));
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_join_andUpdate_givePower(uint64 _bond, uint64 _more) public {
        uint256 bond = uint256(_bond) + UNIT;
        vm.expectEmit();
        emit R.Bonded(signer, holder, bond);
        _join(1, bond);
        _expectNewest(R.Entry(signer, uint64(bond > 10 ether ? 10 : bond / UNIT), 0, bytes32(uint256(1)), "name", NODE));

        string memory node = string.concat(NODE, "0");
        _send(holder, _more, "");
        registry.update{ value: _more }(signer, node);
        bond += _more;
        _expectNewest(R.Entry(signer, uint64(bond > 10 ether ? 10 : bond / UNIT), 0, bytes32(uint256(1)), "name", node));
        assertEq(abi.encode(_operator(signer)), abi.encode(holder, R.Status.Active, 1, bond, 0));
    }

    function test_join_refused_reverts() public {
        _join(2, holder, UNIT, _error(R.NotAllowed.selector, vm.addr(2)));
        _join(1, holder, UNIT - 1, _error(R.BondTooSmall.selector, UNIT));
        bytes memory overflow = abi.encodeWithSelector(SafeCast.SafeCastOverflowedUintDowncast.selector, 128, 1 << 128);
        _join(1, holder, 1 << 128, overflow);
        _apply(0, "name", NODE, _error(R.InvalidConsensusKey.selector));
        _apply(SET, "", NODE, _error(R.InvalidName.selector));
        _apply(SET, "123456789012345678901234567890123456789012345678901", NODE, _error(R.InvalidName.selector));
        _apply(SET, "name", "0123456789012345678901234567890123456789@:1", _error(R.InvalidNode.selector));
        _apply(SET, "name", string.concat("0", NODE), _error(R.InvalidNode.selector));
        _apply(SET, "name", string.concat(NODE, string(new bytes(250))), _error(R.InvalidNode.selector));
        _apply(SET, "12345678901234567890123456789012345678901234567890", string.concat(NODE, string(new bytes(249))), "");

        _join(1, PROVER, UNIT, _unexpected(R.Status.Active));
        _send(holder, 1 << 128, overflow);
        registry.update{ value: (1 << 128) - UNIT }(signer, NODE);
        _send(holder, 0, _error(R.InvalidNode.selector));
        registry.update(signer, "");
        _leave("");
        _join(1, PROVER, UNIT, _unexpected(R.Status.Leaving));
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_join_takesOnlyPlainNames(uint8 _byte) public {
        bytes1 c = bytes1(_byte);
        bytes memory plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
        bytes memory failure = _error(R.InvalidName.selector);
        for (uint256 i; i < plain.length; i++) {
            if (plain[i] == c) failure = "";
        }
        _apply(SET, string(bytes.concat("a", c)), NODE, failure);
    }

    /// @notice Consents of another key, to another holder, for another registry, and on another L1.
    function test_join_otherConsent_reverts() public {
        bytes32 digest = registry.consentDigest(holder);
        bytes[4] memory consents = [
            _sign(2, digest),
            _sign(1, registry.consentDigest(PROVER)),
            _sign(1, _deploy(R.Terms(1, 1, 1, 1, 1)).consentDigest(holder)),
            _sign(1, digest)
        ];
        for (uint256 i; i < 4; i++) {
            if (i == 3) vm.chainId(5);
            _send(holder, UNIT, _error(R.NoConsent.selector));
            registry.join{ value: UNIT }(signer, SET, "name", NODE, consents[i]);
        }
    }

    function test_join_full_displacesOnlyIfOpen() public {
        for (uint256 key = 1; key <= 65; key++) {
            registry.setAllowed(vm.addr(key), true);
            if (key <= 64) _join(key, key == 40 ? UNIT : UNIT + 1);
        }
        _join(65, holder, 10 * UNIT, _error(R.RegistryFull.selector));
        registry.open();
        _join(65, holder, 2 * UNIT - 1, _error(R.RegistryFull.selector));
        _join(65, 2 * UNIT);
        assertEq(abi.encode(_operator(vm.addr(40))), abi.encode(_holder(40), R.Status.Leaving, 64, UNIT, _now() + TIMEOUT));
        _leave("");
        _join(66, UNIT);
        assertEq(registry.active(), 64);
    }

    function test_join_again_needsANewExit() public {
        _join(1, UNIT);
        _leave("");
        skip(TIMEOUT);
        _withdraw(holder, "");
        assertEq(registry.payee(signer), holder);
        holder = _holder(2);
        _join(1, holder, UNIT, "");
        assertEq(registry.payee(signer), holder);
        _leave("");
        _confirm(FOUNDER, 2, _error(R.StillSeated.selector));
        _withdraw(holder, _error(R.StillUnbonding.selector, _now() + TIMEOUT));
    }

    function test_revokeConsent_leavesAndEndsReplays() public {
        _join(1, UNIT);
        vm.prank(PROVER);
        registry.revokeConsent(holder);
        vm.prank(signer);
        registry.revokeConsent(PROVER);
        _expectStatus(signer, R.Status.Active);
        vm.prank(signer);
        registry.revokeConsent(holder);

        // The operator cannot start its holder's wait again.
        skip(TIMEOUT);
        vm.prank(signer);
        registry.revokeConsent(holder);
        _withdraw(holder, "");
        _join(1, holder, UNIT, _error(R.NoConsent.selector));
        _join(1, _holder(2), UNIT, "");
    }

    function test_holder_others_reverts() public {
        _leave(_unexpected(R.Status.None));
        _join(1, UNIT);
        bytes memory failure = _error(R.NotHolder.selector, holder);
        vm.expectRevert(failure);
        registry.update(signer, NODE);
        _send(signer, 0, failure);
        registry.leave(signer);
        _withdraw(holder, _unexpected(R.Status.Active));
        _confirm(FOUNDER, 9, _unexpected(R.Status.Active));

        _leave("");
        _leave(_unexpected(R.Status.Leaving));
        _send(holder, 0, _unexpected(R.Status.Leaving));
        registry.update(signer, NODE);
        skip(TIMEOUT);
        vm.expectRevert(failure);
        registry.withdraw(signer, holder);
        _withdraw(address(0), _error(R.InvalidRecipient.selector));
        _withdraw(address(verifier), _error(Address.FailedInnerCall.selector));
        _withdraw(PROVER, "");
        assertEq(PROVER.balance, UNIT);
        _withdraw(PROVER, _unexpected(R.Status.Withdrawn));
    }

    /// @notice No certificate, however late or often, keeps a bond beyond the timeout for a dead set.
    /// forge-config: default.fuzz.runs = 64
    function testFuzz_withdraw_waits(uint32 _wait) public {
        _join(1, UNIT);
        _leave("");
        uint256 wait = _wait % TIMEOUT;
        uint256 due = _now() + (wait + DELAY < TIMEOUT ? wait + DELAY : TIMEOUT);
        skip(wait);
        vm.expectEmit();
        emit R.Unbonding(signer, uint64(due));
        _confirm(FOUNDER, 2, "");
        vm.warp(due - 1);
        _confirm(FOUNDER, 2, "");
        _withdraw(holder, _error(R.StillUnbonding.selector, due));
        vm.warp(due);
        _withdraw(holder, "");
        assertEq(holder.balance, UNIT);
    }

    function test_confirmExit_stillSeated_reverts() public {
        _join(1, UNIT);
        _leave("");
        _confirm(FOUNDER, 1, _error(R.StillSeated.selector));
        Standings.Standing memory s;
        s.entries = 2;
        Certificates.Certificate memory retired = _certify(FOUNDER, s);
        _handOver(FOUNDER, 1);
        vm.expectRevert(Standings.StaleCertificate.selector);
        registry.confirmExit(signer, retired, s);
        _confirm(1, 2, _error(R.StillSeated.selector));
        _confirm(2, 2, _error(Certificates.UntrustedSigners.selector));
        _handOver(1, 2);

        Certificates.Certificate memory c = _certify(2, s);
        s.entries = 3;
        vm.expectRevert(Standings.UnknownStanding.selector);
        registry.confirmExit(signer, c, s);
        _confirm(2, 2, "");
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_slash_paysAndBurns(uint96 _bond, bool _leads, bool _leaving) public {
        uint256 bond = uint256(_bond) + UNIT;
        _join(1, bond);
        if (_leaving) _leave("");
        skip(TIMEOUT);
        vm.expectEmit();
        emit R.Slashed(signer, PROVER, bond / 20, bond - bond / 20);
        _slash(1, _leads);
        assertEq(PROVER.balance, bond / 20);
        assertEq(address(0).balance, bond - bond / 20);
        assertEq(abi.encode(registry.active(), registry.entryCount(), registry.payee(signer)), abi.encode(0, 2, 0));
        _expectNewest(R.Entry(signer, 0, 0, 0, "", ""));

        (, bytes memory failure) = _slash(1, !_leads);
        assertEq(failure, _unexpected(R.Status.Slashed));
        _withdraw(holder, failure);
        _join(1, holder, UNIT, failure);
    }

    function test_slash_withoutBond_reverts() public {
        (, bytes memory failure) = _slash(1, true);
        assertEq(failure, _unexpected(R.Status.None));
        _join(1, UNIT);
        _leave("");
        skip(TIMEOUT);
        _withdraw(holder, "");
        (, failure) = _slash(1, false);
        assertEq(failure, _unexpected(R.Status.Withdrawn));
    }

    function test_slashStatements_needsTwoOfOneSigner() public {
        _join(1, UNIT);
        bytes[2] memory s = _signTwo(1, false, SET, 1);
        (, bytes memory failure) = _prove(_evidence(false, 0, [s[0], s[0]]));
        assertEq(failure, _error(R.SameStatement.selector));
        (, failure) = _prove(_evidence(false, 1, [s[0], _signTwo(2, false, SET, 1)[1]]));
        assertEq(failure, abi.encodeWithSelector(R.TwoSigners.selector, signer, vm.addr(2)));

        // One subblock with two roots.
        bytes32[2] memory subblocks;
        s[1] = _sign(1, Certificates.digest(SET, 1, 0, SET));
        vm.prank(PROVER);
        registry.slashStatements(1, subblocks, [bytes32(0), SET], s);
        _expectStatus(signer, R.Status.Slashed);
    }

    /// @notice Another bond is there to be taken.
    function test_withdraw_andSlash_reentered_payOnce() public {
        registry.open();
        _join(3, 100 * UNIT);
        Reenterer r = new Reenterer();
        holder = payable(r);
        _join(1, holder, UNIT, "");
        _leave("");
        skip(TIMEOUT);
        r.arm(address(registry), abi.encodeCall(registry.withdraw, (signer, holder)));
        _withdraw(holder, "");
        assertTrue(r.tried() && !r.succeeded());

        r = new Reenterer();
        _join(2, UNIT);
        bytes memory call = _evidence(true, 1, _signTwo(2, true, SET, 1));
        r.arm(address(registry), call);
        vm.prank(address(r));
        Address.functionCall(address(registry), call);
        assertTrue(r.tried() && !r.succeeded());
        assertEq(address(registry).balance, 100 * UNIT);
    }

    function test_entries_pages() public {
        _join(1, UNIT);
        _leave("");
        assertEq(registry.entries(0, type(uint64).max).length, 2);
        assertEq(registry.entries(0, 1).length, 1);
        assertEq(registry.entries(1, 2).length, 1);
        assertEq(registry.entries(2, 1).length, 0);
        assertEq(registry.entries(type(uint64).max, type(uint64).max).length, 0);
    }
}
