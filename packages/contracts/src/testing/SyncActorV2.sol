// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { SyncActor } from "./SyncActor.sol";

// Libraries
import { Sync } from "../sync/v2/Sync.sol";
import { Tokens } from "../sync/v2/Tokens.sol";

/// @title SyncActorV2
/// @notice SyncActor on the second router, where a call brings no tokens. The amount of a call whose revert is to be
///         proved is its least gas. It is also an entry without checks, and an ERC-7579 account with every executor.
contract SyncActorV2 is SyncActor {
    function syncRun(bytes calldata, bytes calldata _steps) external {
        run(_steps);
    }

    function isModuleInstalled(uint256 _type, address, bytes calldata) external pure returns (bool) {
        return _type == 2;
    }

    function executeFromExecutor(bytes32 _mode, bytes calldata _call) external returns (bytes[] memory results_) {
        require(_mode == 0);
        bool ok;
        results_ = new bytes[](1);
        (ok, results_[0]) = address(bytes20(_call)).call{ value: uint256(bytes32(_call[20:])) }(_call[52:]);
        if (!ok) _bubble(results_[0]);
    }

    /// @notice Gives away a token that the caller names.
    function sweep(address _token, uint256 _amount) external {
        Sync.requireLocal(_token);
        (bool ok,) = _token.call(abi.encodeWithSignature("transfer(address,uint256)", msg.sender, _amount));
        require(ok);
    }

    /// @notice Gives change, with 2,300 gas.
    function charge(uint256 _price) external payable {
        payable(msg.sender).transfer(msg.value - _price);
    }

    function need(uint256 _gas) external view returns (uint256 left_) {
        left_ = gasleft() / 100_000;
        require(gasleft() >= _gas);
    }

    function _sender() internal view override returns (uint256, address) {
        return Sync.sender();
    }

    function _remotely(Step memory _s) internal override returns (bool, bytes memory) {
        if (_s.kind == Kind.Transfer) {
            if (_s.token == address(0)) Sync.sendEther(_s.chainId, _s.to, _s.amount);
            else Tokens.BRIDGE.transferERC20(_s.token, _s.to, _s.amount, _s.chainId);
            return (true, "");
        }
        require(_s.token == address(0));
        address proxy = Sync.at(_s.chainId, _s.to);
        if (_s.catches != Catch.Proved) return _plainly(_s, proxy);
        if (_s.kind == Kind.Pay) return Sync.tryCallWithValue(proxy, _s.amount, 0, _s.data);
        return _s.kind == Kind.Read ? Sync.tryRead(proxy, _s.amount, _s.data) : Sync.tryCall(proxy, _s.amount, _s.data);
    }
}
