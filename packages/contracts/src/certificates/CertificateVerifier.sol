// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Certificates } from "./Certificates.sol";

/// @title CertificateVerifier
/// @notice Follows the operators of one shared sequencer set, and checks their certificates. It has no owner: anybody may
///         submit hand-overs. It believes the signers of an epoch until somebody submits theirs. A certificate says
///         "agreed", not "safe": L1 can still replace the blocks.
contract CertificateVerifier {
    /// @notice The signers had handed over before this height.
    error RetiredSigners(uint64 last);

    /// @notice The certificate does not end the newest epoch.
    error NoHandOver();

    /// @notice Others sign from the height after this one.
    event HandedOver(uint64 indexed epoch, bytes32 signers, uint64 height);

    /// @notice Hash of the set's genesis.
    bytes32 public immutable SET_ID;

    /// @notice The newest epoch that is known here.
    uint64 public epoch;

    /// @notice Hash of its signers.
    bytes32 public signers;

    /// @notice The height at which earlier signers handed over, by their hash.
    mapping(bytes32 => uint64) public retiredAt;

    /// @param _setID   Hash of the set's genesis.
    /// @param _epoch   The first trusted epoch.
    /// @param _signers Hash of its signers.
    constructor(bytes32 _setID, uint64 _epoch, bytes32 _signers) {
        SET_ID = _setID;
        epoch = _epoch;
        signers = _signers;
    }

    /// @notice Begins the next epoch, given the last certificate of the newest one.
    function handOver(Certificates.Certificate calldata _certificate) external {
        verify(_certificate);
        Certificates.Statement calldata s = _certificate.statement;
        if (s.signers != signers || s.next == s.signers) revert NoHandOver();
        retiredAt[s.signers] = s.height;
        signers = s.next;
        emit HandedOver(++epoch, s.next, s.height);
    }

    /// @notice Reverts unless a quorum of the height's operators has signed the statement.
    function verify(Certificates.Certificate calldata _certificate) public view {
        bytes32 named = _certificate.statement.signers;
        if (named != signers) {
            uint64 last = retiredAt[named];
            if (last == 0) revert Certificates.UntrustedSigners();
            if (_certificate.statement.height > last) revert RetiredSigners(last);
        }
        Certificates.check(_certificate, SET_ID, named);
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
}
