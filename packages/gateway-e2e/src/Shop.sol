// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";

/// @notice On rollup B. It knows nothing of other chains.
contract Stock {
    error SoldOut(uint256 left);

    uint256 public left = 1000;

    function take(uint256 _count) external returns (uint256) {
        if (_count > left) revert SoldOut(left);
        return left -= _count;
    }
}

/// @notice On rollup A.
contract Shop {
    event Bought(address buyer, uint256 left);

    Stock internal immutable STOCK;
    mapping(address => uint256) public bought;

    constructor(uint256 _chainId, address _stock) {
        STOCK = Stock(Sync.at(_chainId, _stock));
    }

    function left() external view returns (uint256) {
        return STOCK.left();
    }

    function buy(uint256 _count) external returns (uint256 left_) {
        bought[msg.sender] += _count;
        left_ = STOCK.take(_count);
        emit Bought(msg.sender, left_);
    }

    /// @notice If its chain cannot be reached, it has no plan and does not revert either.
    function buyOrNot() external {
        try STOCK.take(1) { } catch { }
    }
}
