// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import { installSyncStandIn } from "@op-shared-sequencer/sdk/contracts/v2/testing/SyncStandInV2.sol";
import { Tokens } from "@op-shared-sequencer/sdk/contracts/v2/Tokens.sol";
import { WrappedToken, deployWrappedToken } from "@op-shared-sequencer/sdk/contracts/v2/WrappedToken.sol";
import { Math } from "@openzeppelin/contracts/utils/math/Math.sol";
import { AWAY, HOME, OddToken, vm } from "./Fixtures.sol";

uint160 constant USERS = 3;

function user(uint256 seed) pure returns (address) {
    return address(0x1000 + uint160(seed % USERS));
}

/// What the fuzzer calls: users who wrap, bridge and unwrap, and a token that changes its habits in between.
contract Handler {
    OddToken public immutable token;
    WrappedToken public immutable wrapper;

    /// What rebases and seizures have taken from the wrapper.
    uint256 public taken;

    /// No user's action may leave less behind each wrapped token, up to the one token that it stands for.
    modifier harmsNobody() {
        uint256 owed = wrapper.locked();
        uint256 backing = Math.min(held(), owed);
        _;
        vm.assertGe(held() * owed, backing * wrapper.locked());
    }

    constructor(OddToken token_, WrappedToken wrapper_) {
        (token, wrapper) = (token_, wrapper_);
        for (uint256 i; i < USERS; i++) {
            token.setBalance(user(i), 1e30);
            vm.prank(user(i));
            token.approve(address(wrapper), type(uint256).max);
        }
    }

    function held() public view returns (uint256) {
        return token.balanceOf(address(wrapper));
    }

    function wrap(uint8 from, uint8 to, uint64 amount) external harmsNobody {
        bool healthy = _isHealthy(user(from));
        bool short = held() < wrapper.locked();
        uint256 tokens = token.balanceOf(user(from));
        uint256 wrapped = wrapper.balanceOf(user(to));
        vm.prank(user(from));
        try wrapper.wrap(user(to), amount) {
            require(!short, "a deposit has paid for the loss of others");
            vm.assertEq(tokens - token.balanceOf(user(from)), amount);
            vm.assertEq(wrapper.balanceOf(user(to)) - wrapped, amount);
        } catch {
            require(!healthy, "a healthy token was not wrapped");
        }
    }

    function unwrap(uint8 from, uint8 to, uint256 amount, uint64 maxLoss, bool exact) external harmsNobody {
        bool healthy = _isHealthy(user(to));
        uint256 tokens = token.balanceOf(user(to));
        uint256 wrapped = wrapper.balanceOf(user(from));
        amount %= wrapped + 1;
        if (exact) maxLoss = 0;
        vm.prank(user(from));
        try wrapper.unwrap(user(to), amount, maxLoss) {
            uint256 burnt = wrapped - wrapper.balanceOf(user(from));
            uint256 received = token.balanceOf(user(to)) - tokens;
            vm.assertGe(burnt, received);
            vm.assertGe(healthy ? 0 : maxLoss, burnt - received);
        } catch {
            require(!healthy, "a healthy token was not unwrapped");
        }
    }

    function bridge(uint8 from, uint8 to, uint256 amount, bool outwards) external harmsNobody {
        amount %= wrapper.balanceOf(user(from)) + 1;
        vm.chainId(outwards ? HOME : AWAY);
        vm.prank(user(from));
        Tokens.BRIDGE.transferERC20(address(wrapper), user(to), amount, outwards ? AWAY : HOME);
        vm.chainId(HOME);
    }

    /// Multiplies the wrapper's balance by a half to one and a half.
    function rebase(uint8 percent) external {
        uint256 balance = held() * (50 + uint256(percent) % 101) / 100;
        taken += Math.saturatingSub(held(), balance);
        token.setBalance(address(wrapper), balance);
    }

    /// Gives the token one habit, or half of the time none, so that users get something done.
    function changeHabit(uint8 habit, uint8 seed) external {
        recover();
        habit %= 12;
        if (habit == 0) token.setFees(seed % 10, 0);
        if (habit == 1) token.setFees(0, seed % 10);
        if (habit == 2) token.setAnswer(OddToken.Answer.Nothing);
        if (habit == 3) token.setAnswer(OddToken.Answer.False);
        if (habit == 4) token.setBlocked(user(seed), true);
        if (habit == 5) token.setBlocked(address(wrapper), true);
    }

    function recover() public {
        token.setFees(0, 0);
        token.setAnswer(OddToken.Answer.True);
        token.setBlocked(address(wrapper), false);
        for (uint256 i; i < USERS; i++) {
            token.setBlocked(user(i), false);
        }
    }

    function _isHealthy(address account) private view returns (bool) {
        bool free = token.fee() == 0 && token.surcharge() == 0;
        bool blocked = token.blocked(account) || token.blocked(address(wrapper));
        return free && !blocked && token.answer() != OddToken.Answer.False && held() >= wrapper.locked();
    }
}

/// The stand-in's chains share one state, so the wrapper's supply here is that of all chains.
contract WrappedTokenInvariants {
    OddToken token = new OddToken();
    WrappedToken wrapper;
    Handler handler;

    function setUp() public {
        installSyncStandIn(HOME);
        wrapper = deployWrappedToken(HOME, address(token));
        handler = new Handler(token, wrapper);
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(handler);
    }

    function invariant_supplyIsLocked_andBackedButForWhatTheTokenTook() public view {
        vm.assertEq(wrapper.totalSupply(), wrapper.locked());
        vm.assertGe(handler.held() + handler.taken(), wrapper.locked());
    }

    /// Whatever has happened, all holders can leave with their share, also the last.
    function afterInvariant() public {
        handler.recover();
        uint256 owed = wrapper.locked();
        uint256 backing = Math.min(handler.held(), owed);
        for (uint256 i; i < USERS; i++) {
            uint256 balance = wrapper.balanceOf(user(i));
            if (balance == 0) continue;
            uint256 share = balance * backing / owed;
            uint256 had = token.balanceOf(user(i));
            if (share == 0) continue;
            vm.prank(user(i));
            wrapper.unwrap(user(i), share, balance - share);
            vm.assertEq(token.balanceOf(user(i)) - had, share);
        }
    }
}
