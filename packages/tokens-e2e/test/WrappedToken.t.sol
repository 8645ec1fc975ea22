// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import { ISyncRouterV2 } from "@op-shared-sequencer/sdk/contracts/v2/ISyncRouterV2.sol";
import { IWrapperFactory } from "@op-shared-sequencer/sdk/contracts/v2/IWrapperFactory.sol";
import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";
import { installSyncStandIn } from "@op-shared-sequencer/sdk/contracts/v2/testing/SyncStandInV2.sol";
import { Tokens } from "@op-shared-sequencer/sdk/contracts/v2/Tokens.sol";
import { CREATE2_DEPLOYER, WrappedToken, deployWrappedToken } from "@op-shared-sequencer/sdk/contracts/v2/WrappedToken.sol";
import { WRAPPER_FACTORY } from "@op-shared-sequencer/sdk/contracts/v2/WrapperFactoryCode.sol";
import { IERC20Errors } from "@openzeppelin/contracts/interfaces/draft-IERC6093.sol";
import { SafeERC20 } from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import { ReentrancyGuard } from "@openzeppelin/contracts/utils/ReentrancyGuard.sol";
import { Dollar } from "../src/Dollar.sol";
import { AWAY, HOME, OddToken, vm } from "./Fixtures.sol";

address constant ALICE = address(0xa11ce);
address constant BOB = address(0xb0b);

address constant MESSENGER = 0x4200000000000000000000000000000000000023;

/// Has its name and its symbol as bytes32, as MKR does.
contract OldToken is OddToken {
    bytes32 public constant name = "Maker";
    bytes32 public constant symbol = "MKR";
}

/// Has nothing that ERC-20 leaves optional, and burns all gas when it is asked.
contract BareToken {
    mapping(address => uint256) public balanceOf;

    fallback() external {
        assembly {
            invalid()
        }
    }
}

/// Needs much gas to tell its decimals.
contract SlowToken {
    mapping(address => uint256) public balanceOf;

    function decimals() external view returns (uint8) {
        uint256 end = gasleft() - 400_000;
        while (gasleft() > end) { }
        return 6;
    }
}

