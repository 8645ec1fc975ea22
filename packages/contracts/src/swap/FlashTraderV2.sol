// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { SwapPool } from "./SwapPool.sol";

// Libraries
import { SafeTransferLib } from "@solady-v0.0.245/utils/SafeTransferLib.sol";
import { Sync } from "../sync/v2/Sync.sol";
import { Tokens } from "../sync/v2/Tokens.sol";

// Interfaces
import { IERC3156FlashBorrower } from "@openzeppelin/contracts-v5/interfaces/IERC3156FlashBorrower.sol";
import { IERC3156FlashLender } from "@openzeppelin/contracts-v5/interfaces/IERC3156FlashLender.sol";

/// @title FlashTraderV2
/// @notice An example of synchronous calls: borrows and buys on this chain, sells on another, and repays, in one
///         transaction. The other chain needs only the pool and its tokens, at the same addresses.
contract FlashTraderV2 is IERC3156FlashBorrower {
    using SafeTransferLib for address;

    /// @notice The caller is not the owner, or the loan is not one that this contract has asked its lender for.
    error Unauthorized();

    /// @notice Who trades, and gets the profit.
    address public immutable OWNER;

    /// @notice The lender and the pool of this chain.
    IERC3156FlashLender public immutable LENDER;
    SwapPool public immutable POOL;

    /// @notice What is bought and sold, and what it is paid with.
    address public immutable BASE;
    address public immutable QUOTE;

    /// @notice The other chain, and the proxy of its pool.
    uint256 public immutable OTHER_CHAIN;
    SwapPool public immutable OTHER_POOL;

    constructor(address _owner, IERC3156FlashLender _lender, SwapPool _pool, address _quote, uint256 _otherChain) {
        (OWNER, LENDER, POOL, QUOTE, OTHER_CHAIN) = (_owner, _lender, _pool, _quote, _otherChain);
        BASE = _pool.TOKEN0() == _quote ? _pool.TOKEN1() : _pool.TOKEN0();
        OTHER_POOL = SwapPool(Sync.at(_otherChain, address(_pool)));
    }

    /// @notice What a loan would gain now, or lose. It reads the other chain, so ask a gateway.
    function expect(uint256 _loan) external view returns (int256 profit_) {
        uint256 proceeds = OTHER_POOL.quote(BASE, POOL.quote(QUOTE, _loan));
        return int256(proceeds) - int256(_loan + LENDER.flashFee(QUOTE, _loan));
    }

    /// @notice Trades with a loan, and sends the owner what is left. Otherwise nothing happens on either chain.
    function trade(uint256 _loan, uint256 _minProfit) external returns (uint256 profit_) {
        if (msg.sender != OWNER) revert Unauthorized();
        LENDER.flashLoan(this, QUOTE, _loan, "");
        profit_ = QUOTE.safeTransferAll(OWNER);
        require(profit_ >= _minProfit, "FlashTrader: too little profit");
    }

    /// @inheritdoc IERC3156FlashBorrower
    /// @dev The swaps need no price limits: no part of the trade can happen without the check of its profit.
    function onFlashLoan(address _initiator, address, uint256 _loan, uint256 _fee, bytes calldata) external returns (bytes32) {
        if (msg.sender != address(LENDER) || _initiator != address(this)) revert Unauthorized();
        QUOTE.safeApprove(address(POOL), _loan);
        uint256 bought = POOL.swap(QUOTE, _loan, 0, address(this), type(uint256).max);

        address proxy = Tokens.offer(BASE, address(POOL), bought, OTHER_CHAIN);
        uint256 proceeds = OTHER_POOL.swap(BASE, bought, 0, proxy, type(uint256).max);
        // This also undoes the sale on the other chain.
        require(proceeds >= _loan + _fee, "FlashTrader: too little profit");
        Tokens.bringHome(QUOTE, address(this), proceeds, OTHER_CHAIN);

        QUOTE.safeApprove(address(LENDER), _loan + _fee);
        return keccak256("ERC3156FlashBorrower.onFlashLoan");
    }
}
