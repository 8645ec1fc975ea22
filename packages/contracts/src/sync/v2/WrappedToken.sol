// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import { IERC20, IERC20Metadata } from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";
import { WRAPPER_FACTORY, WRAPPER_FACTORY_CODE } from "./WrapperFactoryCode.sol";

/// @dev The deterministic deployment proxy, which OP Stack chains have from genesis, and forge and anvil too.
address constant CREATE2_DEPLOYER = 0x4e59b44847b379578588920cA78FbF26c0B4956C;

/// @notice Deploys a token's wrapper on this chain, unless somebody already has. For tests and scripts of forge: it brings the
///         factory's code along, for a chain that lacks it. Contracts call WRAPPER_FACTORY instead.
function deployWrappedToken(uint256 _homeChainId, address _token) returns (WrappedToken) {
    if (address(WRAPPER_FACTORY).code.length == 0) {
        (bool ok,) = CREATE2_DEPLOYER.call(bytes.concat(bytes32(0), WRAPPER_FACTORY_CODE));
        require(ok && address(WRAPPER_FACTORY).code.length > 0, "WrappedToken: this chain lacks the deterministic deployment proxy");
    }
    return WrappedToken(WRAPPER_FACTORY.deploy(_homeChainId, _token));
}

/// @notice Always reverts. Its callers expect a wrapper of v0.1.6, and would silently get another token.
function deployWrappedToken(uint256, address, string memory, string memory, uint8) pure returns (WrappedToken) {
    revert("deployWrappedToken takes only homeChainId and token, and gives another wrapper than before (changelog of v0.2.0, step 6 for apps)");
}

/// @title WrappedToken
/// @notice An ERC-7802 token that TokenBridge moves, backed one to one by an ordinary ERC-20 that it locks on that token's
///         home chain. It has no owner. Every chain of the dependency set can mint it, and so take what is locked.
/// @dev    Wrappers of v0.1.6 and earlier have this interface too, but for the permit.
interface WrappedToken is IERC20Metadata {
    /// @notice The owner has locked underlying tokens, and the recipient has got as many wrapped ones.
    event Wrapped(address indexed from, address indexed to, uint256 amount);

    /// @notice The owner has given up wrapped tokens, and the recipient has got underlying ones.
    event Unwrapped(address indexed from, address indexed to, uint256 burnt, uint256 received);

    /// @notice Wrap and unwrap on this chain.
    error NotOnHomeChain(uint256 homeChainId);

    /// @notice Only TokenBridge mints and burns.
    error NotTheBridge(address caller);

    /// @notice The underlying token has moved another amount than asked, as one does that takes a fee or rounds to shares.
    error InexactTransfer(uint256 sent, uint256 received);

    /// @notice The wrapper holds less than it owes, so a deposit would pay for the loss of others.
    error Shortfall(uint256 held, uint256 locked);

    /// @notice Unwrapping would lose more than the caller accepts.
    error LossTooHigh(uint256 loss, uint256 maxLoss);

    /// @notice The only chain that wraps and unwraps.
    function homeChainId() external view returns (uint256);

    /// @notice The token that is locked. The address means nothing on other chains.
    function underlying() external view returns (IERC20);

    /// @notice What the wrapper owes: its supply on all chains, with what is on the way. Zero away from the home chain.
    function locked() external view returns (uint256);

    /// @notice Locks the caller's underlying tokens, for which it needs an allowance, and mints exactly as many.
    function wrap(address _to, uint256 _amount) external;

    /// @notice Transfers underlying tokens, and burns as many of the caller's wrapped ones, or more if others would lose.
    /// @param _amount  The underlying tokens to transfer.
    /// @param _maxLoss By how much the tokens burnt may exceed those that arrive. Pass zero, unless the underlying token has
    ///                 begun to take a fee, or the wrapper holds less than it owes. All holders share that loss in proportion.
    function unwrap(address _to, uint256 _amount, uint256 _maxLoss) external;

    /// @notice ERC-2612. A signature is valid on one chain. Its domain has the wrapper's name, and the version "1".
    function permit(address _owner, address _spender, uint256 _value, uint256 _deadline, uint8 _v, bytes32 _r, bytes32 _s) external;

    /// @notice ERC-2612.
    function nonces(address _owner) external view returns (uint256);

    /// @notice ERC-2612.
    function DOMAIN_SEPARATOR() external view returns (bytes32);

    /// @notice ERC-7802. Only TokenBridge calls it.
    function crosschainMint(address _to, uint256 _amount) external;

    /// @notice ERC-7802. Only TokenBridge calls it.
    function crosschainBurn(address _from, uint256 _amount) external;

    /// @notice ERC-165.
    function supportsInterface(bytes4 _id) external view returns (bool);
}
