// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { ERC20 } from "@solady-v0.0.245/tokens/ERC20.sol";
import { IERC165, IERC7802 } from "interfaces/L2/IERC7802.sol";
import { Tokens } from "./sync/v2/Tokens.sol";

/// @title InteropTestTokenV2
/// @notice An ERC-7802 token for devnets and tests that TokenBridge moves, and that anyone can mint.
///         It has no constructor and no initial state, so its runtime code can be put into a genesis as it is.
contract InteropTestTokenV2 is ERC20, IERC7802 {
    /// @notice The caller is not the bridge.
    error Unauthorized();

    modifier onlyBridge() {
        if (msg.sender != address(Tokens.BRIDGE)) revert Unauthorized();
        _;
    }

    function name() public pure override returns (string memory) {
        return "Interop Test Token 2";
    }

    function symbol() public pure override returns (string memory) {
        return "ITT2";
    }

    function supportsInterface(bytes4 _id) external pure returns (bool) {
        return _id == type(IERC7802).interfaceId || _id == type(IERC165).interfaceId;
    }

    /// @notice Creates tokens out of nothing, for whoever asks. Never use this contract where value is at stake.
    function mint(address _to, uint256 _amount) external {
        _mint(_to, _amount);
    }

    function crosschainMint(address _to, uint256 _amount) external onlyBridge {
        _mint(_to, _amount);
        emit CrosschainMint(_to, _amount, msg.sender);
    }

    function crosschainBurn(address _from, uint256 _amount) external onlyBridge {
        _burn(_from, _amount);
        emit CrosschainBurn(_from, _amount, msg.sender);
    }
}
