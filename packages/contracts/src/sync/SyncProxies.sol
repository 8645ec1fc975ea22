// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { SyncProxy } from "./SyncProxy.sol";

// Libraries
import { LibClone } from "@solady-v0.0.245/utils/LibClone.sol";
import { SafeCastLib } from "@solady-v0.0.245/utils/SafeCastLib.sol";

// Interfaces
import { IERC721Receiver } from "@openzeppelin/contracts-v5/token/ERC721/IERC721Receiver.sol";
import { IERC1155Receiver } from "@openzeppelin/contracts-v5/token/ERC1155/IERC1155Receiver.sol";
import { ISyncRouter } from "./ISyncRouter.sol";

/// @title SyncProxies
/// @notice The part of the router that makes proxies, and calls through them.
abstract contract SyncProxies is ISyncRouter {
    /// @notice See SyncProxy.
    bytes4 internal constant FORWARD = bytes4(keccak256("SyncProxy.forward"));

    /// @notice Bytes of a proxy's code: ERC-1167, then the chain ID and the account.
    uint256 internal constant PROXY_SIZE = 45 + 8 + 20;

    address internal immutable PROXY_CODE = address(new SyncProxy());

    /// @inheritdoc ISyncRouter
    function proxyOf(uint256 _chainId, address _account) public view returns (address proxy_) {
        return LibClone.predictDeterministicAddress(PROXY_CODE, _arguments(_chainId, _account), 0, address(this));
    }

    /// @inheritdoc ISyncRouter
    function makeProxy(uint256 _chainId, address _account) public returns (address proxy_) {
        bool existed;
        (existed, proxy_) = LibClone.createDeterministicClone(PROXY_CODE, _arguments(_chainId, _account), 0);
        if (!existed) emit ProxyCreated(_chainId, _account, proxy_);
    }

    /// @inheritdoc ISyncRouter
    function originOf(address _proxy) public view returns (uint256 chainId_, address account_) {
        if (_proxy.code.length == PROXY_SIZE) {
            uint256 arguments = uint256(bytes32(LibClone.argsOnClone(_proxy)));
            (chainId_, account_) = (arguments >> 192, address(uint160(arguments >> 32)));
            if (proxyOf(chainId_, account_) == _proxy) return (chainId_, account_);
        }
        return (block.chainid, _proxy);
    }

    /// @inheritdoc ISyncRouter
    function act(
        uint256 _chainId,
        address _to,
        uint256 _value,
        bytes calldata _data
    )
        external
        returns (bytes memory result_)
    {
        (uint256 chainId, address account) = originOf(msg.sender);
        if (account == msg.sender) {
            // A contract here need not be the one that has its address on the other chain.
            if (_chainId != block.chainid && msg.sender != tx.origin) revert Unauthorized();
            chainId = _chainId;
        }
        bool ok;
        (ok, result_) = makeProxy(chainId, account).call(_order(_to, _value, _data));
        if (!ok) _bubble(result_);
    }

    /// @notice Has a proxy call a target, with its own ether.
    function _forward(
        address _proxy,
        address _target,
        uint256 _value,
        bytes memory _data,
        bool _static
    )
        internal
        returns (bool ok_, bytes memory result_)
    {
        // Else a transfer of a token that is not on this chain would succeed.
        if (_data.length > 0 && _target.code.length == 0) return _answerFor(_target, _data);
        bytes memory order = _order(_target, _value, _data);
        return _static ? _proxy.staticcall(order) : _proxy.call(order);
    }

    /// @notice Answers for an account without code, whose proxies have code and so are asked before they get tokens.
    function _answerFor(address _account, bytes memory _data) internal view returns (bool ok_, bytes memory result_) {
        bytes4 selector = bytes4(_data);
        if (
            selector == IERC721Receiver.onERC721Received.selector
                || selector == IERC1155Receiver.onERC1155Received.selector
                || selector == IERC1155Receiver.onERC1155BatchReceived.selector
        ) return (true, abi.encode(selector));
        if (_data.length == 0) return (true, "");
        return (false, abi.encodeWithSelector(NoCode.selector, block.chainid, _account));
    }

    function _order(address _to, uint256 _value, bytes memory _data) internal pure returns (bytes memory) {
        return abi.encodePacked(FORWARD, _to, _value, _data);
    }

    function _bubble(bytes memory _data) internal pure {
        assembly ("memory-safe") {
            revert(add(_data, 32), mload(_data))
        }
    }

    function _arguments(uint256 _chainId, address _account) private pure returns (bytes memory) {
        return abi.encodePacked(SafeCastLib.toUint64(_chainId), _account);
    }
}
