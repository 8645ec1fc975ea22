// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Libraries
import { Frames } from "./Frames.sol";

// Interfaces
import { IERC721Receiver } from "@openzeppelin/contracts-v5/token/ERC721/IERC721Receiver.sol";
import { IERC1155Receiver } from "@openzeppelin/contracts-v5/token/ERC1155/IERC1155Receiver.sol";
import { ISyncRouterV2 } from "./ISyncRouterV2.sol";

// Begins the router's order to call, and is followed by the address, the value and the data, packed. The router also calls
// entries that anybody chooses, but never with this selector.
bytes4 constant FORWARD = bytes4(keccak256("SyncProxy.forward"));

/// @notice Whether a token asks with this selector before it is transferred to a contract. The selector is also the yes.
function isTokenHook(bytes4 _selector) pure returns (bool) {
    return _selector == IERC721Receiver.onERC721Received.selector
        || _selector == IERC1155Receiver.onERC1155Received.selector
        || _selector == IERC1155Receiver.onERC1155BatchReceived.selector;
}

/// @title SyncProxyV2
/// @notice The code behind all proxies, which are its clones. A proxy stands for an account of some chain: calls to it go
///         to the account, and calls of the account come from it.
/// @dev    It has no functions, as each would hide one of the account's. Calls without data end in the clone.
contract SyncProxyV2 {
    address internal immutable ROUTER = msg.sender;

    fallback(bytes calldata _input) external payable returns (bytes memory result_) {
        bool ok;
        if (msg.sender == ROUTER) {
            address to = address(bytes20(_input[4:24]));
            bytes calldata data = _input[56:];
            // The router believes what a proxy tells it about its caller.
            if (msg.sig != FORWARD || (to == ROUTER && bytes4(data) == ISyncRouterV2.proxied.selector)) {
                revert ISyncRouterV2.Unauthorized();
            }
            (ok, result_) = to.call{ value: uint256(bytes32(_input[24:56])) }(data);
        } else if (isTokenHook(msg.sig)) {
            return abi.encode(msg.sig); // also in an execution, so that no leader can choose
        } else {
            (ok, result_) = ROUTER.call{ value: msg.value }(abi.encodeCall(ISyncRouterV2.proxied, (msg.sender, _input)));
        }
        Frames.end(ok, result_);
    }
}
