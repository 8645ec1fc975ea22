// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Libraries
import { ERC165Checker } from "@openzeppelin/contracts-v5/utils/introspection/ERC165Checker.sol";
import { Predeploys } from "@optimism/src/libraries/Predeploys.sol";
import { Sync } from "./Sync.sol";

// Interfaces
import { IERC7802 } from "interfaces/L2/IERC7802.sol";
import { IL2ToL2CrossDomainMessenger } from "interfaces/L2/IL2ToL2CrossDomainMessenger.sol";
import { ITokenBridge } from "./ITokenBridge.sol";

/// @title TokenBridge
/// @notice Burns ERC-7802 tokens, and has its twin at the same address of another chain mint them. It has no owner and
///         no state. Its messages need neither the router nor a shared sequencer, so tokens move when operators are gone.
contract TokenBridge is ITokenBridge {
    IL2ToL2CrossDomainMessenger private constant MESSENGER =
        IL2ToL2CrossDomainMessenger(Predeploys.L2_TO_L2_CROSS_DOMAIN_MESSENGER);

    /// @inheritdoc ITokenBridge
    function transferERC20(address _token, address _to, uint256 _amount, uint256 _chainId) external {
        (bool ok, bytes memory why) = Sync.ROUTER.tryCall(_chainId, address(this), 0, _burn(_token, _to, _amount, _chainId));
        if (ok) return;
        assembly ("memory-safe") {
            revert(add(why, 32), mload(why))
        }
    }

    /// @inheritdoc ITokenBridge
    function sendERC20(address _token, address _to, uint256 _amount, uint256 _chainId) external returns (bytes32) {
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
        IERC7802(_token).crosschainMint(_to, _amount);
    }

    /// @return order_ The call that makes the twin mint.
    function _burn(address _token, address _to, uint256 _amount, uint256 _chainId) private returns (bytes memory order_) {
        if (_to == address(0)) revert ZeroAddress();
        _requireERC7802(_token);

        emit SendERC20(_token, msg.sender, _to, _amount, _chainId);
        IERC7802(_token).crosschainBurn(msg.sender, _amount);
        return abi.encodeCall(this.relayERC20, (_token, msg.sender, _to, _amount));
    }

    /// @dev A contract with a fallback, such as WETH, would accept a burn or a mint, and do nothing.
    function _requireERC7802(address _token) private view {
        if (!ERC165Checker.supportsERC165InterfaceUnchecked(_token, type(IERC7802).interfaceId)) revert InvalidERC7802();
    }
}
