// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Test } from "forge-std/Test.sol";
import { Vm } from "forge-std/Vm.sol";
import { InteropTestTokenV2 } from "@shared-sequencer/src/InteropTestTokenV2.sol";
import { ITokenBridge } from "@shared-sequencer/src/sync/v2/ITokenBridge.sol";
import { Sync } from "@shared-sequencer/src/sync/v2/Sync.sol";
import { installSyncStandIn } from "@shared-sequencer/src/sync/v2/testing/SyncStandInV2.sol";
import { TokenBridge } from "@shared-sequencer/src/sync/v2/TokenBridge.sol";
import { Tokens } from "@shared-sequencer/src/sync/v2/Tokens.sol";

/// @notice Accepts every call, as WETH does.
contract Agreeable {
    fallback() external { }
}

contract StandInTokenBridge_Test is Test {
    address constant MESSENGER = 0x4200000000000000000000000000000000000023;
    address constant BRIDGE = address(Tokens.BRIDGE);
    address constant USER = address(0xa11ce);

    InteropTestTokenV2 token = new InteropTestTokenV2();
    address agreeable = address(new Agreeable());

    function setUp() public {
        installSyncStandIn(901);
        token.mint(address(this), 100);
    }

    function test_tokens_goAndComeHome() public {
        address proxy = Tokens.offer(address(token), USER, 30, 902);
        assertEq(token.balanceOf(proxy), 30);
        assertEq(token.allowance(proxy, USER), 30);
        Tokens.bringHome(address(token), USER, 20, 902);
        assertEq(token.balanceOf(proxy), 10);
        assertEq(token.balanceOf(USER), 20);
    }

    function test_existingBridge_stays() public {
        vm.etch(BRIDGE, type(TokenBridge).runtimeCode);
        installSyncStandIn(901);
        assertEq(BRIDGE.code, type(TokenBridge).runtimeCode);
    }

    function test_message_withoutMessenger_saysWhatToDo() public {
        vm.expectRevert("SyncStandIn: sendERC20 needs the messenger: mock its sendMessage, or use sharedseq-dev");
        Tokens.BRIDGE.sendERC20(address(token), USER, 1, 902);
    }

    function testFuzz_transfer_isLikeTheRealOne(uint8 _token, bool _toNobody, uint8 _amount, bool _sameChain) public {
        bytes memory data = abi.encodeCall(ITokenBridge.transferERC20, (_pick(_token), _toNobody ? address(0) : USER, _amount, _sameChain ? 901 : 902));
        _compare(address(this), data);
    }

    function testFuzz_send_isLikeTheRealOne(uint8 _token, bool _toNobody, uint8 _amount) public {
        address to = _toNobody ? address(0) : USER;
        // The messenger takes only the right message.
        bytes memory order = abi.encodeCall(ITokenBridge.relayERC20, (_pick(_token), address(this), to, _amount));
        vm.etch(MESSENGER, hex"5f5ffd");
        vm.mockCall(MESSENGER, abi.encodeWithSignature("sendMessage(uint256,address,bytes)", 902, BRIDGE, order), abi.encode(7));
        _compare(address(this), abi.encodeCall(ITokenBridge.sendERC20, (_pick(_token), to, _amount, 902)));
    }

    function testFuzz_relay_isLikeTheRealOne(uint8 _token, bool _byMessage, bool _fromBridge, bool _sameChain) public {
        address sender = _fromBridge ? BRIDGE : USER;
        uint256 source = _sameChain ? 901 : 902;
        vm.etch(MESSENGER, hex"5f5ffd");
        vm.mockCall(MESSENGER, abi.encodeWithSignature("crossDomainMessageContext()"), abi.encode(sender, source));
        address caller = _byMessage ? MESSENGER : Sync.at(source, sender);
        _compare(caller, abi.encodeCall(ITokenBridge.relayERC20, (_pick(_token), address(this), USER, 5)));
    }

    /// @notice Makes a call, and reverts with all that it has shown.
    function observe(address _caller, bytes memory _data) external {
        vm.recordLogs();
        vm.prank(_caller);
        (bool ok, bytes memory result) = BRIDGE.call(_data);
        Vm.Log[] memory logs = vm.getRecordedLogs();
        bytes memory seen = abi.encode(ok, result, logs, token.balanceOf(address(this)), token.balanceOf(USER));
        assembly ("memory-safe") {
            revert(add(seen, 32), mload(seen))
        }
    }

    function _compare(address _caller, bytes memory _data) private {
        bytes memory observation = abi.encodeCall(this.observe, (_caller, _data));
        (, bytes memory ofStandIn) = address(this).call(observation);
        vm.etch(BRIDGE, type(TokenBridge).runtimeCode);
        (, bytes memory ofReal) = address(this).call(observation);
        assertGe(ofReal.length, 7 * 32, "observe has failed");
        assertEq(ofStandIn, ofReal);
    }

    function _pick(uint8 _seed) private view returns (address) {
        address[4] memory tokens = [address(token), address(token), agreeable, USER];
        return tokens[_seed % 4];
    }
}
