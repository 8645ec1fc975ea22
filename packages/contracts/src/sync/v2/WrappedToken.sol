// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Contracts
import { ERC20, ERC20Bridgeable } from "@openzeppelin/contracts/token/ERC20/extensions/draft-ERC20Bridgeable.sol";
import { ReentrancyGuard } from "@openzeppelin/contracts/utils/ReentrancyGuard.sol";

// Libraries
import { SafeERC20 } from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import { Address } from "@openzeppelin/contracts/utils/Address.sol";
import { Create2 } from "@openzeppelin/contracts/utils/Create2.sol";
import { Math } from "@openzeppelin/contracts/utils/math/Math.sol";
import { Sync } from "./Sync.sol";
import { Tokens } from "./Tokens.sol";

// Interfaces
import { IERC20, IERC20Metadata } from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";

/// @dev The deterministic deployment proxy, which OP Stack chains have from genesis, and forge and anvil too.
address constant CREATE2_DEPLOYER = 0x4e59b44847b379578588920cA78FbF26c0B4956C;

/// @notice Deploys a wrapper on this chain, unless somebody already has. For tests and scripts of forge.
/// @dev    The arguments are those of the constructor.
function deployWrappedToken(
    uint256 _homeChainId,
    address _underlying,
    string memory _name,
    string memory _symbol,
    uint8 _decimals
)
    returns (WrappedToken)
{
    bytes memory arguments = abi.encode(_homeChainId, _underlying, _name, _symbol, _decimals);
    bytes memory initCode = bytes.concat(type(WrappedToken).creationCode, arguments);
    address wrapper = Create2.computeAddress(0, keccak256(initCode), CREATE2_DEPLOYER);
    if (wrapper.code.length > 0) return WrappedToken(wrapper);

    require(CREATE2_DEPLOYER.code.length > 0, "WrappedToken: this chain lacks the deterministic deployment proxy");
    (bool ok,) = CREATE2_DEPLOYER.call(bytes.concat(bytes32(0), initCode)); // it drops the constructor's error
    require(ok, "WrappedToken: not deployed: check the token's address and decimals on its home chain");
    return WrappedToken(wrapper);
}

