// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Contracts
import { StandInProxies, bubble, implementationOf, isReceiverHook } from "../../testing/StandInProxies.sol";

// Libraries
import { Sync } from "../Sync.sol";

// Interfaces
import { ISyncRouterV2 } from "../ISyncRouterV2.sol";

/// @notice A call between chains.
struct Request {
    uint256 from;
    uint256 to;
    address sender;
    address target;
    uint256 value;
    bool reads;
    bytes data;
}

/// @notice The code behind all proxies in forge. It takes the same orders as the real one.
contract StandInProxyV2 {
    fallback(bytes calldata _input) external payable returns (bytes memory result_) {
        bool ok;
        if (msg.sender == address(Sync.ROUTER)) {
            (ok, result_) = address(bytes20(_input[4:24])).call{ value: uint256(bytes32(_input[24:56])) }(_input[56:]);
        } else if (isReceiverHook(msg.sig)) {
            return abi.encode(msg.sig);
        } else {
            (ok, result_) = address(Sync.ROUTER).call{ value: msg.value }(abi.encodeCall(ISyncRouterV2.proxied, (msg.sender, _input)));
        }
        if (!ok) bubble(result_);
    }
}

/// @title StandInRouterV2
/// @notice What contracts see of the second router. Its stand-ins differ in how they answer a remote call.
abstract contract StandInRouterV2 is StandInProxies {
    address private constant MESSENGER = 0x4200000000000000000000000000000000000023;

    /// @notice See ISyncRouterV2.
    function tip() external payable virtual { }

    /// @notice The entry for proxies. It ends with the raw result.
    function proxied(address _sender, bytes memory _data) external payable {
        (uint256 chainId, address target) = originOf(msg.sender);
        if (target == msg.sender) revert ISyncRouterV2.Unauthorized();
        (bool ok, bytes memory result) = _call(chainId, _sender, target, _data);
        if (!ok) bubble(result);
        assembly ("memory-safe") {
            return(add(result, 32), mload(result))
        }
    }

    /// @notice See ISyncRouterV2. The callee gets all gas.
    function tryCall(uint256 _chainId, address _to, uint32, bytes memory _data) external payable returns (bool ok_, bytes memory result_) {
        (ok_, result_) = _call(_chainId, msg.sender, _to, _data);
        if (!ok_ && msg.value > 0) revert ISyncRouterV2.RemoteRevert(result_);
    }

    /// @notice See ISyncRouterV2.
    function act(uint256 _chainId, address _to, uint256 _value, bytes memory _data) external returns (bytes memory result_) {
        (uint256 source, address account) = originOf(msg.sender);
        bool ok;
        if (msg.sender == MESSENGER) {
            (ok, result_) = MESSENGER.staticcall(abi.encodeWithSignature("crossDomainMessageContext()"));
            (account, source) = abi.decode(result_, (address, uint256));
        }
        if (msg.sender != tx.origin && source != _chainId) revert ISyncRouterV2.Unauthorized();
        if (_data.length > 0 && _to.code.length == 0) revert ISyncRouterV2.NoCode(block.chainid, _to);
        (ok, result_) = _proxy(_chainId, account).call(_order(_to, _value, _data));
        if (!ok) bubble(result_);
    }

    /// @notice Answers a call that leaves this chain.
    function _remote(Request memory _request) internal virtual returns (bool ok_, bytes memory result_);

    /// @notice Makes a call that has arrived, with ether of this contract.
    function _perform(Request memory _r) internal returns (bool, bytes memory) {
        address proxy = _proxy(_r.from, _r.sender);
        if (_r.data.length > 0 && !_hasCode(_r.to, _r.target)) {
            return (false, abi.encodeWithSelector(ISyncRouterV2.NoCode.selector, _r.to, _r.target));
        }
        bytes memory order = _order(_r.target, _r.value, _r.data);
        return _r.reads ? proxy.staticcall(order) : proxy.call{ value: _r.value }(order);
    }

    function _clone() internal view override returns (bytes memory, bytes memory) {
        return (
            hex"604f3d8160093d39f3",
            abi.encodePacked(hex"36600557005b363d3d373d3d3d363d73", implementationOf(address(this)), hex"5af43d82803e903d91603157fd5bf3")
        );
    }

    function _call(uint256 _chainId, address _sender, address _target, bytes memory _data) private returns (bool, bytes memory) {
        (uint256 here,) = originOf(_sender);
        if (_chainId == block.chainid) revert ISyncRouterV2.SameChain();
        if (here != block.chainid) revert ISyncRouterV2.ForeignProxy();
        return _remote(Request(here, _chainId, _sender, _target, msg.value, _isStatic(), _data));
    }

    function _order(address _to, uint256 _value, bytes memory _data) private pure returns (bytes memory) {
        return abi.encodePacked(bytes4(keccak256("SyncProxy.forward")), _to, _value, _data);
    }
}
