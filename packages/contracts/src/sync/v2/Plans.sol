// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Interfaces
import { ISyncRouterV2 } from "./ISyncRouterV2.sol";

/// @title Plans
/// @notice Reads a plan's header: ID 32, time 8, gas 4, number of places 1, and the places. spec/sync-calls.md has the rest.
/// @dev    All functions but split take a header that split has returned, and so check no length.
library Plans {
    uint256 internal constant MAX_PLACES = 4;
    uint256 private constant PLACES = 45;
    uint256 private constant PLACE_SIZE = 20;

    function split(bytes calldata _plan) internal pure returns (bytes calldata header_, bytes calldata tape_) {
        unchecked {
            uint256 places = count(_plan);
            uint256 size = PLACES + places * PLACE_SIZE;
            if (places > MAX_PLACES || size > _plan.length) revert ISyncRouterV2.InvalidPlan();
            return (_plan[:size], _plan[size:]);
        }
    }

    function id(bytes calldata _header) internal pure returns (bytes32) {
        return bytes32(word(_header, 0));
    }

    function time(bytes calldata _header) internal pure returns (uint256) {
        return word(_header, 32) >> 192;
    }

    function budget(bytes calldata _header) internal pure returns (uint32) {
        return uint32(word(_header, 40) >> 224);
    }

    function count(bytes calldata _header) internal pure returns (uint256) {
        return word(_header, 44) >> 248;
    }

    /// @notice A chain, its block, and the index of its Joined log. The index must be below the count.
    function place(
        bytes calldata _header,
        uint256 _index
    )
        internal
        pure
        returns (uint256 chainId_, uint256 number_, uint256 logIndex_)
    {
        unchecked {
            uint256 p = word(_header, PLACES + _index * PLACE_SIZE);
            return (p >> 192, uint64(p >> 128), uint32(p >> 96));
        }
    }

    /// @notice The 32 bytes from an offset, also beyond the end.
    function word(bytes calldata _data, uint256 _at) internal pure returns (uint256 word_) {
        assembly ("memory-safe") {
            word_ := calldataload(add(_data.offset, _at))
        }
    }
}
