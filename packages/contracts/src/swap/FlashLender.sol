// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Libraries
import { SafeTransferLib } from "@solady-v0.0.245/utils/SafeTransferLib.sol";

// Interfaces
import { IERC3156FlashBorrower } from "@openzeppelin/contracts-v5/interfaces/IERC3156FlashBorrower.sol";
import { IERC3156FlashLender } from "@openzeppelin/contracts-v5/interfaces/IERC3156FlashLender.sol";

/// @title FlashLender
/// @notice An example: lends its balance of one token for the length of a call, by ERC-3156. It knows only its own chain.
contract FlashLender is IERC3156FlashLender {
    using SafeTransferLib for address;

    /// @notice Thrown when another token than the lender's is asked for.
    error NotLent(address token);

    /// @notice Thrown when the borrower does not answer as ERC-3156 requires.
    error NotAccepted();

    /// @notice Thrown when somebody else than the owner withdraws.
    error Unauthorized();

    /// @notice The fee, in ten thousandths of a loan.
    uint256 public constant FEE = 9;

    /// @notice Who may withdraw.
    address public immutable OWNER;

    /// @notice What is lent. A transfer to this contract funds it.
    address public immutable TOKEN;

    constructor(address _owner, address _token) {
        OWNER = _owner;
        TOKEN = _token;
    }

    /// @inheritdoc IERC3156FlashLender
    function maxFlashLoan(address _token) external view returns (uint256) {
        return _token == TOKEN ? TOKEN.balanceOf(address(this)) : 0;
    }

    /// @inheritdoc IERC3156FlashLender
    function flashFee(address _token, uint256 _amount) public view returns (uint256) {
        if (_token != TOKEN) revert NotLent(_token);
        return (_amount * FEE + 9999) / 10_000;
    }

    /// @inheritdoc IERC3156FlashLender
    function flashLoan(
        IERC3156FlashBorrower _receiver,
        address _token,
        uint256 _amount,
        bytes calldata _data
    )
        external
        returns (bool)
    {
        uint256 fee = flashFee(_token, _amount);
        TOKEN.safeTransfer(address(_receiver), _amount);
        bytes32 answer = _receiver.onFlashLoan(msg.sender, _token, _amount, fee, _data);
        if (answer != keccak256("ERC3156FlashBorrower.onFlashLoan")) revert NotAccepted();
        TOKEN.safeTransferFrom(address(_receiver), address(this), _amount + fee);
        return true;
    }

    /// @notice Sends tokens to the owner.
    function withdraw(uint256 _amount) external {
        if (msg.sender != OWNER) revert Unauthorized();
        TOKEN.safeTransfer(OWNER, _amount);
    }
}
