// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Libraries
import { Sync } from "../Sync.sol";
import { CHEATS } from "./Cheats.sol";

// Interfaces
import { ISyncRouter } from "../ISyncRouter.sol";

/// @notice The code of a proxy in tests. Its chain and account follow the code.
contract StandInProxy {
    fallback(bytes calldata _input) external payable returns (bytes memory result_) {
        bool ok;
        if (msg.value > 0 && _input.length == 0) {
            return "";
        } else if (msg.sender == address(Sync.ROUTER)) {
            (address to, uint256 value, bytes memory data) = abi.decode(_input, (address, uint256, bytes));
            (ok, result_) = to.call{ value: value }(data);
        } else {
            (ok, result_) = StandInProxies(address(Sync.ROUTER)).proxied(msg.sender, msg.value > 0, _input);
        }
        if (!ok) bubble(result_);
    }
}

function bubble(bytes memory _data) pure {
    assembly ("memory-safe") {
        revert(add(_data, 32), mload(_data))
    }
}

/// @title StandInProxies
/// @notice The part of the stand-in that makes proxies, at the addresses that they have on real chains.
abstract contract StandInProxies {
    mapping(address account => bool) private placed;
    mapping(address account => mapping(uint256 chainId => bool)) private placedOn;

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

    /// @notice The entry for proxies.
    function proxied(address _sender, bool _withValue, bytes calldata _data) external virtual returns (bool, bytes memory);

    /// @notice See ISyncRouter.
    function proxyOf(uint256 _chainId, address _account) public view returns (address) {
        bytes memory clone = abi.encodePacked(
            hex"6100493d81600a3d39f3363d3d373d3d3d363d73",
            _address(abi.encodePacked(hex"d694", this, hex"01")),
            hex"5af43d82803e903d91602b57fd5bf3",
            uint64(_chainId),
            _account
        );
        return _address(abi.encodePacked(hex"ff", this, bytes32(0), keccak256(clone)));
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
        if (size > 64) {
            bytes memory tail = new bytes(64);
            assembly ("memory-safe") {
                extcodecopy(_candidate, add(tail, 32), sub(size, 64), 64)
            }
            (uint256 chainId, uint256 account) = abi.decode(tail, (uint256, uint256));
            if (proxyOf(chainId, address(uint160(account))) == _candidate) return (chainId, address(uint160(account)));
        }
        return (block.chainid, _candidate);
    }

    /// @notice See ISyncRouter.
    function act(uint256 _chainId, address _to, uint256 _value, bytes calldata _data) external returns (bytes memory) {
        (uint256 chainId, address account) = originOf(msg.sender);
        if (account == msg.sender) {
            if (_chainId != block.chainid && msg.sender != tx.origin) revert ISyncRouter.Unauthorized();
            chainId = _chainId;
        }
        (bool ok, bytes memory result) = _proxy(chainId, account).call(abi.encode(_to, _value, _data));
        if (!ok) bubble(result);
        return result;
    }

    function _proxy(uint256 _chainId, address _account) internal view returns (address proxy_) {
        proxy_ = proxyOf(_chainId, _account);
        if (proxy_.code.length > 0) return proxy_;
        CHEATS.etch(proxy_, bytes.concat(type(StandInProxy).runtimeCode, abi.encode(_chainId, _account)));
    }

    function _hasCode(uint256 _chainId, address _account) internal view returns (bool) {
        return _account.code.length > 0 && (!placed[_account] || placedOn[_account][_chainId]);
    }

    /// @notice Answers for an account without code, as the router does.
    function _answerFor(uint256 _chainId, address _account, bytes memory _data) internal pure returns (bool, bytes memory) {
        bytes4 selector = bytes4(_data);
        // The receiver hooks of ERC-721 and ERC-1155.
        if (selector == 0x150b7a02 || selector == 0xf23a6e61 || selector == 0xbc197c81) return (true, abi.encode(selector));
        if (_data.length == 0) return (true, "");
        return (false, abi.encodeWithSelector(ISyncRouter.NoCode.selector, _chainId, _account));
    }

    function _address(bytes memory _preimage) private pure returns (address) {
        return address(uint160(uint256(keccak256(_preimage))));
    }
}
