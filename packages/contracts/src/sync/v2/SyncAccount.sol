// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Libraries
import { ECDSA } from "@openzeppelin/contracts-v5/utils/cryptography/ECDSA.sol";
import { Sync as First } from "../Sync.sol";
import { Sync } from "./Sync.sol";
import { isTokenHook } from "./SyncProxyV2.sol";

// Interfaces
import { IERC1271 } from "@openzeppelin/contracts-v5/interfaces/IERC1271.sol";
import { ISyncRouterV2 } from "./ISyncRouterV2.sol";
import { IModuleHost } from "./Modules.sol";

/// @notice Whether an account's key has signed a digest, in the strict form.
function signedByKey(address _account, bytes32 _digest, bytes memory _signature) pure returns (bool) {
    (address signer, ECDSA.RecoverError failure,) = ECDSA.tryRecover(_digest, _signature);
    return failure == ECDSA.RecoverError.NoError && signer == _account;
}

/// @title SyncAccount
/// @notice The EIP-7702 delegate with which a key's account makes the calls of intents that the key has signed. It has no
///         storage and needs no setup. The account still receives and signs what it could without code.
contract SyncAccount is IModuleHost, IERC1271 {
    /// @notice SyncIntents, which creates this contract.
    address internal immutable ENTRY = msg.sender;

    receive() external payable { }

    fallback(bytes calldata) external payable returns (bytes memory result_) {
        if (isTokenHook(msg.sig)) return abi.encode(msg.sig);
    }

    /// @inheritdoc IModuleHost
    function isModuleEnabled(address _module) external view returns (bool) {
        return _module == ENTRY;
    }

    /// @inheritdoc IModuleHost
    function execTransactionFromModuleReturnData(
        address _to,
        uint256 _value,
        bytes calldata _data,
        uint8 _operation
    )
        external
        returns (bool ok_, bytes memory result_)
    {
        if (msg.sender != ENTRY || _operation != 0) revert ISyncRouterV2.Unauthorized();
        return _to.call{ value: _value }(_data);
    }

    /// @inheritdoc IERC1271
    /// @dev This account's proxies pass the question on. Digests such as Permit2's do not name the owner, so an answer
    ///      would make what the key has signed for its account on another chain count for its proxy there too.
    function isValidSignature(bytes32 _digest, bytes calldata _signature) external view returns (bytes4) {
        bool remote = _calledByProxyOf(address(Sync.ROUTER)) || _calledByProxyOf(address(First.ROUTER));
        return !remote && signedByKey(address(this), _digest, _signature) ? msg.sig : bytes4(0xffffffff);
    }

    function _calledByProxyOf(address _router) private view returns (bool) {
        if (_router.code.length == 0) return false;
        (, address account) = ISyncRouterV2(_router).originOf(msg.sender);
        return account != msg.sender;
    }
}
