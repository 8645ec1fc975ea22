// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// For each pitfall of docs/sync-rules.md, App has a function that falls into it, and one that does not. The page quotes the regions.
// They leave out whatever does not bear on that pitfall, such as access control.

import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";
import { Tokens } from "@op-shared-sequencer/sdk/contracts/v2/Tokens.sol";

interface IERC20 {
    function transfer(address to, uint256 amount) external returns (bool);
    function transferFrom(address from, address to, uint256 amount) external returns (bool);
}

interface IMessenger {
    function sendMessage(uint256 destination, address target, bytes calldata message) external returns (bytes32);
}

IMessenger constant MESSENGER = IMessenger(0x4200000000000000000000000000000000000023);

abstract contract Lock {
    bool entered;

    modifier nonReentrant() {
        require(!entered, "reentered");
        entered = true;
        _;
        entered = false;
    }
}

/// On chain 902.
contract Market is Lock {
    uint256 public price = 100;
    uint256 public sold;
    uint256 public gasOfLastSale;
    bool public paused;
    mapping(address => uint256) public credit;

    function setPrice(uint256 next) external {
        price = next;
    }

    function pause() external {
        paused = true;
    }

    function quote() external view returns (uint256) {
        require(!paused, "paused");
        return price;
    }

    function priceOf(uint256 asset) public view returns (uint256) {
        return price + asset;
    }

    function totalPriceOf(uint256[] calldata assets) external view returns (uint256 total) {
        for (uint256 i; i < assets.length; i++) total += priceOf(assets[i]);
    }

    function buy() external returns (uint256 paid) {
        gasOfLastSale = gasleft();
        sold++;
        return price;
    }

    function payReward() external returns (uint256) {
        Ether.pay(msg.sender, 1 ether);
        return 1 ether;
    }

    function deposit(address user) external payable {
        credit[user] += msg.value;
    }

    function clearCredit(address user) public returns (uint256 amount) {
        amount = credit[user];
        delete credit[user];
    }

    function withdraw() external nonReentrant {
        Ether.pay(msg.sender, clearCredit(msg.sender));
    }

    function burnGas() external pure {
        assembly {
            invalid()
        }
    }
}

library Ether {
    function pay(address to, uint256 amount) internal {
        (bool paid,) = to.call{ value: amount }("");
        require(paid, "not paid");
    }
}

