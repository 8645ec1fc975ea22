// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Libraries
import { CHEATS } from "./Cheats.sol";

// Interfaces
import { ISyncRouter } from "../ISyncRouter.sol";

/// @notice Replaces the code of a router, and the code that its proxies delegate to.
function standIn(address _router, bytes memory _code, bytes memory _proxyCode) view {
    etchUnfuzzed(_router, _code);
    etchUnfuzzed(implementationOf(_router), _proxyCode);
    CHEATS.allowCheatcodes(_router);
}

/// @notice Puts code at an address that forge's invariant fuzzer does not call.
/// @dev    The fuzzer adds every touched account to its targets if it recognises the code, even one that the test has
///         excluded. It does not recognise code whose length differs from the artifact's by more than a tenth.
function etchUnfuzzed(address _account, bytes memory _code) view {
    bytes memory padding = new bytes(_code.length / 2);
    CHEATS.etch(_account, bytes.concat(_code, padding));
}

/// @notice The first contract that a router has created.
function implementationOf(address _router) pure returns (address) {
    return hashed(abi.encodePacked(hex"d694", _router, hex"01"));
}

function hashed(bytes memory _preimage) pure returns (address) {
    return address(uint160(uint256(keccak256(_preimage))));
}

/// @notice Whether a selector is of a receiver hook of ERC-721 or ERC-1155.
function isReceiverHook(bytes4 _selector) pure returns (bool) {
    return _selector == 0x150b7a02 || _selector == 0xf23a6e61 || _selector == 0xbc197c81;
}

function bubble(bytes memory _data) pure {
    assembly ("memory-safe") {
        revert(add(_data, 32), mload(_data))
    }
}

/// @title StandInProxies
/// @notice The part of both routers' stand-ins that makes proxies. They have the addresses and the code of real ones,
///         so those of a fork work too.
abstract contract StandInProxies {
    /// @dev On a fork, the router's own storage is here.
    uint256[1 << 17] private taken;

    mapping(address account => bool) private placed;
    mapping(address account => mapping(uint256 chainId => bool)) private placedOn;

    modifier onlySelf() {
        if (msg.sender != address(this)) revert ISyncRouter.Unauthorized();
        _;
    }

    /// @notice Says that a contract is on a chain, so that calls to it on others find no code. A contract that was never
    ///         placed is on all chains.
    function place(uint256 _chainId, address _contract) external {
        placed[_contract] = true;
        placedOn[_contract][_chainId] = true;
    }

    /// @notice block.chainid, which the compiler takes for a constant within one call.
    function currentChain() external view returns (uint256) {
        return block.chainid;
    }

    /// @notice See ISyncRouter.
    function proxyOf(uint256 _chainId, address _account) public view returns (address) {
        return hashed(abi.encodePacked(hex"ff", this, bytes32(0), keccak256(_initCode(_chainId, _account))));
    }

    /// @notice See ISyncRouter.
    function makeProxy(uint256 _chainId, address _account) external returns (address proxy_) {
        // The event also makes this fail in a static call, as the router does.
        if (proxyOf(_chainId, _account).code.length == 0) {
            emit ISyncRouter.ProxyCreated(_chainId, _account, proxyOf(_chainId, _account));
        }
        return _proxy(_chainId, _account);
    }

    /// @notice See ISyncRouter.
    function originOf(address _candidate) public view returns (uint256 chainId_, address account_) {
        uint256 size = _candidate.code.length;
        if (size > 32) {
            uint256 tail;
            assembly ("memory-safe") {
                extcodecopy(_candidate, 0, sub(size, 32), 32)
                tail := mload(0)
            }
            (chainId_, account_) = (uint64(tail >> 160), address(uint160(tail)));
            if (proxyOf(chainId_, account_) == _candidate) return (chainId_, account_);
        }
        return (block.chainid, _candidate);
    }

    /// @notice Fails in a static call.
    function write() external onlySelf {
        assembly ("memory-safe") {
            tstore(0, 0)
        }
    }

    /// @notice The router's init code of a proxy is a constructor, the code, the chain and the account.
    function _clone() internal view virtual returns (bytes memory constructor_, bytes memory code_);

    function _initCode(uint256 _chainId, address _account) internal view returns (bytes memory) {
        (bytes memory head, bytes memory code) = _clone();
        return abi.encodePacked(head, code, uint64(_chainId), _account);
    }

    function _isStatic() internal returns (bool) {
        (bool writes,) = address(this).call{ gas: 3000 }(abi.encodeCall(this.write, ()));
        return !writes;
    }

    function _proxy(uint256 _chainId, address _account) internal virtual returns (address proxy_) {
        proxy_ = proxyOf(_chainId, _account);
        if (proxy_.code.length > 0) return proxy_;
        (, bytes memory code) = _clone();
        CHEATS.etch(proxy_, abi.encodePacked(code, uint64(_chainId), _account));
    }

    function _hasCode(uint256 _chainId, address _account) internal view returns (bool) {
        return _account.code.length > 0 && (!placed[_account] || placedOn[_account][_chainId]);
    }
}
