// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

/// @notice What an operator key has to lose.
/// @custom:field bond    The number of its last bond, which the keys that replace one another share; or zero.
/// @custom:field power   What that bond gives now. A key can return with a smaller one than it has signed with.
/// @custom:field until   Evidence against the key is sure to find the bond until then; or zero.
/// @custom:field slashed Whether the bond is lost already.
struct Liability {
    uint256 bond;
    uint256 power;
    uint256 until;
    bool slashed;
}