contract DeploymentTest {
    address token = address(new Dollar());

    function setUp() public {
        installSyncStandIn(HOME);
        deployWrappedToken(HOME, address(new OddToken())); // and with it the factory
    }

    function deploy(uint256 home, address underlying) external returns (WrappedToken) {
        return deployWrappedToken(home, underlying);
    }

    function deployAsInEarlierReleases() external view {
        deployWrappedToken(HOME, token, "Wrapped", "W", 6);
    }

    /// Whatever this app's compiler, settings and packages are. Another address here would be a second token for every user.
    function test_address_isFrozen() public view {
        vm.assertEq(address(WRAPPER_FACTORY), 0x09A2eDA55ab90A4DEede92012aDAf630d8882c09);
        vm.assertEq(WRAPPER_FACTORY.wrapperOf(902, address(0xdead)), 0x52ea735773e8a0c176886c8D9cb7983D1b2154D5);
    }

    function test_address_dependsOnTokenAndHomeChain() public {
        address expected = WRAPPER_FACTORY.wrapperOf(HOME, token);
        require(expected != WRAPPER_FACTORY.wrapperOf(AWAY, token), "home chain");
        require(expected != WRAPPER_FACTORY.wrapperOf(HOME, ALICE), "token");

        vm.mockCall(token, abi.encodeWithSignature("name()"), abi.encode("Another spelling"));
        vm.prank(ALICE);
        vm.assertEq(WRAPPER_FACTORY.deploy(HOME, token), expected);
        vm.assertEq(address(deployWrappedToken(HOME, token)), expected);
    }

    function test_metadata_comesFromTheHomeChain() public {
        vm.chainId(AWAY);
        WrappedToken wrapper = deployWrappedToken(HOME, token);
        vm.assertEq(_metadata(wrapper), abi.encode("Wrapped Dollar", "wUSD", 6));
        vm.assertEq(wrapper.homeChainId(), HOME);
        vm.assertEq(address(wrapper.underlying()), token);
    }

    function test_laterRenaming_reachesNoChain() public {
        deployWrappedToken(HOME, token);
        vm.mockCall(token, abi.encodeWithSignature("name()"), abi.encode("Renamed"));
        vm.assertEq(bytes(WRAPPER_FACTORY.deployAtHome(token).name), "Wrapped Dollar");
    }

    function test_unusualMetadata_isRead() public {
        vm.assertEq(_metadata(deployWrappedToken(HOME, address(new OldToken()))), abi.encode("Wrapped Maker", "wMKR", 6));
        vm.assertEq(_metadata(deployWrappedToken(HOME, address(new BareToken()))), abi.encode("Wrapped ", "w", 0));
    }

    function test_littleGas_hidesNoDecimals() public {
        address slow = address(new SlowToken());
        bytes memory call = abi.encodeCall(IWrapperFactory.deploy, (HOME, slow));
        bool deployed;
        for (uint256 gas = 50_000; !deployed; gas += 50_000) {
            (deployed,) = address(WRAPPER_FACTORY).call{ gas: gas }(call);
        }
        vm.assertEq(WrappedToken(WRAPPER_FACTORY.wrapperOf(HOME, slow)).decimals(), 6);
    }

    function test_order_isTakenOnlyFromTheFactoryOfTheHomeChain() public {
        IWrapperFactory.Order memory order = IWrapperFactory.Order(AWAY, ALICE, "Wrapped Alice", "wA", 7);
        bytes memory refusal = abi.encodePacked(IWrapperFactory.Unauthorized.selector);
        vm.etch(MESSENGER, hex"00");
        _messageFrom(address(WRAPPER_FACTORY), AWAY);
        vm.expectRevert(refusal);
        WRAPPER_FACTORY.relayOrder(order);

        (address[2] memory senders, uint256[2] memory sources) = ([BOB, address(WRAPPER_FACTORY)], [AWAY, 903]);
        for (uint256 i; i < senders.length; i++) {
            _messageFrom(senders[i], sources[i]);
            vm.expectRevert(refusal);
            vm.prank(MESSENGER);
            WRAPPER_FACTORY.relayOrder(order);
        }

        _messageFrom(address(WRAPPER_FACTORY), AWAY);
        vm.prank(MESSENGER);
        WRAPPER_FACTORY.relayOrder(order);
        vm.assertEq(_metadata(deployWrappedToken(AWAY, ALICE)), abi.encode("Wrapped Alice", "wA", 7));
    }

    function test_chain_answersOnlyForItsOwnTokens() public {
        IWrapperFactory.Order memory forged = IWrapperFactory.Order(HOME, token, "Forged", "F", 18);
        vm.mockCall(address(Sync.ROUTER), abi.encodePacked(ISyncRouterV2.tryCall.selector), abi.encode(true, abi.encode(forged)));
        vm.expectRevert(abi.encodePacked(IWrapperFactory.Unauthorized.selector));
        WRAPPER_FACTORY.deploy(AWAY, token);
    }

    function test_whatIsNoToken_isRefused() public {
        address[3] memory others = [ALICE, address(this), address(4)]; // the last is a precompile that answers anything
        for (uint256 i; i < others.length; i++) {
            vm.expectRevert(abi.encodeWithSelector(IWrapperFactory.NotAToken.selector, others[i]));
            WRAPPER_FACTORY.deploy(HOME, others[i]);
        }
    }

    function test_proxyOfRemoteToken_isRefused() public {
        address proxy = Sync.at(AWAY, token);
        vm.expectRevert(abi.encodeWithSelector(ISyncRouterV2.NotLocal.selector, proxy));
        WRAPPER_FACTORY.deploy(HOME, proxy);
    }

    function test_chainWithoutRouter_canBeHome() public {
        vm.etch(address(Sync.ROUTER), "");
        vm.assertEq(deployWrappedToken(HOME, token).decimals(), 6);
    }

    function test_chainWithoutDeployer_isRefused() public {
        vm.etch(address(WRAPPER_FACTORY), "");
        vm.etch(CREATE2_DEPLOYER, "");
        vm.expectRevert("WrappedToken: this chain lacks the deterministic deployment proxy");
        this.deploy(HOME, token);
    }

    function test_callOfEarlierReleases_namesItsStep() public {
        vm.expectRevert("deployWrappedToken takes only homeChainId and token, and gives another wrapper than before (changelog of v0.2.0, step 6 for apps)");
        this.deployAsInEarlierReleases();
    }

    function _messageFrom(address sender, uint256 source) private {
        vm.mockCall(MESSENGER, abi.encodeWithSignature("crossDomainMessageContext()"), abi.encode(sender, source));
    }

    function _metadata(WrappedToken wrapper) private view returns (bytes memory) {
        return abi.encode(wrapper.name(), wrapper.symbol(), wrapper.decimals());
    }
}

