// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

interface Vm {
    function addr(uint256 key) external pure returns (address);
    function assertEq(uint256 left, uint256 right) external pure;
    function assertEq(address left, address right) external pure;
    function assertEq(bytes calldata left, bytes calldata right) external pure;
    function assertGe(uint256 left, uint256 right) external pure;
    function chainId(uint256 id) external;
    function etch(address account, bytes calldata code) external;
    function expectEmit() external;
    function expectRevert(bytes calldata data) external;
    function mockCall(address callee, bytes calldata data, bytes calldata result) external;
    function prank(address sender) external;
    function sign(uint256 key, bytes32 digest) external pure returns (uint8 v, bytes32 r, bytes32 s);
}

Vm constant vm = Vm(address(uint160(uint256(keccak256("hevm cheat code")))));

uint256 constant HOME = 902;
uint256 constant AWAY = 901;

/// An ERC-20 that a test can give the habits of real ones, at any time.
contract OddToken {
    /// What a transfer returns.
    enum Answer {
        True,
        Nothing,
        False
    }

    uint8 public constant decimals = 6;

    mapping(address => uint256) public balanceOf;
    mapping(address => mapping(address => uint256)) public allowance;
    mapping(address => bool) public blocked;
    Answer public answer;

    /// In percent. The first is taken from what arrives, and the second from the sender, on top.
    uint256 public fee;
    uint256 public surcharge;

    address private hook;
    bytes private hookData;

    /// Mints, rebases or seizes.
    function setBalance(address account, uint256 amount) external {
        balanceOf[account] = amount;
    }

    function setBlocked(address account, bool isBlocked) external {
        blocked[account] = isBlocked;
    }

    function setAnswer(Answer newAnswer) external {
        answer = newAnswer;
    }

    function setFees(uint256 newFee, uint256 newSurcharge) external {
        (fee, surcharge) = (newFee, newSurcharge);
    }

    /// The next transfer first makes this call, as ERC-777 does.
    function setHook(address target, bytes calldata data) external {
        (hook, hookData) = (target, data);
    }

    function approve(address spender, uint256 amount) external returns (bool) {
        allowance[msg.sender][spender] = amount;
        return true;
    }

    function transfer(address to, uint256 amount) external returns (bool) {
        return _move(msg.sender, to, amount);
    }

    function transferFrom(address from, address to, uint256 amount) external returns (bool) {
        allowance[from][msg.sender] -= amount;
        return _move(from, to, amount);
    }

    function _move(address from, address to, uint256 amount) private returns (bool) {
        if (answer == Answer.False) return false;
        require(!blocked[from] && !blocked[to], "blocked");
        _callHook();
        balanceOf[from] -= amount + amount * surcharge / 100;
        balanceOf[to] += amount - amount * fee / 100;
        if (answer == Answer.True) return true;
        assembly {
            stop()
        }
    }

    function _callHook() private {
        address target = hook;
        if (target == address(0)) return;
        hook = address(0);
        (bool ok, bytes memory why) = target.call(hookData);
        if (ok) return;
        assembly {
            revert(add(why, 32), mload(why))
        }
    }
}
