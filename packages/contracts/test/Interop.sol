// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Test } from "forge-std/Test.sol";
import { Vm } from "forge-std/Vm.sol";
import { Predeploys } from "@optimism/src/libraries/Predeploys.sol";
import { ICrossL2Inbox, Identifier } from "interfaces/L2/ICrossL2Inbox.sol";

interface IMessenger {
    function version() external view returns (string memory);
    function initialize(uint256 _expiryPeriod) external;
    function sendMessage(uint256 _chainId, address _target, bytes calldata _message) external returns (bytes32);
    function relayMessage(Identifier calldata _id, bytes calldata _payload) external returns (bytes memory);
    function expireMessage(bytes32 _message, uint256 _undeliveredAt) external;
    function expiredMessages(bytes32 _message) external view returns (bool);
}

interface IEtherBridge {
    function sendETH(address _to, uint256 _chainId) external payable returns (bytes32);
    function refundETH(uint256 _chainId, uint256 _nonce, address _to, uint256 _amount) external;
}

/// @notice The messenger and the ether bridge that chains run, as `make contracts` has compiled them. All chains share this
///         EVM's state, and the chain ID says which one it is. That a message was really sent is CrossL2Inbox's to check,
///         which is mocked here and real in op-e2e/system.
abstract contract Interop is Test {
    IMessenger internal constant MESSENGER = IMessenger(Predeploys.L2_TO_L2_CROSS_DOMAIN_MESSENGER);
    IEtherBridge internal constant ETHER_BRIDGE = IEtherBridge(Predeploys.SUPERCHAIN_ETH_BRIDGE);
    uint256 internal constant EXPIRY_PERIOD = 8 days;

    bytes32 private constant ADMIN_SLOT = bytes32(uint256(keccak256("eip1967.proxy.admin")) - 1);

    function installInterop() internal {
        vm.etch(address(MESSENGER), vm.getDeployedCode("predeploys/L2ToL2CrossDomainMessenger.json"));
        vm.etch(address(ETHER_BRIDGE), vm.getDeployedCode("predeploys/SuperchainETHBridge.json"));
        vm.etch(Predeploys.ETH_LIQUIDITY, vm.getDeployedCode("predeploys/ETHLiquidity.json"));
        vm.store(address(MESSENGER), ADMIN_SLOT, bytes32(uint256(uint160(address(this)))));
        MESSENGER.initialize(EXPIRY_PERIOD);
        vm.mockCall(Predeploys.CROSS_L2_INBOX, abi.encodeWithSelector(ICrossL2Inbox.validateMessage.selector), "");
    }

    /// @notice Executes on a chain what the logs say was sent to it, as a relay step of a bundle does.
    function relay(uint256 _from, uint256 _to, Vm.Log[] memory _logs) internal returns (uint256 relayed_) {
        vm.chainId(_to);
        for (uint256 i = 0; i < _logs.length; i++) {
            if (_logs[i].emitter != address(MESSENGER)) continue;
            bytes memory payload = abi.encodePacked(_logs[i].topics, _logs[i].data);
            MESSENGER.relayMessage(Identifier(_logs[i].emitter, block.number, i, block.timestamp, _from), payload);
            relayed_++;
        }
    }

    /// @notice Reports from L1 that a message of this block was still not relayed after the expiry period.
    function expire(bytes32 _message) internal {
        address l1 = makeAddr("L1CrossDomainMessenger");
        vm.mockCall(Predeploys.L2_CROSS_DOMAIN_MESSENGER, abi.encodeWithSignature("xDomainMessageSender()"), abi.encode(l1));
        vm.mockCall(Predeploys.L2_CROSS_DOMAIN_MESSENGER, abi.encodeWithSignature("otherMessenger()"), abi.encode(l1));
        vm.prank(Predeploys.L2_CROSS_DOMAIN_MESSENGER);
        MESSENGER.expireMessage(_message, block.timestamp + EXPIRY_PERIOD + 1);
        assertTrue(MESSENGER.expiredMessages(_message));
    }
}
