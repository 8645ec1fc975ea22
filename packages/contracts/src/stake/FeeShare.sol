// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

/// @notice What a `FeeShare` needs of the distributor that created it.
interface IFeeDeposit {
    function deposit(address _recipient, uint256 _kept) external payable;
}

/// @title FeeShare
/// @notice The recipient of a chain's fee vaults on L1. It passes everything to the distributor: a fixed part for the
///         operators, and the rest for the chain's recipient to claim. The chain ends this by naming another recipient.
contract FeeShare {
    IFeeDeposit public immutable DISTRIBUTOR = IFeeDeposit(msg.sender);
    address public immutable RECIPIENT;

    /// @notice The operators' part, in hundredths of a percent.
    uint16 public immutable OPERATORS_BPS;

    constructor(address _recipient, uint16 _operatorsBps) {
        RECIPIENT = _recipient;
        OPERATORS_BPS = _operatorsBps;
    }

    /// @notice Passes on the whole balance, which includes ether that came before this contract did.
    receive() external payable {
        uint256 amount = address(this).balance;
        DISTRIBUTOR.deposit{ value: amount }(RECIPIENT, amount - amount * OPERATORS_BPS / 10_000);
    }
}
