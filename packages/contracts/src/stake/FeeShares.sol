// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { IFeeDepositV2 } from "./FeeShareV2.sol";
import { FeeShareV3 } from "./FeeShareV3.sol";

/// @title FeeShares
/// @notice Creates and lists the `FeeShareV3`s of one distributor, so that a payee finds what they hold. Its address
///         follows from the distributor's and from this code, which must therefore never change.
contract FeeShares {
    error InvalidShare();

    event ShareCreated(address indexed recipient, uint16 operatorsBps, FeeShareV3 share);

    IFeeDepositV2 public immutable DISTRIBUTOR;

    /// @notice By recipient and the operators' part. Zero until it is created.
    mapping(address => mapping(uint16 => FeeShareV3)) public shareOf;

    FeeShareV3[] private _shares;

    constructor(IFeeDepositV2 _distributor) {
        DISTRIBUTOR = _distributor;
    }

    /// @notice Creates the address that a chain names in its fee vaults, unless somebody has done so.
    /// @param _recipient    Is owed what the operators do not get.
    /// @param _operatorsBps The operators' part, in hundredths of a percent.
    function createShare(address _recipient, uint16 _operatorsBps) external returns (FeeShareV3 share_) {
        if (_recipient == address(0) || _operatorsBps > 10_000) revert InvalidShare();
        share_ = shareOf[_recipient][_operatorsBps];
        if (address(share_) != address(0)) return share_;
        share_ = new FeeShareV3{ salt: 0 }(DISTRIBUTOR, _recipient, _operatorsBps);
        shareOf[_recipient][_operatorsBps] = share_;
        _shares.push(share_);
        emit ShareCreated(_recipient, _operatorsBps, share_);
    }

    /// @notice Returns the shares from an index on, at most `_max`.
    function shares(uint256 _from, uint256 _max) external view returns (FeeShareV3[] memory shares_) {
        uint256 left = _from < _shares.length ? _shares.length - _from : 0;
        shares_ = new FeeShareV3[](left < _max ? left : _max);
        for (uint256 i; i < shares_.length; i++) {
            shares_[i] = _shares[_from + i];
        }
    }
}
