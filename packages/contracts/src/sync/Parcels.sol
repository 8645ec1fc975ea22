// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Libraries
import { SafeTransferLib } from "@solady-v0.0.245/utils/SafeTransferLib.sol";
import { Predeploys } from "@optimism/src/libraries/Predeploys.sol";

// Interfaces
import { IL2ToL2CrossDomainMessenger, Identifier } from "interfaces/L2/IL2ToL2CrossDomainMessenger.sol";
import { ISuperchainETHBridge } from "interfaces/L2/ISuperchainETHBridge.sol";
import { ISuperchainTokenBridge } from "interfaces/L2/ISuperchainTokenBridge.sol";
import { ISyncRouter } from "./ISyncRouter.sol";
import { Tape } from "./Tape.sol";

/// @title Parcels
/// @notice Moves ether (token zero) and SuperchainERC20 by the standard bridges. The message is part of a hop, so it is
///         relayed exactly when it was sent, and only if it was.
library Parcels {
    IL2ToL2CrossDomainMessenger private constant MESSENGER =
        IL2ToL2CrossDomainMessenger(Predeploys.L2_TO_L2_CROSS_DOMAIN_MESSENGER);

    /// @notice Sends the router's ether, or the caller's tokens.
    /// @return nonce_ Of the message.
    function send(uint256 _chainId, address _to, address _token, uint256 _amount) internal returns (uint256 nonce_) {
        bool ok;
        bytes memory why;
        if (_token == address(0)) {
            (ok, why) = Predeploys.SUPERCHAIN_ETH_BRIDGE.call{ value: _amount }(
                abi.encodeCall(ISuperchainETHBridge.sendETH, (_to, _chainId))
            );
        } else if (SafeTransferLib.trySafeTransferFrom(_token, msg.sender, address(this), _amount)) {
            (ok, why) = Predeploys.SUPERCHAIN_TOKEN_BRIDGE.call(
                abi.encodeCall(ISuperchainTokenBridge.sendERC20, (_token, _to, _amount, _chainId))
            );
        }
        // Wrapped, so that a token cannot pose as a proved revert. A chain without the bridge returns no message hash.
        if (!ok || why.length != 32) revert ISyncRouter.SendFailed(why);
        return MESSENGER.messageNonce() - 1;
    }

    /// @notice Relays the message that send has made on the hop's source.
    function relay(
        Tape.Hop memory _hop,
        address _to,
        address _token,
        uint256 _amount,
        uint256 _nonce
    )
        internal
        returns (bool ok_, bytes memory why_)
    {
        (address bridge, bytes memory message) = _token == address(0)
            ? (Predeploys.SUPERCHAIN_ETH_BRIDGE, abi.encodeCall(ISuperchainETHBridge.relayETH, (address(this), _to, _amount)))
            : (
                Predeploys.SUPERCHAIN_TOKEN_BRIDGE,
                abi.encodeCall(ISuperchainTokenBridge.relayERC20, (_token, address(this), _to, _amount))
            );
        if (bridge.code.length == 0) return (false, "");
        message = bytes.concat(
            abi.encode(IL2ToL2CrossDomainMessenger.SentMessage.selector, block.chainid, bridge, _nonce),
            abi.encode(bridge, message)
        );
        Identifier memory id = Identifier(address(MESSENGER), _hop.number, _hop.logIndex, block.timestamp, _hop.from);
        return address(MESSENGER).call(abi.encodeCall(MESSENGER.relayMessage, (id, message)));
    }
}