/// On chain 901.
contract App is Lock {
    uint256 constant FALLBACK_PRICE = 1;

    Market immutable market;
    address immutable asset;
    uint256 public price;
    uint256 public collateral;
    mapping(address => mapping(address => uint256)) public shares;

    constructor(address marketOn902, address asset_) {
        market = Market(Sync.at(902, marketOn902));
        asset = asset_;
    }

    // #region catch
    function updatePriceUnsafe() external {
        try market.quote() returns (uint256 quoted) {
            price = quoted;
        } catch {
            price = FALLBACK_PRICE; // also runs if the call never reached 902
        }
    }

    function updatePrice() external {
        (bool ok, bytes memory result) = Sync.tryRead(address(market), 50_000, abi.encodeCall(Market.quote, ()));
        price = ok ? abi.decode(result, (uint256)) : FALLBACK_PRICE; // only if it reverted on 902
    }
    // #endregion

    function tryBuyUnsafe() external returns (bool ok) {
        (ok,) = address(market).call{ gas: 200_000 }(abi.encodeCall(Market.buy, ()));
    }

    function tryBuy() external returns (bool ok) {
        (ok,) = Sync.tryCall(address(market), 200_000, abi.encodeCall(Market.buy, ())); // a minimum, not a cap
    }

    // #region undo
    function orderUnsafe(uint256 limit) external {
        uint256 paid = market.buy();
        require(paid <= limit, "too expensive"); // reverts after the remote write
    }

    function order(uint256 limit) external {
        require(market.price() <= limit, "too expensive"); // reverts after only a read
        market.buy();
    }
    // #endregion

    // #region sweep
    function sweepUnsafe(address token, uint256 amount) external {
        require(token != asset, "not the asset");
        require(IERC20(token).transfer(msg.sender, amount));
    }

    function sweep(address token, uint256 amount) external {
        Sync.requireLocal(token); // reverts with NotLocal for a proxy
        require(token != asset, "not the asset");
        require(IERC20(token).transfer(msg.sender, amount));
    }
    // #endregion

    function depositUnsafe(address token, uint256 amount) external {
        require(IERC20(token).transferFrom(msg.sender, address(this), amount));
        shares[token][msg.sender] += amount;
    }

    function deposit(address token, uint256 amount) external {
        Sync.requireLocal(token);
        require(IERC20(token).transferFrom(msg.sender, address(this), amount));
        shares[token][msg.sender] += amount;
    }

    // #region reward
    function claimUnsafe() external {
        market.payReward(); // pays msg.sender, which is our proxy on 902
    }

    function claim(address to) external {
        uint256 amount = market.payReward();
        Tokens.bringEtherHome(to, amount, 902);
    }
    // #endregion

    function forwardUnsafe(address target, bytes calldata message) external {
        MESSENGER.sendMessage(902, target, message);
    }

    function forward(address target, bytes calldata message) external {
        require(target != address(Sync.ROUTER), "not the router");
        MESSENGER.sendMessage(902, target, message);
    }

    function appraiseUnsafe(uint256[] calldata assets) external {
        collateral = 0;
        for (uint256 i; i < assets.length; i++) collateral += market.priceOf(assets[i]); // a remote call each
    }

    function appraise(uint256[] calldata assets) external {
        collateral = market.totalPriceOf(assets); // one remote call: the loop runs on 902
    }

    function pauseUnsafe(address marketOn902) external {
        address proxy = Sync.ROUTER.proxyOf(902, marketOn902); // only computes the address
        (bool ok,) = proxy.call(abi.encodeCall(Market.pause, ()));
        require(ok);
    }

    function pause(address marketOn902) external {
        Market(Sync.at(902, marketOn902)).pause(); // deploys the proxy if it is missing
    }

    // #region owner
    function redeemUnsafe() external {
        Ether.pay(msg.sender, market.clearCredit(msg.sender)); // the credit of whoever has that address on 902
    }

    function redeem() external {
        address user = Sync.ROUTER.proxyOf(block.chainid, msg.sender); // only the caller controls its proxy
        Ether.pay(msg.sender, market.clearCredit(user));
    }
    // #endregion

    // #region tip
    function buyOnUnsafe(uint256 chain, address seller) external payable {
        Market(Sync.at(chain, seller)).buy();
        Sync.ROUTER.tip{ value: msg.value }(); // reverts if the chain is 901
    }

    function buyOn(uint256 chain, address seller) external payable {
        Market(Sync.at(chain, seller)).buy();
        if (chain == block.chainid) Ether.pay(msg.sender, msg.value);
        else Sync.ROUTER.tip{ value: msg.value }();
    }
    // #endregion

    function tryBuyOnUnsafe(uint256 chain, address seller) external returns (bool ok) {
        (ok,) = Sync.tryCall(Sync.at(chain, seller), 200_000, abi.encodeCall(Market.buy, ())); // reverts if the chain is 901
    }

    function tryBuyOn(uint256 chain, address seller) external returns (bool ok) {
        if (chain != block.chainid) {
            (ok,) = Sync.tryCall(Sync.at(chain, seller), 200_000, abi.encodeCall(Market.buy, ()));
        } else {
            Sync.requireLocal(seller);
            (ok,) = seller.call(abi.encodeCall(Market.buy, ()));
        }
    }

    // #region lock
    function cashOutUnsafe() external nonReentrant {
        address user = Sync.ROUTER.proxyOf(block.chainid, msg.sender);
        uint256 amount = market.credit(user);
        Ether.pay(msg.sender, amount); // the recipient can now call market.withdraw()
        market.clearCredit(user);
    }

    function cashOut() external nonReentrant {
        address user = Sync.ROUTER.proxyOf(block.chainid, msg.sender);
        uint256 amount = market.clearCredit(user);
        Ether.pay(msg.sender, amount);
    }
    // #endregion

    function buyUnsafe() external {
        market.buy();
    }

    function buy(uint256 limit, uint256 deadline) external {
        require(block.timestamp <= deadline, "too late");
        require(market.price() <= limit, "too expensive");
        market.buy();
    }
}

/// On chain 901. It is the caller that App has to expect.
contract Stranger {
    Market immutable market;

    constructor(address marketOn902) {
        market = Market(Sync.at(902, marketOn902));
    }

    receive() external payable {
        market.withdraw();
    }

    function run(address app, bytes calldata data) public {
        (bool ok,) = app.call(data);
        require(ok, "the app has reverted");
    }

    /// Aborts the transaction, which then calls the app while it runs alone.
    function runAlone(address app, bytes calldata data) external {
        try market.burnGas() { } catch { }
        run(app, data);
    }

    /// A multicall that allows failures.
    function runEach(address app, bytes[] calldata calls) external returns (uint256 succeeded) {
        for (uint256 i; i < calls.length; i++) {
            (bool ok,) = app.call(calls[i]);
            if (ok) succeeded++;
        }
    }
}

/// A contract wallet, which can have one address and different owners on two chains, as a Safe can.
contract Wallet {
    address public owner = msg.sender;

    receive() external payable { }

    function handOver(address next) external {
        require(msg.sender == owner, "not the owner");
        owner = next;
    }

    function run(address to, bytes calldata data) external payable {
        require(msg.sender == owner, "not the owner");
        (bool ok,) = to.call{ value: msg.value }(data);
        require(ok, "the call has reverted");
    }
}
