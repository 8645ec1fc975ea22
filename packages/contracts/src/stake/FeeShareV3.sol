// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Math } from "@openzeppelin/contracts-v5/utils/math/Math.sol";
import { IFeeDepositV2 } from "./FeeShareV2.sol";

/// @title FeeShareV3
/// @notice The recipient of a chain's fee vaults on L1, for a `FeeDistributorV2`. A portal finalizes a withdrawal even if
///         its payment fails, and promises a vault little gas. So a payment is only held here, whatever gas it has.
///         Anybody can forward it later.
contract FeeShareV3 {
    error OnlySelf();
    error NothingHeld(bytes32 payer);

    /// @notice Many times what a portal behind a proxy needs.
    uint256 internal constant L2_SENDER_GAS = 50_000;

    /// @notice Of so much gas, the 64th that a failed call leaves is enough to return.
    uint256 internal constant LEAST_GAS_TO_RECORD = 30_000;

    IFeeDepositV2 public immutable DISTRIBUTOR;
    address public immutable RECIPIENT;

    /// @notice The operators' part, in hundredths of a percent.
    uint16 public immutable OPERATORS_BPS;

    /// @notice All who have ever paid. Zero stands for the ether whose payer was not recorded.
    bytes32[] private _payers;

    /// @notice By payer and in all, plus one: a slot that was cleared would cost as much as a new one.
    mapping(bytes32 => uint256) private _recorded;
    uint256 private _total = 1;

    constructor(IFeeDepositV2 _distributor, address _recipient, uint16 _operatorsBps) {
        DISTRIBUTOR = _distributor;
        RECIPIENT = _recipient;
        OPERATORS_BPS = _operatorsBps;
        _payers.push(0);
    }

    /// @notice Never reverts. It records the payer if the gas allows, so that nobody can pass for a fee vault.
    receive() external payable {
        if (gasleft() < LEAST_GAS_TO_RECORD) return;
        try this.record(msg.sender, msg.value) { } catch { }
    }

    /// @notice The part of `receive` that may run out of gas.
    function record(address _sender, uint256 _amount) external {
        if (msg.sender != address(this)) revert OnlySelf();
        (bool ok, bytes memory l2Sender) = _sender.staticcall{ gas: L2_SENDER_GAS }(abi.encodeWithSignature("l2Sender()"));
        bytes32 payer = keccak256(abi.encode(_sender, ok ? bytes32(l2Sender) : bytes32(0)));
        if (_recorded[payer] == 0) _payers.push(payer);
        _recorded[payer] = Math.max(_recorded[payer], 1) + _amount;
        _total += _amount;
    }

    /// @notice Passes all that is held of a payer to the distributor.
    function forward(bytes32 _payer) external {
        uint256 amount = held(_payer);
        if (amount == 0) revert NothingHeld(_payer);
        if (_payer != 0) {
            _recorded[_payer] = 1;
            _total -= amount;
        }
        DISTRIBUTOR.deposit{ value: amount }(RECIPIENT, amount - amount * OPERATORS_BPS / 10_000, _payer);
    }

    /// @notice Returns the payers from an index on, at most `_max`, with what is held of them.
    function payers(uint256 _from, uint256 _max) external view returns (bytes32[] memory payers_, uint256[] memory held_) {
        uint256 count = _from < _payers.length ? Math.min(_max, _payers.length - _from) : 0;
        payers_ = new bytes32[](count);
        held_ = new uint256[](count);
        for (uint256 i; i < count; i++) {
            payers_[i] = _payers[_from + i];
            held_[i] = held(payers_[i]);
        }
    }

    /// @notice What a payer has paid since it was last forwarded.
    function held(bytes32 _payer) public view returns (uint256) {
        return _payer == 0 ? address(this).balance + 1 - _total : Math.max(_recorded[_payer], 1) - 1;
    }
}
