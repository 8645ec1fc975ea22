// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";

contract Till {
    event Paid();

    /// Sends the ether on to another chain, by a remote call.
    function pay(uint256 chain, address to) external payable {
        Sync.sendEther(chain, to, msg.value);
        emit Paid();
    }
}

interface EtherBridge {
    function sendETH(address to, uint256 chain) external payable;
}

contract Echo {
    /// Sends all its ether to another chain, by a message.
    function refund(uint256 chain, address to) external {
        EtherBridge(0x4200000000000000000000000000000000000024).sendETH{ value: address(this).balance }(to, chain);
    }
}

/// Behind a proxy.
contract Box {
    uint256 public value;

    function initialize(uint256 first) external {
        require(value == 0, "initialized");
        value = first;
    }
}

contract DoublingBox is Box {
    function double() external {
        value *= 2;
    }
}
