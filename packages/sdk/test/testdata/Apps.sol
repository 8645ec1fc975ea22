// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { ERC721 } from "@openzeppelin/contracts/token/ERC721/ERC721.sol";
import { Sync as First } from "@op-shared-sequencer/sdk/contracts/Sync.sol";
import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";
import { CertificateVerifier } from "@op-shared-sequencer/sdk/contracts/certificates/CertificateVerifier.sol";
import { CertificateVerifierV2 } from "@op-shared-sequencer/sdk/contracts/certificates/CertificateVerifierV2.sol";

/// On chain 902.
contract Counter is ERC721("N", "N") {
    error Refused(uint256 code);

    uint256 public n;
    address public last;
    uint256[] internal junk;

    function hit() external payable returns (uint256) {
        last = msg.sender;
        return ++n;
    }

    function caller() external view returns (address) {
        return msg.sender;
    }

    function refuse() external payable {
        revert Refused(7);
    }

    function heavy() external {
        for (uint256 i; i < 250; i++) {
            junk.push(1);
        }
    }

    function reward() external {
        _safeMint(last, 1);
    }
}

/// On chain 901.
contract Front {
    Counter internal immutable counter;

    constructor(uint256 version, address on902) {
        counter = Counter(version == 2 ? Sync.at(902, on902) : First.at(902, on902));
    }

    function hit(uint256 leastGas) external returns (address, uint256) {
        require(gasleft() > leastGas, "too little gas");
        return (msg.sender, counter.hit());
    }

    function hitThenCheck(uint256 leastGas) external {
        counter.hit();
        require(gasleft() > leastGas, "too little gas");
    }

    function hitIf(uint256 leastGas) external {
        if (gasleft() > leastGas) counter.hit();
    }

    function n() external view returns (uint256) {
        try counter.n() returns (uint256 count) {
            return count;
        } catch {
            return type(uint256).max;
        }
    }

    function refuse() external payable {
        counter.refuse{ value: msg.value }();
    }

    function blind(address proxy) external returns (bool ok) {
        (ok,) = proxy.call(abi.encodeCall(Counter.hit, ()));
    }
}

/// On chain 902, for the manual's examples.
contract Stock {
    error SoldOut(uint256 left);

    uint256 public left = 3;

    function take(uint256 count) external payable returns (uint256) {
        if (count > left) revert SoldOut(left);
        return left -= count;
    }
}

/// On chain 901, with either router.
contract Shop {
    Stock immutable stock;

    constructor(uint256 version, address stockOn902) {
        stock = Stock(version == 1 ? First.at(902, stockOn902) : Sync.at(902, stockOn902));
    }

    function left() external view returns (uint256) {
        return stock.left();
    }

    function buy(uint256 count) external returns (uint256) {
        return stock.take(count);
    }
}
