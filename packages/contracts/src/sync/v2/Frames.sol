// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Interfaces
import { ISyncRouterV2 } from "./ISyncRouterV2.sol";

/// @title Frames
/// @notice Begins and ends call frames.
library Frames {
    /// @notice Calls this contract with three times a budget, whatever the transaction's gas limit is. Throws unless the
    ///         call succeeds with less than the budget: so no catch has hidden a miss, or a call that ran out of gas.
    function within(uint32 _budget, bytes memory _input) internal returns (bytes memory result_) {
        unchecked {
            uint256 given = 3 * uint256(_budget);
            uint256 before = gasleft();
            if (before < given * 64 / 63 + 1000) revert ISyncRouterV2.GasLimitTooLow();
            bool ok;
            assembly ("memory-safe") {
                ok := call(given, address(), 0, add(_input, 32), mload(_input), 0, 0)
                result_ := mload(0x40)
                mstore(result_, returndatasize())
                returndatacopy(add(result_, 32), 0, returndatasize())
                mstore(0x40, add(result_, and(add(returndatasize(), 63), not(31))))
            }
            if (before - gasleft() >= _budget) revert ISyncRouterV2.TooLittleGas();
            if (!ok) end(false, result_);
        }
    }

    /// @notice Returns or reverts with data as it is.
    function end(bool _ok, bytes memory _data) internal pure {
        assembly ("memory-safe") {
            if _ok { return(add(_data, 32), mload(_data)) }
            revert(add(_data, 32), mload(_data))
        }
    }
}
