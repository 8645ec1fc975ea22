// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// A vault that lends a token to markets on any chain. vitest/budget.test.ts measures it. It leaves out access control.

import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";
import { Tokens } from "@op-shared-sequencer/sdk/contracts/v2/Tokens.sol";

interface IToken {
    function approve(address spender, uint256 amount) external returns (bool);
    function transferFrom(address from, address to, uint256 amount) external returns (bool);
}

contract LendingMarket {
    IToken immutable token;
    mapping(address => uint256) public supplied;

    constructor(IToken token_) {
        token = token_;
    }

    function supply(uint256 amount) external {
        supplied[msg.sender] += amount;
        require(token.transferFrom(msg.sender, address(this), amount));
    }
}

contract YieldVault {
    IToken immutable token;
    mapping(address => uint256) public shares;

    constructor(IToken token_) {
        token = token_;
    }

    function deposit(uint256 chain, address market, uint256 amount) public {
        shares[msg.sender] += amount;
        require(token.transferFrom(msg.sender, address(this), amount));
        if (chain == block.chainid) {
            require(token.approve(market, amount));
        } else {
            Tokens.offer(address(token), market, amount, chain); // two remote calls
            market = Sync.at(chain, market);
        }
        LendingMarket(market).supply(amount);
    }

    function spread(uint256 chain, address[] calldata markets, uint256 each) external {
        for (uint256 i; i < markets.length; i++) deposit(chain, markets[i], each);
    }
}
