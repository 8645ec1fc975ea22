// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { ECDSA } from "@openzeppelin/contracts-v5/utils/cryptography/ECDSA.sol";
import { Math } from "@openzeppelin/contracts-v5/utils/math/Math.sol";
import { Certificates } from "./Certificates.sol";
import { CertificateVerifier as V1 } from "./CertificateVerifier.sol";
import { Liability } from "./Liability.sol";
import { Stamps } from "./Stamps.sol";

/// @notice What the verifier needs of an `OperatorRegistryV2`.
interface IBonds {
    function SET_ID() external view returns (bytes32);
    function liability(address _signer) external view returns (Liability memory);
}

/// @title CertificateVerifierV2
/// @notice Accepts only certificates that bonds back: one that is outside the set's history costs a third of its signers'
///         power their bonds, as long as the set makes slots. It has no owner, and the calls and errors of
///         `CertificateVerifier`. A certificate still says "agreed", not "safe": L1 can replace the blocks.
contract CertificateVerifierV2 {
    /// @notice The heights that one epoch's signers may certify.
    struct Term {
        uint64 first;
        uint64 last;
    }

    /// @notice The power of a certificate's members: all, the slashed ones, those of them that have signed, and the signers
    ///         with a bond. `bonds` has the number of each one that has counted.
    struct Tally {
        uint256 total;
        uint256 slashed;
        uint256 paid;
        uint256 backed;
        uint256[] bonds;
    }

    /// @notice The signers' term begins after this height.
    error EarlySigners(uint64 first);

    /// @notice Nodes may have pruned what contradicts the statement.
    error ExpiredStatement(uint64 time);

    /// @notice The signers that have a bond to lose are no quorum.
    error Unbacked(uint256 power, uint256 total);

    /// @notice A term begins at height 1 or later.
    error InvalidHeight();

    /// @notice The seconds for which a certificate is accepted. An application that needs a fact later stores it.
    uint256 public constant WINDOW = 1 hours;

    /// @notice The seconds for which evidence against an accepted certificate is kept, and finds the bonds.
    uint256 public constant EVIDENCE_TIME = 1 days;

    IBonds public immutable REGISTRY;

    /// @notice Hash of the set's genesis.
    bytes32 public immutable SET_ID;

    /// @notice The newest epoch that is known here.
    uint64 public epoch;

    /// @notice Hash of its signers.
    bytes32 public signers;

    /// @notice By the hash of the signers.
    mapping(bytes32 => Term) public terms;

    /// @param _epoch   The first trusted epoch.
    /// @param _signers Hash of its signers.
    /// @param _height  One that they have certified with a time. Lower ones are refused.
    constructor(IBonds _registry, uint64 _epoch, bytes32 _signers, uint64 _height) {
        if (_height == 0) revert InvalidHeight();
        REGISTRY = _registry;
        SET_ID = _registry.SET_ID();
        epoch = _epoch;
        signers = _signers;
        terms[_signers] = Term(_height, type(uint64).max);
    }

    /// @notice Begins the next epoch, given the last certificate of the newest one. It may have any age: nodes keep all
    ///         hand-overs.
    function handOver(Certificates.Certificate calldata _certificate) external {
        _check(_certificate, true);
        Certificates.Statement calldata s = _certificate.statement;
        if (s.signers != signers || terms[s.next].first != 0) revert V1.NoHandOver();
        terms[s.signers].last = s.height;
        terms[s.next] = Term(s.height + 1, type(uint64).max);
        signers = s.next;
        emit V1.HandedOver(++epoch, s.next, s.height);
    }

    /// @notice Reverts unless the statement is recent, and a quorum of the height's operators has signed it and has bonds.
    function verify(Certificates.Certificate calldata _certificate) public view {
        uint64 time = _check(_certificate, false);
        if (time + WINDOW < block.timestamp) revert ExpiredStatement(time);
    }

    /// @notice Reverts unless the certificate is valid and has the block, which may be open.
    function verifyBlock(
        Certificates.Certificate calldata _certificate,
        Certificates.Block calldata _block,
        bytes32[] calldata _path
    )
        external
        view
    {
        verify(_certificate);
        Certificates.checkBlock(_certificate.statement, _block, _path);
    }

    /// @notice Returns the receipt of the transaction that the proof names, and reverts if it is not certified. The caller
    ///         compares the proof's chain, and its hash of the transaction or bundle, with what it expects.
    function verifyReceipt(
        Certificates.Certificate calldata _certificate,
        Certificates.ReceiptProof calldata _proof
    )
        external
        view
        returns (bool success_, Certificates.Log[] memory logs_)
    {
        verify(_certificate);
        return Certificates.receipt(_certificate.statement, _proof);
    }

    function _check(Certificates.Certificate calldata _c, bool _handOver) private view returns (uint64 time_) {
        Certificates.Statement calldata s = _c.statement;
        Term memory term = terms[s.signers];
        if (term.first == 0) revert Certificates.UntrustedSigners();
        if (s.height < term.first) revert EarlySigners(term.first);
        if (s.height > term.last) revert V1.RetiredSigners(term.last);
        time_ = Stamps.pastTime(s);
        Certificates.check(_c, SET_ID, s.signers);
        _checkBonds(_c, _handOver);
    }

    /// @notice An operator that is slashed often signs the hand-over that removes it. There it counts, as it has paid
    ///         already. A third that is slashed could forge for free.
    function _checkBonds(Certificates.Certificate calldata _c, bool _handOver) private view {
        bytes32 digest = Certificates.digest(SET_ID, _c.statement);
        bytes calldata rest = _c.signatures;
        address signer = _first(digest, rest);
        Tally memory t;
        t.bonds = new uint256[](_c.members.length);
        for (uint256 i; i < _c.members.length; i++) {
            bool signed = rest.length != 0 && address(bytes20(_c.members[i])) == signer;
            _count(t, i, _c.members[i], signed);
            if (!signed) continue;
            rest = rest[65:];
            if (rest.length != 0) signer = _first(digest, rest);
        }
        if (_handOver && 3 * t.slashed < t.total) t.backed += t.paid;
        if (3 * t.backed <= 2 * t.total) revert Unbacked(t.backed, t.total);
    }

    /// @notice A bond counts once, however many of its keys are members.
    function _count(Tally memory _t, uint256 _index, bytes32 _member, bool _signed) private view {
        uint256 power = uint96(uint256(_member));
        Liability memory l = REGISTRY.liability(address(bytes20(_member)));
        _t.total += power;
        if (l.slashed) _t.slashed += power;
        if (!_signed) return;
        if (l.slashed) _t.paid += power;
        if (l.until < block.timestamp + EVIDENCE_TIME) return;
        for (uint256 i; i < _index; i++) {
            if (_t.bonds[i] == l.bond) return;
        }
        _t.bonds[_index] = l.bond;
        _t.backed += Math.min(power, l.power);
    }

    function _first(bytes32 _digest, bytes calldata _signatures) private pure returns (address) {
        return ECDSA.recover(_digest, _signatures[:65]);
    }
}