/// Each test begins with 1,000 tokens locked, of which this contract has 600 and Alice 400. It has 1,000 more to wrap.
contract WrappedTokenTest {
    OddToken token = new OddToken();
    WrappedToken wrapper;

    function setUp() public {
        installSyncStandIn(HOME);
        wrapper = deployWrappedToken(HOME, address(token));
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

    function test_transferToTheWrapper_isRefused() public {
        bytes memory refusal = abi.encodeWithSelector(IERC20Errors.ERC20InvalidReceiver.selector, wrapper);
        vm.expectRevert(refusal);
        wrapper.transfer(address(wrapper), 1);
        wrapper.approve(address(this), 1);
        vm.expectRevert(refusal);
        wrapper.transferFrom(address(this), address(wrapper), 1);
        vm.expectRevert(refusal);
        Tokens.BRIDGE.transferERC20(address(wrapper), address(wrapper), 1, AWAY);
    }

    function test_permit_approvesOnce_onOneChain() public {
        address owner = vm.addr(1);
        wrapper.transfer(owner, 50);
        bytes32 domainType = keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)");
        bytes32 domain = keccak256(abi.encode(domainType, keccak256(bytes(wrapper.name())), keccak256("1"), HOME, wrapper));
        bytes32 permitType = keccak256("Permit(address owner,address spender,uint256 value,uint256 nonce,uint256 deadline)");
        bytes32 permit = keccak256(abi.encode(permitType, owner, BOB, 50, 0, block.timestamp));
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(1, keccak256(abi.encodePacked(hex"1901", domain, permit)));
        bytes memory call = abi.encodeCall(wrapper.permit, (owner, BOB, 50, block.timestamp, v, r, s));

        vm.chainId(AWAY);
        require(!_succeeds(call), "valid on another chain");
        vm.chainId(HOME);
        require(_succeeds(call), "not valid");
        require(!_succeeds(call), "valid twice");
        vm.prank(BOB);
        wrapper.transferFrom(owner, BOB, 50);
        vm.assertEq(wrapper.nonces(owner), 1);
        require(wrapper.DOMAIN_SEPARATOR() == domain, "another domain");
    }

    /// Apps reach the wrappers of v0.1.6 through the same interface.
    function test_interface_isThatOfEarlierWrappers() public view {
        vm.assertEq(abi.encodeCall(wrapper.wrap, (BOB, 1)), abi.encodeWithSignature("wrap(address,uint256)", BOB, 1));
        vm.assertEq(abi.encodeCall(wrapper.unwrap, (BOB, 1, 2)), abi.encodeWithSignature("unwrap(address,uint256,uint256)", BOB, 1, 2));
        vm.assertEq(abi.encodeCall(wrapper.homeChainId, ()), abi.encodeWithSignature("homeChainId()"));
        vm.assertEq(abi.encodeCall(wrapper.underlying, ()), abi.encodeWithSignature("underlying()"));
        vm.assertEq(abi.encodeCall(wrapper.locked, ()), abi.encodeWithSignature("locked()"));
    }

    function _succeeds(bytes memory call) private returns (bool ok) {
        (ok,) = address(wrapper).call(call);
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
