// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

/// @title IWrapperFactory
/// @notice Deploys the one wrapper of each ERC-20. A wrapper's address is the same on all chains, and depends only on the
///         token and its home chain. Anybody can deploy it, and whoever is first gains nothing.
interface IWrapperFactory {
    /// @notice All that a wrapper is made from. Its home chain decides the last three, when it deploys its own wrapper.
    struct Order {
        uint256 homeChainId;
        address token;
        string name;
        string symbol;
        uint8 decimals;
    }

    /// @notice The home chain has no contract at this address that answers balanceOf.
    error NotAToken(address token);

    /// @notice Somebody other than the factory of the token's home chain has sent an order.
    error Unauthorized();

    /// @notice This chain has got a wrapper.
    event WrapperDeployed(uint256 indexed homeChainId, address indexed token, address wrapper);

    /// @notice The address of a token's wrapper, whether or not it is deployed.
    function wrapperOf(uint256 _homeChainId, address _token) external view returns (address);

    /// @notice Deploys that wrapper on this chain, unless it is there. Away from the home chain this makes a synchronous
    ///         call, which deploys it there too, unless a message of sendOrder has arrived.
    function deploy(uint256 _homeChainId, address _token) external returns (address wrapper_);

    /// @notice Deploys the wrapper of a token of this chain, and tells another chain of it by a message of the standard
    ///         messenger. Once that is relayed, deploy needs no shared sequencer there.
    function sendOrder(address _token, uint256 _chainId) external returns (bytes32 message_);

    /// @notice Deploys the wrapper of a token of this chain, unless it is there, and says how other chains make the same.
    function deployAtHome(address _token) external returns (Order memory);

    /// @notice Executes the message of sendOrder. Only the messenger can call it.
    function relayOrder(Order calldata _order) external;

    /// @notice What the wrapper that is being deployed is made from. Only its constructor needs this.
    function order() external view returns (Order memory);
}
