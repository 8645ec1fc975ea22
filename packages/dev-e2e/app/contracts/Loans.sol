// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";

/// On chain 902. It holds the collateral.
contract Vault {
    address immutable owner = msg.sender;
    address lenderOn901;
    mapping(address => uint256) public deposits; // by account of 902
    mapping(address => uint256) public free; // by account of 901

    modifier onlyLender() {
        (uint256 chain, address account) = Sync.sender();
        require(chain == 901 && account == lenderOn901, "not the lender");
        _;
    }

    function setLender(address lender) external {
        require(msg.sender == owner && lenderOn901 == address(0), "not allowed");
        lenderOn901 = lender;
    }

    function deposit() external payable {
        deposits[msg.sender] += msg.value;
    }

    /// The depositor names its borrower, because its own address can have another owner on 901.
    function pledge(address borrowerOn901, uint256 amount) external {
        deposits[msg.sender] -= amount;
        free[borrowerOn901] += amount;
    }

    function lock(address borrower, uint256 amount) external onlyLender {
        require(free[borrower] >= amount, "too little collateral");
        free[borrower] -= amount;
    }

    function release(address to, uint256 amount) external onlyLender {
        free[to] += amount;
    }
}

/// On chain 901. It lends ether for a week, against twice as much collateral.
contract Lender {
    Vault immutable vault;
    address immutable keeper;
    mapping(address => uint256) public debt;
    mapping(address => uint256) public due;

    constructor(address vaultOn902, address keeper_) {
        vault = Vault(Sync.at(902, vaultOn902));
        keeper = keeper_;
    }

    function borrow(uint256 amount) external {
        require(debt[msg.sender] == 0, "one loan at a time");
        debt[msg.sender] = amount;
        due[msg.sender] = block.timestamp + 7 days;
        vault.lock(msg.sender, 2 * amount);
        (bool paid,) = msg.sender.call{ value: amount }("");
        require(paid, "not paid");
    }

    function liquidate(address borrower) external {
        require(msg.sender == keeper, "not the keeper");
        require(block.timestamp >= due[borrower], "not due");
        uint256 collateral = 2 * debt[borrower];
        delete debt[borrower];
        vault.release(keeper, collateral);
    }
}
