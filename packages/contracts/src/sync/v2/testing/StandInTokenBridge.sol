// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Contracts
import { bubble } from "../../testing/StandInProxies.sol";

// Libraries
import { Sync } from "../Sync.sol";

// Interfaces
import { ITokenBridge } from "../ITokenBridge.sol";

/// @notice ERC-7802. Its name differs from the standard's, which apps import from elsewhere.
interface IStandInToken {
    function crosschainMint(address _to, uint256 _amount) external;
    function crosschainBurn(address _from, uint256 _amount) external;
}

/// @notice What the bridge needs of L2ToL2CrossDomainMessenger.
interface IStandInMessenger {
    function sendMessage(uint256 _destination, address _target, bytes calldata _message) external returns (bytes32);
    function crossDomainMessageContext() external view returns (address sender_, uint256 source_);
}

/// @title StandInTokenBridge
/// @notice TokenBridge for forge tests. The real one's source needs upstream's contracts and one compiler version, which an
///         app does not have. A test gives both the same calls, and compares their results and events.
contract StandInTokenBridge is ITokenBridge {
    IStandInMessenger private constant MESSENGER = IStandInMessenger(0x4200000000000000000000000000000000000023);

    /// @inheritdoc ITokenBridge
    function transferERC20(address _token, address _to, uint256 _amount, uint256 _chainId) external {
        (bool ok, bytes memory why) = Sync.ROUTER.tryCall(_chainId, address(this), 0, _burn(_token, _to, _amount, _chainId));
        if (!ok) bubble(why);
    }

    /// @inheritdoc ITokenBridge
    function sendERC20(address _token, address _to, uint256 _amount, uint256 _chainId) external returns (bytes32) {
        require(address(MESSENGER).code.length > 0, "SyncStandIn: sendERC20 needs the messenger: mock its sendMessage, or use sharedseq-dev");
        return MESSENGER.sendMessage(_chainId, address(this), _burn(_token, _to, _amount, _chainId));
    }

    /// @inheritdoc ITokenBridge
    function relayERC20(address _token, address _from, address _to, uint256 _amount) external {
        address caller;
        uint256 source;
        if (msg.sender == address(MESSENGER)) (caller, source) = MESSENGER.crossDomainMessageContext();
        else (source, caller) = Sync.ROUTER.originOf(msg.sender);
        if (caller != address(this) || source == block.chainid) revert Unauthorized();
        _requireERC7802(_token);

        emit RelayERC20(_token, _from, _to, _amount, source);
        IStandInToken(_token).crosschainMint(_to, _amount);
    }

    function _burn(address _token, address _to, uint256 _amount, uint256 _chainId) private returns (bytes memory order_) {
        if (_to == address(0)) revert ZeroAddress();
        _requireERC7802(_token);

        emit SendERC20(_token, msg.sender, _to, _amount, _chainId);
        IStandInToken(_token).crosschainBurn(msg.sender, _amount);
        return abi.encodeCall(this.relayERC20, (_token, msg.sender, _to, _amount));
    }

    /// @dev ERC-165 gives the question 30,000 gas.
    function _requireERC7802(address _token) private view {
        bytes memory question = abi.encodeWithSignature("supportsInterface(bytes4)", type(IStandInToken).interfaceId);
        (bool ok, bytes memory answer) = _token.staticcall{ gas: 30_000 }(question);
        if (!ok || answer.length < 32 || bytes32(answer) == 0) revert InvalidERC7802();
    }
}
