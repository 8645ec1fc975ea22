// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { FORWARD, SyncProxyV2 } from "./SyncProxyV2.sol";

// Libraries
import { Create2 } from "@openzeppelin/contracts-v5/utils/Create2.sol";
import { Predeploys } from "@optimism/src/libraries/Predeploys.sol";
import { Frames } from "./Frames.sol";

// Interfaces
import { IL2ToL2CrossDomainMessenger } from "interfaces/L2/IL2ToL2CrossDomainMessenger.sol";
import { ISyncRouterV2 } from "./ISyncRouterV2.sol";

/// @title SyncProxiesV2
/// @notice The part of the router that makes proxies, and lets their accounts act without operators.
abstract contract SyncProxiesV2 is ISyncRouterV2 {
    IL2ToL2CrossDomainMessenger internal constant MESSENGER =
        IL2ToL2CrossDomainMessenger(Predeploys.L2_TO_L2_CROSS_DOMAIN_MESSENGER);

    /// @notice Bytes of a proxy's code: a stop for calls without data 6, ERC-1167 45, the chain ID 8, the account 20.
    uint256 private constant PROXY_SIZE = 79;

    address private immutable PROXY_CODE = address(new SyncProxyV2());

    /// @inheritdoc ISyncRouterV2
    function proxyOf(uint256 _chainId, address _account) public view returns (address proxy_) {
        return Create2.computeAddress(0, keccak256(_clone(_chainId, _account)));
    }

    /// @inheritdoc ISyncRouterV2
    function makeProxy(uint256 _chainId, address _account) public returns (address proxy_) {
        proxy_ = proxyOf(_chainId, _account);
        if (proxy_.code.length > 0) return proxy_;
        bytes memory code = _clone(_chainId, _account);
        assembly ("memory-safe") {
            // It can only lack gas, which must not look like a revert.
            if iszero(create2(0, add(code, 32), mload(code), 0)) { invalid() }
        }
        emit ProxyCreated(_chainId, _account, proxy_);
    }

    /// @inheritdoc ISyncRouterV2
    function originOf(address _proxy) public view returns (uint256 chainId_, address account_) {
        if (_proxy.code.length == PROXY_SIZE) {
            uint256 tail;
            assembly ("memory-safe") {
                extcodecopy(_proxy, 0, sub(PROXY_SIZE, 32), 32)
                tail := mload(0)
            }
            (chainId_, account_) = (uint64(tail >> 160), address(uint160(tail)));
            if (proxyOf(chainId_, account_) == _proxy) return (chainId_, account_);
        }
        return (block.chainid, _proxy);
    }

    /// @inheritdoc ISyncRouterV2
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
        if (msg.sender == address(MESSENGER)) (account, chainId) = MESSENGER.crossDomainMessageContext();
        // A key has its address on all chains. A contract here need not be the one that has its address on another.
        if (chainId != _chainId && msg.sender != tx.origin) revert Unauthorized();
        if (_data.length > 0 && _to.code.length == 0) revert NoCode(block.chainid, _to);
        bool ok;
        (ok, result_) = makeProxy(_chainId, account).call(abi.encodePacked(FORWARD, _to, _value, _data));
        if (!ok) Frames.end(false, result_);
    }

    /// @notice A proxy's init code. It stops by itself, as the 2,300 gas of a transfer do not reach other code.
    function _clone(uint256 _chainId, address _account) private view returns (bytes memory) {
        if (_chainId > type(uint64).max) revert InvalidChain(_chainId);
        return abi.encodePacked(
            hex"604f3d8160093d39f3" hex"36600557005b" hex"363d3d373d3d3d363d73",
            PROXY_CODE,
            hex"5af43d82803e903d91603157fd5bf3",
            uint64(_chainId),
            _account
        );
    }
}
