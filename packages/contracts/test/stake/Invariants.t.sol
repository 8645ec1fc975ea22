// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Address } from "@openzeppelin/contracts-v5/utils/Address.sol";
import { Math } from "@openzeppelin/contracts-v5/utils/math/Math.sol";
import { Certificates } from "@shared-sequencer/src/certificates/Certificates.sol";
import { FeeDistributor } from "@shared-sequencer/src/stake/FeeDistributor.sol";
import { OperatorRegistry as R } from "@shared-sequencer/src/stake/OperatorRegistry.sol";
import { Standings } from "@shared-sequencer/src/stake/Standings.sol";
import { Stake } from "./Stake.sol";

/// @notice Is its own handler. Each action is tried in any state, and has to succeed
///         exactly if a model says so. The invariant compares the contracts with that model.
contract Stake_Invariant is Stake {
    /// @notice The operators have the keys 1 to N.
    uint256 constant N = 3;
    address constant CHAIN = address(0xc4a1);

    /// @custom:field due    When the bond may leave.
    /// @custom:field left   The number of entries after it left.
    /// @custom:field unpaid Points since the last distribution.
    struct Model {
        address signer;
        R.Status status;
        uint256 bond;
        uint256 due;
        uint256 left;
        uint256 unpaid;
        uint256 owed;
    }

    Model[N + 1] models;
    Standings.Standing standing;
    bytes32 history;
    uint64 recorded;
    uint256 slashed;
    uint256 pot;
    uint256 paidAt;

    function setUp() public override {
        super.setUp();
        paidAt = _now();
        for (uint256 key = 1; key <= N; key++) {
            models[key].signer = vm.addr(key);
            standing.work.push(Standings.Work(models[key].signer, 0, 0));
            registry.setAllowed(models[key].signer, true);
            join(key - 1, 0);
        }
        bytes4[] memory actions = new bytes4[](10);
        actions[0] = this.join.selector;
        actions[1] = this.update.selector;
        actions[2] = this.leave.selector;
        actions[3] = this.confirmExit.selector;
        actions[4] = this.withdraw.selector;
        actions[5] = this.slash.selector;
        actions[6] = this.frame.selector;
        actions[7] = this.work.selector;
        actions[8] = this.distribute.selector;
        actions[9] = this.claim.selector;
        targetContract(address(this));
        targetSelector(FuzzSelector(address(this), actions));
    }

    function _pick(uint256 _who) internal view returns (uint256 key_, Model storage m_) {
        key_ = _who % N + 1;
        m_ = models[key_];
    }

    function _bonded(Model storage _m) internal view returns (bool) {
        return _m.status == R.Status.Active || _m.status == R.Status.Leaving;
    }

    /// @notice Calls the registry, and records the entries that this adds.
    function _try(address _from, uint256 _value, bytes memory _call, bool _expected) internal returns (bool ok_) {
        _send(_from, _value, "");
        (ok_,) = address(registry).call{ value: _value }(_call);
        assertEq(ok_, _expected, "the call's outcome");
        R.Entry[] memory added = registry.entries(recorded, 2);
        history = _chain(history, added);
        recorded += uint64(added.length);
    }

    function _chain(bytes32 _hash, R.Entry[] memory _entries) internal pure returns (bytes32) {
        for (uint256 i; i < _entries.length; i++) {
            _hash = keccak256(abi.encode(_hash, _entries[i]));
        }
        return _hash;
    }

    function join(uint256 _who, uint64 _more) public {
        (uint256 key, Model storage m) = _pick(_who);
        bytes memory consent = _sign(key, registry.consentDigest(_holder(key)));
        bytes memory call = abi.encodeCall(registry.join, (m.signer, SET, "name", NODE, consent));
        if (!_try(_holder(key), UNIT + _more, call, !_bonded(m) && m.status != R.Status.Slashed)) return;
        m.status = R.Status.Active;
        m.bond = UNIT + _more;
    }

    function update(uint256 _who, uint64 _more) public {
        (uint256 key, Model storage m) = _pick(_who);
        bytes memory call = abi.encodeCall(registry.update, (m.signer, NODE));
        if (_try(_holder(key), _more, call, m.status == R.Status.Active)) m.bond += _more;
    }

    function leave(uint256 _who, bool _forced) public {
        (uint256 key, Model storage m) = _pick(_who);
        if (_forced) {
            _try(address(this), 0, abi.encodeCall(registry.setAllowed, (m.signer, false)), true);
            registry.setAllowed(m.signer, true);
        } else {
            _try(_holder(key), 0, abi.encodeCall(registry.leave, (m.signer)), m.status == R.Status.Active);
        }
        if (m.status != R.Status.Active) return;
        m.status = R.Status.Leaving;
        m.due = _now() + TIMEOUT;
        m.left = recorded;
    }

    function confirmExit(uint256 _who, uint8 _behind) public {
        (, Model storage m) = _pick(_who);
        standing.entries = recorded - _behind % 3;
        bytes memory call = abi.encodeCall(registry.confirmExit, (m.signer, _certify(FOUNDER, standing), standing));
        if (_try(PROVER, 0, call, m.status == R.Status.Leaving && standing.entries >= m.left)) {
            m.due = Math.min(m.due, _now() + DELAY);
        }
    }

    /// @notice The owner and the operator try first.
    function withdraw(uint256 _who, uint32 _wait) public {
        (uint256 key, Model storage m) = _pick(_who);
        skip(_wait % (2 * TIMEOUT));
        bytes memory call = abi.encodeCall(registry.withdraw, (m.signer, _holder(key)));
        _try(address(this), 0, call, false);
        _try(m.signer, 0, call, false);
        uint256 balance = _holder(key).balance;
        if (!_try(_holder(key), 0, call, m.status == R.Status.Leaving && _now() >= m.due)) return;
        assertEq(_holder(key).balance, balance + m.bond);
        m.status = R.Status.Withdrawn;
        m.bond = 0;
    }

    /// @notice Spares the first operator, as a run without any would test little.
    function slash(uint256 _who, bool _leads) public {
        (uint256 key, Model storage m) = _pick(_who);
        if (key == 1 || !_try(PROVER, 0, _evidence(_leads, 1, _signTwo(key, _leads, SET, 1)), _bonded(m))) return;
        slashed += m.bond;
        m.status = R.Status.Slashed;
        m.bond = 0;
    }

    /// @notice Shows what an honest operator signs: one subblock, and others at other heights, in other sets or roles.
    function frame(uint256 _who, bool _leads) public {
        (uint256 key,) = _pick(_who);
        bytes memory honest = _signTwo(key, _leads, SET, 1)[0];
        bytes[2] memory elsewhere = _signTwo(key, _leads, keccak256("other"), 1);
        bytes[5] memory others =
            [honest, _malleate(honest), elsewhere[1], _signTwo(key, _leads, SET, 2)[1], _signTwo(key, !_leads, SET, 1)[1]];
        for (uint256 i; i < 10; i++) {
            _try(PROVER, 0, _evidence(_leads, i % 2, [honest, others[i / 2]]), false);
        }
        _try(PROVER, 0, _evidence(_leads, 1, elsewhere), false);
    }

    /// @notice An operator earns points, perhaps after the set has forgotten it, and fees come in.
    function work(uint256 _who, uint32 _points, uint64 _fees, uint32 _time) public {
        (uint256 key, Model storage m) = _pick(_who);
        Standings.Work storage w = standing.work[key - 1];
        if (_time % 4 == 0) {
            w.since++;
            w.points = 0;
            m.unpaid = 0;
        }
        w.points += _points;
        m.unpaid += _points;
        skip(_time % (3 * PERIOD));
        vm.deal(address(this), _fees);
        Address.sendValue(payable(distributor.createShare(CHAIN, 2500)), _fees);
        pot += _fees / 4;
        models[0].owed += _fees - _fees / 4;
    }

    function distribute() public {
        uint256 total;
        for (uint256 key = 1; key <= N; key++) {
            if (models[key].status == R.Status.Slashed) models[key].unpaid = 0;
            total += models[key].unpaid;
        }
        Certificates.Certificate memory c = _certify(FOUNDER, standing);
        (bool ok,) = address(distributor).call(abi.encodeCall(FeeDistributor.distribute, (c, standing)));
        assertEq(ok, total != 0 && pot != 0 && _now() >= paidAt + PERIOD, "the distribution's outcome");
        if (!ok) return;
        paidAt = _now();
        uint256 amount = pot;
        for (uint256 key = 1; key <= N; key++) {
            uint256 part = amount * models[key].unpaid / total;
            models[key].owed += part;
            models[key].unpaid = 0;
            pot -= part;
        }
    }

    /// @notice Model 0 stands for the chain.
    function _payee(uint256 _key) internal pure returns (address payable) {
        return _key == 0 ? payable(CHAIN) : _holder(_key);
    }

    function claim(uint256 _who) public {
        uint256 key = _who % (N + 1);
        uint256 balance = _payee(key).balance;
        if (models[key].owed == 0) vm.expectRevert(_error(FeeDistributor.NothingOwed.selector, _payee(key)));
        distributor.claim(_payee(key));
        assertEq(_payee(key).balance, balance + models[key].owed);
        models[key].owed = 0;
    }

    /// forge-config: default.invariant.runs = 24
    function invariant_matchesTheModel() public view {
        uint256 bonds;
        uint256 active;
        uint256 owed;
        for (uint256 key; key <= N; key++) {
            Model storage m = models[key];
            R.Operator memory o = _operator(m.signer);
            assertEq(abi.encode(o.status, o.bond), abi.encode(m.status, m.bond), "bonds leave only as the model lets them");
            assertEq(distributor.owed(_payee(key)), m.owed, "each point is paid once");
            bonds += m.bond;
            owed += m.owed;
            if (m.status == R.Status.Active) active++;
        }
        assertEq(address(registry).balance, bonds, "the registry has all bonds");
        assertEq(address(0).balance + PROVER.balance, slashed, "slashed bonds are burnt or the prover's");
        assertEq(registry.active(), active, "active");
        assertEq(_chain(0, registry.entries(0, type(uint64).max)), history, "entries never change");
        assertEq(distributor.totalOwed(), owed, "totalOwed");
        assertEq(address(distributor).balance, owed + pot, "the distributor is solvent");
    }
}
