// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { Wrapper } from "./Wrapper.sol";

// Libraries
import { Create2 } from "@openzeppelin/contracts-v5/utils/Create2.sol";
import { Predeploys } from "@optimism/src/libraries/Predeploys.sol";
import { MetadataReaderLib } from "@solady-v0.0.245/utils/MetadataReaderLib.sol";
import { Sync } from "../sync/v2/Sync.sol";

// Interfaces
import { IERC20 } from "@openzeppelin/contracts-v5/token/ERC20/IERC20.sol";
import { IL2ToL2CrossDomainMessenger } from "interfaces/L2/IL2ToL2CrossDomainMessenger.sol";
import { IWrapperFactory } from "../sync/v2/IWrapperFactory.sol";

/// @title WrapperFactory
/// @notice Deploys wrappers, and takes their names and decimals from its twin on their home chain. It has no owner.
/// @dev    TokenBridge trusts whatever has a wrapper's address on another chain. Only this code can put anything there.
contract WrapperFactory is IWrapperFactory {
    IL2ToL2CrossDomainMessenger private constant MESSENGER =
        IL2ToL2CrossDomainMessenger(Predeploys.L2_TO_L2_CROSS_DOMAIN_MESSENGER);

    /// @notice What a token gets for each answer. A caller who gives it less, so that it seems to have no name or decimals,
    ///         has far too little left for the deployment.
    uint256 private constant QUESTION_GAS = 500_000;

    /// @notice The most bytes that are taken of a name or a symbol.
    uint256 private constant MAX_TEXT = 128;

    /// @notice Empty but during a deployment.
    Order private current;

    /// @notice The orders that messages have brought, by salt. A deployment needs more gas than relayers give a message.
    mapping(bytes32 => Order) private received;

    /// @inheritdoc IWrapperFactory
    function wrapperOf(uint256 _homeChainId, address _token) public view returns (address) {
        return Create2.computeAddress(_salt(_homeChainId, _token), keccak256(type(Wrapper).creationCode));
    }

    /// @inheritdoc IWrapperFactory
    function deploy(uint256 _homeChainId, address _token) external returns (address wrapper_) {
        wrapper_ = wrapperOf(_homeChainId, _token);
        if (wrapper_.code.length > 0) return wrapper_;
        Order storage relayed = received[_salt(_homeChainId, _token)];
        if (_homeChainId == block.chainid) _create(_describe(_token));
        else if (relayed.token != address(0)) _create(relayed);
        else _create(_askHome(_homeChainId, _token));
    }

    /// @inheritdoc IWrapperFactory
    function sendOrder(address _token, uint256 _chainId) external returns (bytes32) {
        return MESSENGER.sendMessage(_chainId, address(this), abi.encodeCall(this.relayOrder, (deployAtHome(_token))));
    }

    /// @inheritdoc IWrapperFactory
    function deployAtHome(address _token) public returns (Order memory) {
        Wrapper wrapper = Wrapper(wrapperOf(block.chainid, _token));
        if (address(wrapper).code.length == 0) _create(_describe(_token));
        // Not the token's own, which may have changed since: all chains must have the same.
        return Order(block.chainid, _token, wrapper.name(), wrapper.symbol(), wrapper.decimals());
    }

    /// @inheritdoc IWrapperFactory
    function relayOrder(Order calldata _order) external {
        if (msg.sender != address(MESSENGER)) revert Unauthorized();
        (address sender, uint256 source) = MESSENGER.crossDomainMessageContext();
        if (sender != address(this) || source != _order.homeChainId) revert Unauthorized();
        received[_salt(source, _order.token)] = _order;
    }

    /// @inheritdoc IWrapperFactory
    function order() external view returns (Order memory) {
        return current;
    }

    /// @dev ERC-20 requires no name, symbol or decimals. What a token lacks is taken as empty, or as zero.
    function _describe(address _token) private view returns (Order memory) {
        // Through a proxy, deposits would go to the wrapper's address on another chain, and never come back. Only a router makes proxies.
        if (_token.code.length > 0 && address(Sync.ROUTER).code.length > 0) Sync.requireLocal(_token);
        (bool ok, bytes memory balance) = _token.staticcall(abi.encodeCall(IERC20.balanceOf, (address(this))));
        if (!ok || balance.length < 32 || _token.code.length == 0) revert NotAToken(_token);

        return Order({
            homeChainId: block.chainid,
            token: _token,
            name: string.concat("Wrapped ", MetadataReaderLib.readName(_token, MAX_TEXT, QUESTION_GAS)),
            symbol: string.concat("w", MetadataReaderLib.readSymbol(_token, MAX_TEXT, QUESTION_GAS)),
            decimals: MetadataReaderLib.readDecimals(_token, QUESTION_GAS)
        });
    }

    function _askHome(uint256 _homeChainId, address _token) private returns (Order memory order_) {
        (bool ok, bytes memory answer) = Sync.ROUTER.tryCall(_homeChainId, address(this), 0, abi.encodeCall(this.deployAtHome, (_token)));
        if (!ok) {
            assembly ("memory-safe") {
                revert(add(answer, 32), mload(answer))
            }
        }
        order_ = abi.decode(answer, (Order));
        // A chain speaks only for its own tokens.
        if (order_.homeChainId != _homeChainId || order_.token != _token) revert Unauthorized();
    }

    function _create(Order memory _order) private {
        if (wrapperOf(_order.homeChainId, _order.token).code.length > 0) return;
        current = _order;
        address wrapper = Create2.deploy(0, _salt(_order.homeChainId, _order.token), type(Wrapper).creationCode);
        delete current;
        emit WrapperDeployed(_order.homeChainId, _order.token, wrapper);
    }

    function _salt(uint256 _homeChainId, address _token) private pure returns (bytes32) {
        return keccak256(abi.encode(_homeChainId, _token));
    }
}
