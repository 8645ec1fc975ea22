// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import { ERC1967Proxy } from "@openzeppelin/contracts/proxy/ERC1967/ERC1967Proxy.sol";
import { ERC20 } from "@openzeppelin/contracts/token/ERC20/ERC20.sol";

/// A token like USDC: it has six decimals, an issuer with a block list, and no ERC-7802. It runs behind DollarProxy.
contract Dollar is ERC20("", "") {
    address public immutable blacklister = msg.sender;
    mapping(address => bool) public isBlacklisted;

    modifier onlyIssuer() {
        require(msg.sender == blacklister, "Dollar: caller is not the issuer");
        _;
    }

    function name() public pure override returns (string memory) {
        return "Dollar";
    }

    function symbol() public pure override returns (string memory) {
        return "USD";
    }

    function decimals() public pure override returns (uint8) {
        return 6;
    }

    function mint(address to, uint256 amount) external onlyIssuer {
        _mint(to, amount);
    }

    function blacklist(address account) external onlyIssuer {
        isBlacklisted[account] = true;
    }

    function _update(address from, address to, uint256 amount) internal override {
        require(!isBlacklisted[from] && !isBlacklisted[to], "Dollar: account is blacklisted");
        super._update(from, to, amount);
    }
}

contract DollarProxy is ERC1967Proxy {
    constructor(address implementation) ERC1967Proxy(implementation, "") { }
}
