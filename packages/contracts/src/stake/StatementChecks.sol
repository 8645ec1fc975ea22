// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { ECDSA } from "@openzeppelin/contracts-v5/utils/cryptography/ECDSA.sol";
import { Certificates } from "../certificates/Certificates.sol";
import { CertificateVerifier } from "../certificates/CertificateVerifier.sol";
import { Stamps } from "../certificates/Stamps.sol";
import { OperatorRegistry as V1 } from "./OperatorRegistry.sol";
import { Standings } from "./Standings.sol";

/// @title StatementChecks
/// @notice Checks statements for an `OperatorRegistryV2`, which has no room for this code. Its functions have the names of
///         the registry's, which passes their calls on. It changes nothing.
contract StatementChecks {
    /// @notice One history can have both statements.
    error NoContradiction();

    address public immutable REGISTRY;
    CertificateVerifier public immutable VERIFIER;
    bytes32 public immutable SET_ID;

    constructor(address _registry, CertificateVerifier _verifier) {
        REGISTRY = _registry;
        VERIFIER = _verifier;
        SET_ID = _verifier.SET_ID();
    }

    /// @notice Reverts unless the newest signers have certified the standing for the registry.
    function confirmExit(
        address,
        Certificates.Certificate calldata _certificate,
        Standings.Standing calldata _standing
    )
        external
        view
    {
        Stamps.check(_standing, _certificate, VERIFIER, REGISTRY);
    }

    /// @notice Returns the key that has signed two statements for one height.
    /// @param _subblocks The statements' subblock hashes.
    /// @param _roots     The statements' roots.
    function slashStatements(
        uint64 _height,
        bytes32[2] calldata _subblocks,
        bytes32[2] calldata _roots,
        bytes[2] calldata _signatures
    )
        external
        view
        returns (address)
    {
        if (_subblocks[0] == _subblocks[1] && _roots[0] == _roots[1]) revert V1.SameStatement();
        bytes32 first = Certificates.digest(SET_ID, _height, _subblocks[0], _roots[0]);
        return _signer(first, Certificates.digest(SET_ID, _height, _subblocks[1], _roots[1]), _signatures);
    }

    /// @notice Returns the key that has signed both, if the higher statement has an earlier time, or is of signers that
    ///         the lower one has handed over.
    function slashHistory(
        Certificates.Statement calldata _lower,
        Certificates.Statement calldata _higher,
        bytes[2] calldata _signatures
    )
        external
        view
        returns (address)
    {
        if (_lower.height >= _higher.height) revert NoContradiction();
        bool retired = _lower.next != _lower.signers && _higher.signers == _lower.signers;
        if (!retired && Stamps.time(_higher) >= Stamps.time(_lower)) revert NoContradiction();
        return _signer(Certificates.digest(SET_ID, _lower), Certificates.digest(SET_ID, _higher), _signatures);
    }

    function _signer(bytes32 _first, bytes32 _second, bytes[2] calldata _signatures) private pure returns (address signer_) {
        signer_ = ECDSA.recover(_first, _signatures[0]);
        address other = ECDSA.recover(_second, _signatures[1]);
        if (signer_ != other) revert V1.TwoSigners(signer_, other);
    }
}
