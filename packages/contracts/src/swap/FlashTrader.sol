// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { SwapPool } from "./SwapPool.sol";

// Libraries
import { SafeTransferLib } from "@solady-v0.0.245/utils/SafeTransferLib.sol";
import { Sync } from "../sync/Sync.sol";

// Interfaces
import { IERC3156FlashBorrower } from "@openzeppelin/contracts-v5/interfaces/IERC3156FlashBorrower.sol";
import { IERC3156FlashLender } from "@openzeppelin/contracts-v5/interfaces/IERC3156FlashLender.sol";

/// @title FlashTrader
/// @notice An example of synchronous calls: borrows and buys on this chain, sells on another, and repays, in one call.
///         It has to be at the same address on both chains, as have the pool and its tokens.
contract FlashTrader is IERC3156FlashBorrower {
    using SafeTransferLib for address;

    /// @notice Thrown when this account of this chain may not make the call.
    error Unauthorized(uint256 chainId, address account);

    /// @notice Who trades, and gets the profit.
    address public immutable OWNER;

    /// @notice The lender and the pool of this chain.
    IERC3156FlashLender public immutable LENDER;
    SwapPool public immutable POOL;

    /// @notice What is bought and sold, and what it is paid with.
    address public immutable BASE;
    address public immutable QUOTE;

    /// @notice The other chain, and the proxies of its pool and its trader.
    uint256 public immutable OTHER_CHAIN;
    SwapPool public immutable OTHER_POOL;
    address public immutable TWIN;

    /// @param _chains Both chains. With equal arguments on both, CREATE2 gives one address.
    constructor(address _owner, IERC3156FlashLender _lender, SwapPool _pool, address _quote, uint256[2] memory _chains) {
        OWNER = _owner;
        LENDER = _lender;
        POOL = _pool;
        BASE = _pool.TOKEN0() == _quote ? _pool.TOKEN1() : _pool.TOKEN0();
        QUOTE = _quote;
        OTHER_CHAIN = _chains[0] == block.chainid ? _chains[1] : _chains[0];
        OTHER_POOL = SwapPool(Sync.at(OTHER_CHAIN, address(_pool)));
        TWIN = Sync.at(OTHER_CHAIN, address(this));
    }

    /// @notice An address alone names nobody: on another chain it may have other code.
    modifier only(uint256 _chainId, address _account) {
        (uint256 chainId, address account) = Sync.sender();
        if (chainId != _chainId || account != _account) revert Unauthorized(chainId, account);
        _;
    }

    /// @notice What a loan would gain now, or lose. It reads the other chain, so ask by sharedseq_call.
    function expect(uint256 _loan) external view returns (int256 profit_) {
        uint256 proceeds = OTHER_POOL.quote(BASE, POOL.quote(QUOTE, _loan));
        return int256(proceeds) - int256(_loan + LENDER.flashFee(QUOTE, _loan));
    }

    /// @notice Trades with a loan, and sends the owner what is left. Otherwise nothing happens on either chain.
    function trade(uint256 _loan, uint256 _minProfit) external only(block.chainid, OWNER) returns (uint256 profit_) {
        LENDER.flashLoan(this, QUOTE, _loan, abi.encode(_minProfit));
        return QUOTE.safeTransferAll(OWNER);
    }

    /// @inheritdoc IERC3156FlashBorrower
    function onFlashLoan(
        address _initiator,
        address,
        uint256 _loan,
        uint256 _fee,
        bytes calldata _data
    )
        external
        only(block.chainid, address(LENDER))
        returns (bytes32)
    {
        if (_initiator != address(this)) revert Unauthorized(block.chainid, _initiator);
        uint256 bought = _swap(QUOTE, _loan);
        bytes memory result = Sync.callWithValue(TWIN, BASE, bought, abi.encodeCall(this.sell, (bought)));
        // This also undoes the sale on the other chain.
        require(abi.decode(result, (uint256)) >= _loan + _fee + abi.decode(_data, (uint256)), "FlashTrader: too little profit");
        QUOTE.safeApprove(address(LENDER), _loan + _fee);
        return keccak256("ERC3156FlashBorrower.onFlashLoan");
    }

    /// @notice Sells the tokens that come with the twin's call. The twin has the proceeds when this returns.
    function sell(uint256 _amount) external only(OTHER_CHAIN, address(this)) returns (uint256 proceeds_) {
        BASE.safeTransferFrom(msg.sender, address(this), _amount);
        proceeds_ = _swap(BASE, _amount);
        Sync.transfer(OTHER_CHAIN, address(this), QUOTE, proceeds_);
    }

    /// @notice Needs no price limit: no part of the trade can happen without the check of its profit.
    function _swap(address _token, uint256 _amount) private returns (uint256) {
        _token.safeApprove(address(POOL), _amount);
        return POOL.swap(_token, _amount, 0, address(this), block.timestamp);
    }
}
