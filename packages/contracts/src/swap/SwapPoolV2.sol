// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Tokens } from "../sync/v2/Tokens.sol";
import { SwapPool } from "./SwapPool.sol";

/// @title SwapPoolV2
/// @notice A SwapPool that sends through TokenBridge, and so needs no predeploy beyond Lagoon's.
contract SwapPoolV2 is SwapPool {
    constructor(address _token0, address _token1) SwapPool(_token0, _token1) { }

    function _swapAndSend(
        address _tokenIn,
        uint256 _amountIn,
        uint256 _minOut,
        address _to,
        uint256 _destination
    )
        internal
        override
        returns (uint256)
    {
        (address tokenOut, uint256 amountOut) = _exchange(_tokenIn, _amountIn, _minOut, _to, _destination);
        Tokens.BRIDGE.sendERC20(tokenOut, _to, amountOut, _destination);
        return amountOut;
    }
}
