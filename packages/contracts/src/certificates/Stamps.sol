// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Standings } from "../stake/Standings.sol";
import { Certificates } from "./Certificates.sol";
import { CertificateVerifier } from "./CertificateVerifier.sol";

/// @title Stamps
/// @notice Reads the extension of a set that follows a second registry: a tag, the statement's time, and the start of
///         the standing's hash. spec/certificates.md defines it.
library Stamps {
    /// @notice The set did not follow a second registry at this height.
    error NoTime();

    /// @notice The set would take too long to contradict the statement.
    error FutureStatement(uint64 time);

    /// @notice The seconds by which a slot may be ahead of L1's newest block.
    uint256 internal constant MAX_DRIFT = 5 minutes;

    bytes8 internal constant TAG = bytes8(keccak256("op-shared-sequencer/stamp/1"));

    /// @notice The extension of a statement with this time and hash of its standing.
    function make(uint40 _time, bytes32 _standing) internal pure returns (bytes32) {
        return bytes32(abi.encodePacked(TAG, _time, bytes19(_standing)));
    }

    /// @notice The highest slot that the set had sealed. Reverts if the statement does not say.
    function time(Certificates.Statement calldata _s) internal pure returns (uint40) {
        if (bytes8(_s.extension) != TAG) revert NoTime();
        return uint40(bytes5(_s.extension << 64));
    }

    /// @notice As `time`, and reverts if that has not come.
    function pastTime(Certificates.Statement calldata _s) internal view returns (uint40 time_) {
        time_ = time(_s);
        if (time_ > block.timestamp + MAX_DRIFT) revert FutureStatement(time_);
    }

    /// @notice As `Standings.check`, and returns the statement's time.
    function check(
        Standings.Standing calldata _standing,
        Certificates.Certificate calldata _certificate,
        CertificateVerifier _verifier,
        address _registry
    )
        internal
        view
        returns (uint40 time_)
    {
        _verifier.verify(_certificate);
        Certificates.Statement calldata s = _certificate.statement;
        if (s.signers != _verifier.signers()) revert Standings.StaleCertificate();
        time_ = pastTime(s);
        if (s.extension != make(time_, Standings.hash(_standing, _registry))) revert Standings.UnknownStanding();
    }
}
