// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

// Interfaces
import { ISyncRouterV2 } from "./ISyncRouterV2.sol";

/// @title Sync
/// @notice For contracts that call other rollups. A plain call to a proxy, also with ether, needs nothing of this.
library Sync {
    /// @notice The router, on every chain.
    ISyncRouterV2 internal constant ROUTER = ISyncRouterV2(0x27EEEc4693914f74FEbf3203582A16FB2392b168);

    /// @notice The address at which an account of a chain is called here. Its proxy is deployed if need be.
    function at(uint256 _chainId, address _account) internal returns (address) {
        return _chainId == block.chainid ? _account : ROUTER.makeProxy(_chainId, _account);
    }

    /// @notice The chain and the account that have called. Authenticate both.
    function sender() internal view returns (uint256 chainId_, address account_) {
        return ROUTER.originOf(msg.sender);
    }

    /// @notice Throws unless an address is a contract of this chain. Use it on addresses that others choose for this
    ///         contract to call: through a proxy, the call would spend what this contract has on another chain.
    /// @dev    An address without code could become a proxy later.
    function requireLocal(address _contract) internal view {
        if (_contract.code.length == 0) revert ISyncRouterV2.NoCode(block.chainid, _contract);
        (, address account) = ROUTER.originOf(_contract);
        if (account != _contract) revert ISyncRouterV2.NotLocal(_contract);
    }

    /// @notice Calls through a proxy. Use it instead of try, whose catch a leader or a low gas limit can force. This
    ///         reverts then.
    /// @param _minGas What the callee gets at least. Name enough for its checks of gasleft().
    /// @return ok_    False only if the other chain has proved that the call reverts.
    function tryCall(address _proxy, uint32 _minGas, bytes memory _data) internal returns (bool ok_, bytes memory result_) {
        (uint256 chainId, address target) = ROUTER.originOf(_proxy);
        return ROUTER.tryCall(chainId, target, _minGas, _data);
    }

    /// @notice tryCall as a static call.
    function tryRead(
        address _proxy,
        uint32 _minGas,
        bytes memory _data
    )
        internal
        view
        returns (bool ok_, bytes memory result_)
    {
        (uint256 chainId, address target) = ROUTER.originOf(_proxy);
        (ok_, result_) = address(ROUTER).staticcall(abi.encodeCall(ROUTER.tryCall, (chainId, target, _minGas, _data)));
        if (!ok_) _bubble(result_);
        return abi.decode(result_, (bool, bytes));
    }

    /// @notice tryCall with ether. After a revert this contract still has it.
    function tryCallWithValue(
        address _proxy,
        uint256 _value,
        uint32 _minGas,
        bytes memory _data
    )
        internal
        returns (bool ok_, bytes memory result_)
    {
        (uint256 chainId, address target) = ROUTER.originOf(_proxy);
        return _pay(chainId, target, _value, _minGas, _data);
    }

    /// @notice Sends ether to an account of another chain, by a call without data. Such a call to its proxy would leave
    ///         the ether on this chain.
    function sendEther(uint256 _chainId, address _to, uint256 _amount) internal {
        (bool ok, bytes memory why) = _pay(_chainId, _to, _amount, 0, "");
        if (!ok) _bubble(why);
    }

    /// @notice Takes the callee's error out of the router's RemoteRevert, and throws any other error of the router.
    function provedRevert(bytes memory _error) internal pure returns (bytes memory data_) {
        if (bytes4(_error) != ISyncRouterV2.RemoteRevert.selector) _bubble(_error);
        assembly ("memory-safe") {
            data_ := add(_error, 68) // after the length, the selector and the offset
        }
    }

    function _pay(
        uint256 _chainId,
        address _target,
        uint256 _value,
        uint32 _minGas,
        bytes memory _data
    )
        private
        returns (bool, bytes memory)
    {
        try ROUTER.tryCall{ value: _value }(_chainId, _target, _minGas, _data) returns (bool ok, bytes memory result) {
            return (ok, result);
        } catch (bytes memory why) {
            return (false, provedRevert(why));
        }
    }

    function _bubble(bytes memory _data) private pure {
        assembly ("memory-safe") {
            revert(add(_data, 32), mload(_data))
        }
    }
}
