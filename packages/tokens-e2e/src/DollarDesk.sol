// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";
import { Tokens } from "@op-shared-sequencer/sdk/contracts/v2/Tokens.sol";
import { WrappedToken } from "@op-shared-sequencer/sdk/contracts/v2/WrappedToken.sol";
import { IERC20 } from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import { IUniswapV2Router01 } from "@uniswap/v2-periphery/contracts/interfaces/IUniswapV2Router01.sol";

/// Sells wrapped USDC for ether, at a Uniswap on USDC's home chain. It holds nothing between transactions.
contract DollarDesk {
    WrappedToken immutable wrapped;
    address immutable uniswap;
    address immutable weth;

    constructor(WrappedToken wrapped_, address uniswap_, address weth_) {
        (wrapped, uniswap, weth) = (wrapped_, uniswap_, weth_);
    }

    function sell(uint256 amount, uint256 minOut, uint256 deadline) external returns (uint256 out) {
        uint256 home = wrapped.homeChainId();
        address usdc = address(wrapped.underlying());
        require(wrapped.transferFrom(msg.sender, address(this), amount));

        address proxy = Sync.ROUTER.proxyOf(block.chainid, address(this));
        Tokens.BRIDGE.transferERC20(address(wrapped), proxy, amount, home);
        WrappedToken(Sync.at(home, address(wrapped))).unwrap(proxy, amount, 0);

        address[] memory path = new address[](2);
        (path[0], path[1]) = (usdc, weth);
        require(IERC20(Sync.at(home, usdc)).approve(uniswap, amount));
        out = IUniswapV2Router01(Sync.at(home, uniswap)).swapExactTokensForETH(amount, minOut, path, proxy, deadline)[1];
        Tokens.bringEtherHome(msg.sender, out, home);
    }
}
