// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { ERC20 } from "@openzeppelin/contracts-v5/token/ERC20/ERC20.sol";
import { ERC20Permit } from "@openzeppelin/contracts-v5/token/ERC20/extensions/ERC20Permit.sol";
import { ReentrancyGuard } from "@openzeppelin/contracts-v5/utils/ReentrancyGuard.sol";

// Libraries
import { SafeERC20 } from "@openzeppelin/contracts-v5/token/ERC20/utils/SafeERC20.sol";
import { Math } from "@openzeppelin/contracts-v5/utils/math/Math.sol";
import { Tokens } from "../sync/v2/Tokens.sol";

// Interfaces
import { IERC20 } from "@openzeppelin/contracts-v5/token/ERC20/IERC20.sol";
import { IERC165, IERC7802 } from "interfaces/L2/IERC7802.sol";
import { IWrapperFactory } from "../sync/v2/IWrapperFactory.sol";
import { WrappedToken } from "../sync/v2/WrappedToken.sol";

/// @title Wrapper
/// @notice The code of a WrappedToken, which WrapperFactory deploys.
contract Wrapper is ERC20Permit, IERC7802, ReentrancyGuard {
    using SafeERC20 for IERC20;

    /// @notice See WrappedToken.
    uint256 public immutable homeChainId;

    /// @notice See WrappedToken.
    IERC20 public immutable underlying;

    uint8 private immutable underlyingDecimals;

    /// @notice See WrappedToken.
    uint256 public locked;

    modifier onlyAtHome() {
        if (block.chainid != homeChainId) revert WrappedToken.NotOnHomeChain(homeChainId);
        _;
    }

    modifier onlyBridge() {
        if (msg.sender != address(Tokens.BRIDGE)) revert WrappedToken.NotTheBridge(msg.sender);
        _;
    }

    /// @dev It asks the factory for its arguments, which would otherwise be part of its address.
    constructor() ERC20(_order().name, _order().symbol) ERC20Permit(_order().name) {
        IWrapperFactory.Order memory order = _order();
        homeChainId = order.homeChainId;
        underlying = IERC20(order.token);
        underlyingDecimals = order.decimals;
    }

    /// @notice Those of the underlying token.
    function decimals() public view override returns (uint8) {
        return underlyingDecimals;
    }

    /// @inheritdoc IERC165
    function supportsInterface(bytes4 _id) external pure returns (bool) {
        return _id == type(IERC7802).interfaceId || _id == type(IERC165).interfaceId;
    }

    /// @inheritdoc IERC7802
    function crosschainMint(address _to, uint256 _amount) external onlyBridge {
        _mint(_to, _amount);
        emit CrosschainMint(_to, _amount, msg.sender);
    }

    /// @inheritdoc IERC7802
    function crosschainBurn(address _from, uint256 _amount) external onlyBridge {
        _burn(_from, _amount);
        emit CrosschainBurn(_from, _amount, msg.sender);
    }

    /// @notice See WrappedToken.
    function wrap(address _to, uint256 _amount) external onlyAtHome nonReentrant {
        uint256 held = underlying.balanceOf(address(this));
        if (held < locked) revert WrappedToken.Shortfall(held, locked);

        uint256 had = underlying.balanceOf(msg.sender);
        underlying.safeTransferFrom(msg.sender, address(this), _amount);
        uint256 sent = _surplus(had, underlying.balanceOf(msg.sender));
        uint256 received = _surplus(underlying.balanceOf(address(this)), held);
        if (sent != _amount || received != _amount) revert WrappedToken.InexactTransfer(sent, received);

        locked += _amount;
        _mint(_to, _amount);
        emit WrappedToken.Wrapped(msg.sender, _to, _amount);
    }

    /// @notice See WrappedToken.
    function unwrap(address _to, uint256 _amount, uint256 _maxLoss) external onlyAtHome nonReentrant {
        if (_to == address(0) || _to == address(this)) revert ERC20InvalidReceiver(_to);
        uint256 owed = locked;
        uint256 held = underlying.balanceOf(address(this));
        uint256 had = underlying.balanceOf(_to);
        _release(_amount);

        underlying.safeTransfer(_to, _amount);
        uint256 sent = _surplus(held, underlying.balanceOf(address(this)));
        uint256 received = _surplus(underlying.balanceOf(_to), had);

        // The caller pays for all that has left, at the rate that backs the tokens of those who stay.
        uint256 cost = held < owed ? Math.mulDiv(sent, owed, held, Math.Rounding.Ceil) : sent;
        uint256 burnt = Math.max(cost, _amount);
        uint256 loss = _surplus(burnt, received);
        if (loss > _maxLoss) revert WrappedToken.LossTooHigh(loss, _maxLoss);
        if (burnt > _amount) _release(burnt - _amount);
        emit WrappedToken.Unwrapped(msg.sender, _to, burnt, received);
    }

    /// @dev Nobody could spend what the wrapper itself gets, by a transfer or by a mint.
    function _update(address _from, address _to, uint256 _amount) internal override {
        if (_to == address(this)) revert ERC20InvalidReceiver(_to);
        super._update(_from, _to, _amount);
    }

    function _release(uint256 _amount) private {
        _burn(msg.sender, _amount);
        locked -= _amount;
    }

    function _order() private view returns (IWrapperFactory.Order memory) {
        return IWrapperFactory(msg.sender).order();
    }

    /// @return By how much the first exceeds the second, or zero.
    function _surplus(uint256 _a, uint256 _b) private pure returns (uint256) {
        return _a > _b ? _a - _b : 0;
    }
}
