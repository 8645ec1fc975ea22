// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

/// @notice The cheatcodes of forge that the stand-in uses. They also work in a static call, and so are declared as views.
interface ICheats {
    function allowCheatcodes(address _account) external view;
    function chainId(uint256 _chainId) external view;
    function deal(address _account, uint256 _balance) external view;
    function etch(address _account, bytes calldata _code) external view;
    function mockCall(address _callee, bytes calldata _data, bytes calldata _result) external view;
    function prank(address _sender, address _origin) external view;
    function rpc(string calldata _method, string calldata _params) external view returns (bytes memory);
    function toString(bytes calldata _value) external view returns (string memory);
}

ICheats constant CHEATS = ICheats(address(uint160(uint256(keccak256("hevm cheat code")))));

/// @title Notes
/// @notice A store that static calls can write and that reverts do not erase: the mocked calls of an unused address.
library Notes {
    address private constant BOOK = address(uint160(uint256(keccak256("SyncStandIn.notes"))));

    function put(bytes32 _key, bytes memory _value) internal view {
        CHEATS.mockCall(BOOK, abi.encode(_key), _value);
    }

    function get(bytes32 _key) internal view returns (bytes memory value_) {
        (, value_) = BOOK.staticcall(abi.encode(_key));
    }

    function count(bytes32 _key) internal view returns (int256) {
        return int256(uint256(bytes32(get(_key))));
    }

    function add(bytes32 _key, int256 _amount) internal view returns (int256 sum_) {
        sum_ = count(_key) + _amount;
        put(_key, abi.encode(sum_));
    }
}
