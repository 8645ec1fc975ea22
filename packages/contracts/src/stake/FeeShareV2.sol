// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

/// @notice What a `FeeShareV2` needs of the distributor that created it.
interface IFeeDepositV2 {
    function deposit(address _recipient, uint256 _kept, bytes32 _payer) external payable;
}

/// @title FeeShareV2
/// @notice As `FeeShare`, and tells the distributor who pays. Anybody can send ether here, also through the chain's
///         portal, and must not pass for one of its fee vaults.
contract FeeShareV2 {
    /// @notice Many times what a portal behind a proxy needs.
    uint256 internal constant L2_SENDER_GAS = 50_000;

    IFeeDepositV2 public immutable DISTRIBUTOR = IFeeDepositV2(msg.sender);
    address public immutable RECIPIENT;

    /// @notice The operators' part, in hundredths of a percent.
    uint16 public immutable OPERATORS_BPS;

    constructor(address _recipient, uint16 _operatorsBps) {
        RECIPIENT = _recipient;
        OPERATORS_BPS = _operatorsBps;
    }

    /// @notice Passes on the whole balance, which includes ether that came before this contract did.
    receive() external payable {
        (bool ok, bytes memory l2Sender) = msg.sender.staticcall{ gas: L2_SENDER_GAS }(abi.encodeWithSignature("l2Sender()"));
        bytes32 payer = keccak256(abi.encode(msg.sender, ok ? bytes32(l2Sender) : bytes32(0)));
        uint256 amount = address(this).balance;
        DISTRIBUTOR.deposit{ value: amount }(RECIPIENT, amount - amount * OPERATORS_BPS / 10_000, payer);
    }
}
