// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// docs/outcomes.md quotes the regions of this file.

import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";

// #region shop
/// On chain 902.
contract Stock {
    uint256 public left = 3;
    bool broken;

    function take(uint256 count) external returns (uint256) {
        while (broken) { } // uses up all gas
        require(count <= left, "sold out");
        return left -= count;
    }

    function breakDown() external {
        broken = true;
    }
}

/// On chain 901.
contract Shop {
    Stock immutable stock;
    uint256 public backorders;

    constructor(address stockOn902) {
        stock = Stock(Sync.at(902, stockOn902));
    }

    function buy(uint256 count) external {
        require(stock.take(count) > 0, "the last one is for display");
    }

    function buyOrBackorder(uint256 count) external {
        try stock.take(count) { }
        catch {
            backorders += count;
        }
    }
}
// #endregion
