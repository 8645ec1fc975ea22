// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { useSyncGateway } from "@op-shared-sequencer/sdk/contracts/v2/testing/SyncGateway.sol";
import { Shop } from "./Shop.sol";

interface Broadcaster {
    function startBroadcast() external;
}

/// @notice Deploys a shop and buys from it, with a plain transaction between the purchases.
contract Open {
    function run(address _stock) external returns (Shop shop) {
        useSyncGateway();
        Broadcaster(address(uint160(uint256(keccak256("hevm cheat code"))))).startBroadcast();
        shop = new Shop(902, _stock);
        uint256 before = shop.left();
        shop.buy(2);
        payable(address(0xbeef)).transfer(1);
        require(shop.buy(3) == before - 5, "the script sees its own purchases");
    }
}
