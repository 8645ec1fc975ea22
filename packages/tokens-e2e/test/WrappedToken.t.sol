// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import { ISyncRouterV2 } from "@op-shared-sequencer/sdk/contracts/v2/ISyncRouterV2.sol";
import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";
import { installSyncStandIn } from "@op-shared-sequencer/sdk/contracts/v2/testing/SyncStandInV2.sol";
import { Tokens } from "@op-shared-sequencer/sdk/contracts/v2/Tokens.sol";
import { CREATE2_DEPLOYER, WrappedToken, deployWrappedToken } from "@op-shared-sequencer/sdk/contracts/v2/WrappedToken.sol";
import { IERC20Errors } from "@openzeppelin/contracts/interfaces/draft-IERC6093.sol";
import { SafeERC20 } from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import { Address } from "@openzeppelin/contracts/utils/Address.sol";
import { ReentrancyGuard } from "@openzeppelin/contracts/utils/ReentrancyGuard.sol";
import { AWAY, HOME, OddToken, vm } from "./Fixtures.sol";

address constant ALICE = address(0xa11ce);
address constant BOB = address(0xb0b);

/// Holds the wrapper's code, which is long, once for all tests.
contract Deployer {
    function deploy(uint256 home, address token, string memory name, string memory symbol, uint8 decimals) external returns (WrappedToken) {
        return deployWrappedToken(home, token, name, symbol, decimals);
    }
}

contract DeploymentTest {
    Deployer deployer = new Deployer();
    address token = address(new OddToken());

    function setUp() public view {
        installSyncStandIn(HOME);
    }

    /// The deterministic deployer drops the constructor's error, so this takes its place.
    function construct(address underlying, uint8 decimals, bool asDeployer) external {
        if (asDeployer) vm.prank(CREATE2_DEPLOYER);
        new WrappedToken(HOME, underlying, "Wrapped", "W", decimals);
    }

    function test_whoeverIsFirst_deploysTheSameWrapper() public {
        WrappedToken first = new Deployer().deploy(HOME, token, "Wrapped", "W", 6);
        WrappedToken wrapper = deployer.deploy(HOME, token, "Wrapped", "W", 6);
        vm.assertEq(address(wrapper), address(first));
        vm.assertEq(wrapper.homeChainId(), HOME);
        vm.assertEq(address(wrapper.underlying()), token);
        vm.assertEq(abi.encode(wrapper.name(), wrapper.symbol(), wrapper.decimals()), abi.encode("Wrapped", "W", 6));
    }

    function test_eachArgument_changesTheAddress() public {
        vm.chainId(903); // where nothing is checked
        WrappedToken wrapper = deployer.deploy(HOME, token, "Wrapped", "W", 6);
        require(wrapper != deployer.deploy(AWAY, token, "Wrapped", "W", 6), "home chain");
        require(wrapper != deployer.deploy(HOME, ALICE, "Wrapped", "W", 6), "token");
        require(wrapper != deployer.deploy(HOME, token, "Other", "W", 6), "name");
        require(wrapper != deployer.deploy(HOME, token, "Wrapped", "O", 6), "symbol");
        require(wrapper != deployer.deploy(HOME, token, "Wrapped", "W", 18), "decimals");
    }

    function test_otherDeployer_isRefused() public {
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.NotDeployedBy.selector, CREATE2_DEPLOYER));
        this.construct(token, 6, false);
    }

    function test_otherDecimals_areRefused() public {
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.WrongDecimals.selector, 6));
        this.construct(token, 18, true);
        vm.expectRevert("WrappedToken: not deployed: check the token's address and decimals on its home chain");
        deployer.deploy(HOME, token, "Wrapped", "W", 18);
    }

    function test_chainWithoutDeployer_isRefused() public {
        vm.etch(CREATE2_DEPLOYER, "");
        vm.expectRevert("WrappedToken: this chain lacks the deterministic deployment proxy");
        deployer.deploy(HOME, token, "Wrapped", "W", 6);
    }

    function test_tokenWithoutDecimals_takesAny() public {
        vm.assertEq(deployer.deploy(HOME, address(deployer), "Wrapped", "W", 9).decimals(), 9);
    }

    function test_missingToken_isRefused() public {
        vm.expectRevert(abi.encodeWithSelector(Address.AddressEmptyCode.selector, ALICE));
        this.construct(ALICE, 6, true);
    }

    function test_proxyOfRemoteToken_isRefused() public {
        address proxy = Sync.at(AWAY, token);
        vm.expectRevert(abi.encodeWithSelector(ISyncRouterV2.NotLocal.selector, proxy));
        this.construct(proxy, 6, true);
    }

    function test_chainWithoutRouter_canBeHome() public {
        vm.etch(address(Sync.ROUTER), "");
        vm.assertEq(deployer.deploy(HOME, token, "Wrapped", "W", 6).decimals(), 6);
    }
}

