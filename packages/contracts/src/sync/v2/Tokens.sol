// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import { ITokenBridge } from "./ITokenBridge.sol";
import { Sync } from "./Sync.sol";

/// @notice The part of Multicall3 that passes ether on.
interface IValueMulticall {
    struct Call {
        address target;
        bool allowFailure;
        uint256 value;
        bytes data;
    }

    function aggregate3Value(Call[] calldata _calls) external payable;
}

/// @title Tokens
/// @notice Lets a contract spend ERC-7802 tokens on another chain, where its proxy holds them. Each function makes two
///         calls between chains. Do not catch a revert around them: a remote write cannot be undone alone.
library Tokens {
    /// @notice The token has answered an approval with false.
    error NotApproved();

    /// @notice The bridge, at this address on every chain.
    ITokenBridge internal constant BRIDGE = ITokenBridge(0x0D9fB865ABD13C14AED70D98a7726DEBc0b97daF);

    /// @notice Multicall3, which OP Stack chains have from genesis.
    address internal constant MULTICALL = 0xcA11bde05977b3631167028862bE2a173976CA11;

    /// @notice Moves this contract's tokens to its proxy on another chain, and approves a spender there.
    /// @return proxy_ The proxy. Name it as the recipient of what is to come home.
    function offer(address _token, address _spender, uint256 _amount, uint256 _chainId) internal returns (address proxy_) {
        proxy_ = Sync.ROUTER.proxyOf(block.chainid, address(this));
        BRIDGE.transferERC20(_token, proxy_, _amount, _chainId);
        bytes memory answer = _call(_chainId, _token, abi.encodeWithSignature("approve(address,uint256)", _spender, _amount));
        if (answer.length > 0 && !abi.decode(answer, (bool))) revert NotApproved();
    }

    /// @notice Moves tokens from this contract's proxy on another chain to an account of this chain.
    function bringHome(address _token, address _to, uint256 _amount, uint256 _chainId) internal {
        _call(_chainId, address(BRIDGE), abi.encodeCall(BRIDGE.transferERC20, (_token, _to, _amount, block.chainid)));
    }

    /// @notice Moves ether from this contract's proxy on another chain to an account of this chain.
    /// @dev    A proxy may make no remote call, so it has Multicall3 send the ether. The recipient sees that one's proxy.
    function bringEtherHome(address _to, uint256 _amount, uint256 _chainId) internal {
        IValueMulticall.Call[] memory calls = new IValueMulticall.Call[](1);
        bytes memory data = abi.encodeCall(Sync.ROUTER.tryCall, (block.chainid, _to, 0, ""));
        calls[0] = IValueMulticall.Call(address(Sync.ROUTER), false, _amount, data);
        data = abi.encodeCall(IValueMulticall.aggregate3Value, (calls));
        _call(_chainId, address(Sync.ROUTER), abi.encodeCall(Sync.ROUTER.act, (block.chainid, MULTICALL, _amount, data)));
    }

    /// @dev Through the router, which saves deploying a proxy for each token.
    function _call(uint256 _chainId, address _to, bytes memory _data) private returns (bytes memory) {
        (bool ok, bytes memory answer) = Sync.ROUTER.tryCall(_chainId, _to, 0, _data);
        if (ok) return answer;
        assembly ("memory-safe") {
            revert(add(answer, 32), mload(answer))
        }
    }
}
