// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

/// @title ITokenBridge
/// @notice Moves ERC-7802 tokens between the chains of a dependency set. A token must be at the same address on both
///         chains, and let the bridge call crosschainMint and crosschainBurn. No allowance is needed.
interface ITokenBridge {
    /// @notice The recipient is the zero address.
    error ZeroAddress();

    /// @notice On one of the chains the token is missing, or does not declare ERC-7802 by ERC-165.
    error InvalidERC7802();

    /// @notice Somebody other than the bridge of another chain has asked for a mint.
    error Unauthorized();

    /// @notice Tokens were burnt here, for another chain.
    event SendERC20(address indexed token, address indexed from, address indexed to, uint256 amount, uint256 destination);

    /// @notice Tokens that another chain has burnt were minted here.
    event RelayERC20(address indexed token, address indexed from, address indexed to, uint256 amount, uint256 source);

    /// @notice Moves the caller's tokens by a synchronous call: the recipient has them when this returns.
    function transferERC20(address _token, address _to, uint256 _amount, uint256 _chainId) external;

    /// @notice Moves the caller's tokens by a message of the standard messenger, which anybody can relay.
    ///         They are lost if the destination is outside the dependency set, or lacks the bridge when it is relayed.
    ///         They are also lost if nobody relays the message before it expires: there is no refund.
    function sendERC20(address _token, address _to, uint256 _amount, uint256 _chainId) external returns (bytes32 message_);

    /// @notice Mints what the bridge of another chain has burnt. Only that bridge can call it.
    function relayERC20(address _token, address _from, address _to, uint256 _amount) external;
}