/// Each test begins with 1,000 tokens locked, of which this contract has 600 and Alice 400. It has 1,000 more to wrap.
contract WrappedTokenTest {
    OddToken token = new OddToken();
    WrappedToken wrapper;

    function setUp() public {
        installSyncStandIn(HOME);
        wrapper = new Deployer().deploy(HOME, address(token), "Wrapped", "W", 6);
        token.setBalance(address(this), 2000);
        token.approve(address(wrapper), type(uint256).max);
        wrapper.wrap(address(this), 600);
        wrapper.wrap(ALICE, 400);
    }

    function test_wrapAndUnwrap_areOneToOne() public {
        vm.expectEmit();
        emit WrappedToken.Wrapped(address(this), BOB, 50);
        wrapper.wrap(BOB, 50);
        vm.assertEq(wrapper.balanceOf(BOB), 50);

        vm.expectEmit();
        emit WrappedToken.Unwrapped(BOB, ALICE, 20, 20);
        vm.prank(BOB);
        wrapper.unwrap(ALICE, 20, 0);
        vm.assertEq(wrapper.balanceOf(BOB), 30);
        vm.assertEq(token.balanceOf(ALICE), 20);
        vm.assertEq(wrapper.locked(), 1030);
    }

    function test_otherChain_neitherWrapsNorUnwraps() public {
        vm.chainId(AWAY);
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.NotOnHomeChain.selector, HOME));
        wrapper.wrap(BOB, 1);
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.NotOnHomeChain.selector, HOME));
        wrapper.unwrap(BOB, 1, 0);
    }

    function test_otherChain_unwrapsByRemoteCall() public {
        vm.chainId(AWAY);
        Tokens.BRIDGE.transferERC20(address(wrapper), Sync.ROUTER.proxyOf(AWAY, address(this)), 70, HOME);
        WrappedToken(Sync.at(HOME, address(wrapper))).unwrap(BOB, 70, 0);
        vm.assertEq(token.balanceOf(BOB), 70);
        vm.assertEq(wrapper.balanceOf(address(this)), 530);
    }

    function testFuzz_onlyTheBridge_mintsAndBurns(address caller) public {
        if (caller == address(Tokens.BRIDGE)) caller = 0x4200000000000000000000000000000000000028;
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.NotTheBridge.selector, caller));
        vm.prank(caller);
        wrapper.crosschainMint(BOB, 1);
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.NotTheBridge.selector, caller));
        vm.prank(caller);
        wrapper.crosschainBurn(ALICE, 1);
    }

    function test_moreThanOneHas_isRefused() public {
        vm.expectRevert(abi.encodeWithSelector(IERC20Errors.ERC20InsufficientBalance.selector, address(this), 600, 601));
        wrapper.unwrap(BOB, 601, type(uint256).max);
    }

    function test_recipientsThatCannotSpend_areRefused() public {
        address[2] memory recipients = [address(0), address(wrapper)];
        for (uint256 i; i < recipients.length; i++) {
            bytes memory refusal = abi.encodeWithSelector(IERC20Errors.ERC20InvalidReceiver.selector, recipients[i]);
            vm.expectRevert(refusal);
            wrapper.wrap(recipients[i], 1);
            vm.expectRevert(refusal);
            wrapper.unwrap(recipients[i], 1, 1);
        }
    }

    function test_tokenThatReturnsNothing_works() public {
        token.setAnswer(OddToken.Answer.Nothing);
        wrapper.wrap(address(this), 100);
        wrapper.unwrap(BOB, 700, 0);
        vm.assertEq(token.balanceOf(BOB), 700);
    }

    function test_tokenThatReturnsFalse_isRefused() public {
        token.setAnswer(OddToken.Answer.False);
        bytes memory refusal = abi.encodeWithSelector(SafeERC20.SafeERC20FailedOperation.selector, token);
        vm.expectRevert(refusal);
        wrapper.wrap(BOB, 100);
        vm.expectRevert(refusal);
        wrapper.unwrap(BOB, 100, 100);
    }

    function test_fee_stopsWrapping() public {
        token.setFees(2, 0);
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.InexactTransfer.selector, 100, 98));
        wrapper.wrap(BOB, 100);
        token.setFees(0, 3);
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.InexactTransfer.selector, 103, 100));
        wrapper.wrap(BOB, 100);
    }

    function test_laterFees_arePaidByWhoeverUnwraps() public {
        token.setFees(2, 3);
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.LossTooHigh.selector, 5, 4));
        wrapper.unwrap(BOB, 100, 4);
        wrapper.unwrap(BOB, 100, 5);
        vm.assertEq(token.balanceOf(BOB), 98);
        vm.assertEq(wrapper.balanceOf(address(this)), 497);
        vm.assertEq(token.balanceOf(address(wrapper)), wrapper.locked());
    }

    function test_shortfall_stopsWrapping() public {
        token.setBalance(address(wrapper), 999);
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.Shortfall.selector, 999, 1000));
        wrapper.wrap(BOB, 100);
    }

    function test_shortfall_isSharedInProportion() public {
        token.setBalance(address(wrapper), 800);
        vm.expectRevert(abi.encodeWithSelector(WrappedToken.LossTooHigh.selector, 120, 0));
        wrapper.unwrap(BOB, 480, 0);
        vm.expectRevert(abi.encodeWithSelector(IERC20Errors.ERC20InsufficientBalance.selector, address(this), 119, 121));
        wrapper.unwrap(BOB, 481, type(uint256).max);

        wrapper.unwrap(BOB, 480, 120);
        vm.prank(ALICE);
        wrapper.unwrap(ALICE, 320, 80);
        vm.assertEq(token.balanceOf(BOB), 480);
        vm.assertEq(token.balanceOf(ALICE), 320);
        vm.assertEq(wrapper.totalSupply(), 0);
    }

    function test_surplus_staysLocked() public {
        token.setBalance(address(wrapper), 1500);
        wrapper.wrap(address(this), 100);
        wrapper.unwrap(BOB, 700, 0);
        vm.assertEq(wrapper.balanceOf(address(this)), 0);
        vm.assertEq(token.balanceOf(BOB), 700);
    }

    function test_blockedRecipient_costsNothing() public {
        token.setBlocked(BOB, true);
        vm.expectRevert("blocked");
        wrapper.unwrap(BOB, 600, 600);
        wrapper.unwrap(ALICE, 600, 0);
        vm.assertEq(token.balanceOf(ALICE), 600);
    }

    function test_blockedWrapper_waitsUntilItIsFreed() public {
        token.setBlocked(address(wrapper), true);
        vm.expectRevert("blocked");
        wrapper.wrap(BOB, 1);
        vm.expectRevert("blocked");
        wrapper.unwrap(BOB, 1, 1);
        Tokens.BRIDGE.transferERC20(address(wrapper), BOB, 100, AWAY);

        token.setBlocked(address(wrapper), false);
        vm.prank(BOB);
        wrapper.unwrap(BOB, 100, 0);
        vm.assertEq(token.balanceOf(BOB), 100);
    }

    function test_hook_cannotReenter() public {
        bytes[2] memory calls = [abi.encodeCall(wrapper.wrap, (BOB, 0)), abi.encodeCall(wrapper.unwrap, (BOB, 0, 0))];
        for (uint256 i; i < calls.length; i++) {
            token.setHook(address(wrapper), calls[i]);
            vm.expectRevert(abi.encodePacked(ReentrancyGuard.ReentrancyGuardReentrantCall.selector));
            wrapper.wrap(BOB, 100);
            vm.expectRevert(abi.encodePacked(ReentrancyGuard.ReentrancyGuardReentrantCall.selector));
            wrapper.unwrap(BOB, 100, 0);
        }
    }
}