/// @title WrappedToken
/// @notice An ERC-7802 token that TokenBridge moves, backed one to one by an ordinary ERC-20 that it locks on that token's
///         home chain. It has no owner. Every chain of the dependency set can mint it, and so take what is locked.
/// @dev    It needs OpenZeppelin Contracts 5.4.
contract WrappedToken is ERC20Bridgeable, ReentrancyGuard {
    using SafeERC20 for IERC20;

    /// @notice The only chain that wraps and unwraps.
    uint256 public immutable homeChainId;

    /// @notice The token that is locked. The address means nothing on other chains.
    IERC20 public immutable underlying;

    uint8 private immutable underlyingDecimals;

    /// @notice What the wrapper owes: its supply on all chains, with what is on the way. Zero away from the home chain.
    uint256 public locked;

    /// @notice The owner has locked underlying tokens, and the recipient has got as many wrapped ones.
    event Wrapped(address indexed from, address indexed to, uint256 amount);

    /// @notice The owner has given up wrapped tokens, and the recipient has got underlying ones.
    event Unwrapped(address indexed from, address indexed to, uint256 burnt, uint256 received);

    /// @notice Deploy the wrapper through this contract.
    error NotDeployedBy(address deployer);

    /// @notice The underlying token has these decimals, and the wrapper must have the same.
    error WrongDecimals(uint256 expected);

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

    modifier onlyAtHome() {
        if (block.chainid != homeChainId) revert NotOnHomeChain(homeChainId);
        _;
    }

    /// @notice The address follows from the code, the arguments and the salt alone, so it does not matter who deploys first.
    /// @dev    The bridge trusts whatever has this address on another chain. With CREATE, or a factory that ignores the code,
    ///         the deployer could put a token there that it mints at will, and unwrap that here.
    constructor(
        uint256 _homeChainId,
        address _underlying,
        string memory _name,
        string memory _symbol,
        uint8 _decimals
    )
        ERC20(_name, _symbol)
    {
        if (msg.sender != CREATE2_DEPLOYER) revert NotDeployedBy(CREATE2_DEPLOYER);
        // Other chains cannot check. But a wrapper that its home chain refuses never has a supply.
        if (block.chainid == _homeChainId) _checkUnderlying(_underlying, _decimals);
        homeChainId = _homeChainId;
        underlying = IERC20(_underlying);
        underlyingDecimals = _decimals;
    }

    /// @notice Those of the underlying token.
    function decimals() public view override returns (uint8) {
        return underlyingDecimals;
    }

    /// @notice Locks the caller's underlying tokens, for which it needs an allowance, and mints exactly as many.
    function wrap(address _to, uint256 _amount) external onlyAtHome nonReentrant {
        _checkRecipient(_to);
        uint256 held = underlying.balanceOf(address(this));
        if (held < locked) revert Shortfall(held, locked);

        uint256 had = underlying.balanceOf(msg.sender);
        underlying.safeTransferFrom(msg.sender, address(this), _amount);
        uint256 sent = Math.saturatingSub(had, underlying.balanceOf(msg.sender));
        uint256 received = Math.saturatingSub(underlying.balanceOf(address(this)), held);
        if (sent != _amount || received != _amount) revert InexactTransfer(sent, received);

        locked += _amount;
        _mint(_to, _amount);
        emit Wrapped(msg.sender, _to, _amount);
    }

    /// @notice Transfers underlying tokens, and burns as many of the caller's wrapped ones, or more if others would lose.
    /// @param _amount  The underlying tokens to transfer.
    /// @param _maxLoss By how much the tokens burnt may exceed those that arrive. Pass zero, unless the underlying token has
    ///                 begun to take a fee, or the wrapper holds less than it owes. All holders share that loss in proportion.
    function unwrap(address _to, uint256 _amount, uint256 _maxLoss) external onlyAtHome nonReentrant {
        _checkRecipient(_to);
        uint256 owed = locked;
        uint256 held = underlying.balanceOf(address(this));
        uint256 had = underlying.balanceOf(_to);
        _release(_amount);

        underlying.safeTransfer(_to, _amount);
        uint256 sent = Math.saturatingSub(held, underlying.balanceOf(address(this)));
        uint256 received = Math.saturatingSub(underlying.balanceOf(_to), had);

        // The caller pays for all that has left, at the rate that backs the tokens of those who stay.
        uint256 cost = held < owed ? Math.mulDiv(sent, owed, held, Math.Rounding.Ceil) : sent;
        uint256 burnt = Math.max(cost, _amount);
        uint256 loss = Math.saturatingSub(burnt, received);
        if (loss > _maxLoss) revert LossTooHigh(loss, _maxLoss);
        if (burnt > _amount) _release(burnt - _amount);
        emit Unwrapped(msg.sender, _to, burnt, received);
    }

    function _checkTokenBridge(address _caller) internal pure override {
        if (_caller != address(Tokens.BRIDGE)) revert NotTheBridge(_caller);
    }

    function _release(uint256 _amount) private {
        _burn(msg.sender, _amount);
        locked -= _amount;
    }

    /// @dev Nobody could spend what these two get.
    function _checkRecipient(address _to) private view {
        if (_to == address(0) || _to == address(this)) revert ERC20InvalidReceiver(_to);
    }

    function _checkUnderlying(address _underlying, uint8 _decimals) private view {
        if (_underlying.code.length == 0) revert Address.AddressEmptyCode(_underlying);
        // Through a proxy, deposits would go to this address on another chain, and never come back. Only a router makes proxies.
        if (address(Sync.ROUTER).code.length > 0) Sync.requireLocal(_underlying);

        // ERC-20 does not require the function.
        (bool ok, bytes memory answer) = _underlying.staticcall(abi.encodeCall(IERC20Metadata.decimals, ()));
        if (!ok || answer.length != 32) return;
        uint256 expected = abi.decode(answer, (uint256));
        if (expected != _decimals) revert WrongDecimals(expected);
    }
}
