// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

/// @notice What a module needs of a Safe. SyncAccount has it too.
interface IModuleHost {
    function isModuleEnabled(address _module) external view returns (bool);

    /// @param _operation Zero for a call.
    function execTransactionFromModuleReturnData(
        address _to,
        uint256 _value,
        bytes calldata _data,
        uint8 _operation
    )
        external
        returns (bool ok_, bytes memory result_);
}

/// @notice What an executor needs of an ERC-7579 account.
interface IExecutorHost {
    function isModuleInstalled(uint256 _type, address _module, bytes calldata _context) external view returns (bool);

    /// @param _mode Zero for one call, whose revert is passed on.
    function executeFromExecutor(bytes32 _mode, bytes calldata _call) external returns (bytes[] memory results_);
}

/// @title Modules
/// @notice Makes calls from an account that has this contract as a module.
library Modules {
    enum Host {
        None,
        Safe,
        ERC7579
    }

    /// @notice ERC-7579's type of module.
    uint256 internal constant EXECUTOR = 2;

    /// @notice Gas for a question that an account may not know. A fallback that writes burns it all.
    uint256 private constant QUESTION_GAS = 50_000;

    function hostOf(address _account) internal view returns (Host) {
        if (_affirms(_account, abi.encodeCall(IModuleHost.isModuleEnabled, (address(this))))) return Host.Safe;
        bytes memory question = abi.encodeCall(IExecutorHost.isModuleInstalled, (EXECUTOR, address(this), ""));
        return _affirms(_account, question) ? Host.ERC7579 : Host.None;
    }

    function execute(
        Host _host,
        address _account,
        address _to,
        uint256 _value,
        bytes memory _data
    )
        internal
        returns (bool ok_, bytes memory result_)
    {
        if (_host == Host.Safe) return IModuleHost(_account).execTransactionFromModuleReturnData(_to, _value, _data, 0);
        try IExecutorHost(_account).executeFromExecutor(0, abi.encodePacked(_to, _value, _data)) returns (bytes[] memory all) {
            return (true, all[0]);
        } catch (bytes memory why) {
            return (false, why);
        }
    }

    function _affirms(address _account, bytes memory _question) private view returns (bool) {
        (bool ok, bytes memory answer) = _account.staticcall{ gas: QUESTION_GAS }(_question);
        return ok && uint256(bytes32(answer)) == 1;
    }
}
