// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

// Interfaces
import { ISyncRouter } from "./ISyncRouter.sol";

/// @title Sync
/// @notice For contracts that call other rollups. A plain call to a proxy needs nothing of this.
library Sync {
    /// @notice The router, on every chain.
    ISyncRouter internal constant ROUTER = ISyncRouter(0x59EbB474e3eF07A63814Ae1a13d0125995a9Cce2);

    /// @notice Stands for ether where a token is expected.
    address internal constant ETHER = address(0);

    /// @notice The address at which an account of a chain is called here. Its proxy is deployed if need be.
    function at(uint256 _chainId, address _account) internal returns (address) {
        return _chainId == block.chainid ? _account : ROUTER.makeProxy(_chainId, _account);
    }

    /// @notice The chain and the account that have called. Authenticate both.
    function sender() internal view returns (uint256 chainId_, address account_) {
        return ROUTER.originOf(msg.sender);
    }

    /// @notice Calls through a proxy. Use it instead of try, whose catch also runs outside of an intent, or when a caller
    ///         has capped the gas. This reverts then.
    /// @return ok_ False only if the other chain has proved that the call reverts.
    function tryCall(address _proxy, bytes memory _data) internal returns (bool ok_, bytes memory result_) {
        (uint256 chainId, address target) = ROUTER.originOf(_proxy);
        return ROUTER.tryCall(chainId, target, _data);
    }

    /// @notice tryCall as a static call.
    function tryRead(address _proxy, bytes memory _data) internal view returns (bool ok_, bytes memory result_) {
        (uint256 chainId, address target) = ROUTER.originOf(_proxy);
        (ok_, result_) = address(ROUTER).staticcall(abi.encodeCall(ROUTER.tryCall, (chainId, target, _data)));
        if (!ok_) _bubble(result_);
        return abi.decode(result_, (bool, bytes));
    }

    /// @notice Calls through a proxy, with ether as msg.value or with an allowance for a SuperchainERC20. Tokens that the
    ///         callee does not take stay with this contract's proxy on that chain. A remote revert reverts here.
    function callWithValue(
        address _proxy,
        address _token,
        uint256 _amount,
        bytes memory _data
    )
        internal
        returns (bytes memory result_)
    {
        bool ok;
        (ok, result_) = tryCallWithValue(_proxy, _token, _amount, _data);
        if (!ok) _bubble(result_);
    }

    /// @notice callWithValue as tryCall. After a revert this contract still has the value.
    function tryCallWithValue(
        address _proxy,
        address _token,
        uint256 _amount,
        bytes memory _data
    )
        internal
        returns (bool ok_, bytes memory result_)
    {
        (uint256 chainId, address target) = ROUTER.originOf(_proxy);
        uint256 value = _offer(_token, _amount);
        try ROUTER.callWithValue{ value: value }(chainId, target, _token, _amount, _data) returns (bytes memory result) {
            return (true, result);
        } catch (bytes memory why) {
            // The router wraps whatever others revert with, so nobody else can make this error.
            if (bytes4(why) != ISyncRouter.RemoteRevert.selector) _bubble(why);
            _offer(_token, 0);
            assembly ("memory-safe") {
                result_ := add(why, 68) // after the length, the selector and the offset
            }
        }
    }

    /// @notice Sends ether or a SuperchainERC20 to an account of another chain, which has it when this returns.
    function transfer(uint256 _chainId, address _to, address _token, uint256 _amount) internal {
        uint256 value = _offer(_token, _amount);
        ROUTER.transfer{ value: value }(_chainId, _to, _token, _amount);
    }

    /// @notice Lets the router take tokens.
    /// @return value_ The ether to send it.
    function _offer(address _token, uint256 _amount) private returns (uint256 value_) {
        if (_token == ETHER) return _amount;
        (bool ok, bytes memory why) = _token.call(abi.encodeWithSignature("approve(address,uint256)", ROUTER, _amount));
        if (!ok) _bubble(why);
    }

    function _bubble(bytes memory _data) private pure {
        assembly ("memory-safe") {
            revert(add(_data, 32), mload(_data))
        }
    }
}
