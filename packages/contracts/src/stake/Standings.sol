// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Certificates } from "../certificates/Certificates.sol";
import { CertificateVerifier } from "../certificates/CertificateVerifier.sol";

/// @title Standings
/// @notice Reads what a set tells its registry in the extension of each statement. spec/registry.md defines the fields.
library Standings {
    /// @custom:field since  The height from which the points count.
    /// @custom:field points Earned by turns led and votes given. They only grow.
    struct Work {
        address signer;
        uint64 since;
        uint64 points;
    }

    /// @custom:field entries How many of the registry's entries the set has taken.
    /// @custom:field work    Ascending by signer.
    struct Standing {
        uint64 entries;
        Work[] work;
    }

    /// @notice The certificate is of an earlier epoch. Its signers may have no bonds any more.
    error StaleCertificate();

    /// @notice The statement commits to another standing, or to another registry.
    error UnknownStanding();

    bytes32 internal constant DOMAIN = keccak256("op-shared-sequencer/standing/1");

    /// @notice The extension of a statement with this standing.
    function hash(Standing memory _standing, address _registry) internal pure returns (bytes32) {
        return keccak256(abi.encode(DOMAIN, _registry, _standing.entries, keccak256(abi.encode(_standing.work))));
    }

    /// @notice Reverts unless the newest signers that the verifier knows have certified the standing.
    function check(
        Standing calldata _standing,
        Certificates.Certificate calldata _certificate,
        CertificateVerifier _verifier,
        address _registry
    )
        internal
        view
    {
        _verifier.verify(_certificate);
        if (_certificate.statement.signers != _verifier.signers()) revert StaleCertificate();
        if (_certificate.statement.extension != hash(_standing, _registry)) revert UnknownStanding();
    }
}
