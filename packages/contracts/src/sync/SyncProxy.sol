// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Interfaces
import { ISyncRouter } from "./ISyncRouter.sol";

/// @notice The router's entry for its proxies.
interface ISyncProxyRouter {
    /// @notice Makes a call that a proxy has received. The router believes the proxy about who made it.
    function proxied(
        address _sender,
        bool _withValue,
        bytes calldata _data
    )
        external
        returns (bool ok_, bytes memory result_);
}

/// @title SyncProxy
/// @notice The code behind all proxies, which are its clones. A proxy stands for an account of some chain: calls to it go
///         to the account, and calls of the account come from it.
/// @dev    It has no functions, as each would hide one of the account's.
contract SyncProxy {
    /// @notice Begins the router's order to call, and is followed by the address, the value and the data, packed. The
    ///         router also calls addresses that users choose, but never with this selector.
    bytes4 internal constant FORWARD = bytes4(keccak256("SyncProxy.forward"));

    address internal immutable ROUTER = msg.sender;

    /// @notice There is no receive: empty calldata without ether is a remote call like any other.
    fallback(bytes calldata _input) external payable returns (bytes memory result_) {
        bool ok;
        if (msg.value > 0 && _input.length == 0) {
            return ""; // the ether stays here, for the account to act with
        } else if (msg.sender == ROUTER) {
            address to = address(bytes20(_input[4:24]));
            bytes calldata data = _input[56:];
            if (msg.sig != FORWARD || (to == ROUTER && bytes4(data) == ISyncProxyRouter.proxied.selector)) {
                revert ISyncRouter.Unauthorized();
            }
            (ok, result_) = to.call{ value: uint256(bytes32(_input[24:56])) }(data);
        } else {
            (ok, result_) = ISyncProxyRouter(ROUTER).proxied(msg.sender, msg.value > 0, _input);
        }
        if (!ok) {
            assembly ("memory-safe") {
                revert(add(result_, 32), mload(result_))
            }
        }
    }
}
