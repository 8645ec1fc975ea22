// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Libraries
import { ECDSA } from "@openzeppelin/contracts-v5/utils/cryptography/ECDSA.sol";
import { Predeploys } from "@optimism/src/libraries/Predeploys.sol";
import { Sync } from "../sync/Sync.sol";

// Interfaces
import { IERC20 } from "@openzeppelin/contracts-v5/token/ERC20/IERC20.sol";
import { IL2ToL2CrossDomainMessenger } from "interfaces/L2/IL2ToL2CrossDomainMessenger.sol";

/// @title SyncActor
/// @notice Does what anybody tells it to, for the tests of internal/synccall. Never give it anything of value.
contract SyncActor {
    enum Kind {
        Write,
        Look,
        Revert,
        Take,
        Call,
        Read,
        Pay,
        Transfer
    }

    /// @notice What a step does about a revert: pass it on, catch any, or catch one that is proved.
    enum Catch {
        None,
        Bare,
        Proved
    }

    /// @custom:field amount Of ether or tokens. For a Call, its gas, unless that is zero.
    struct Step {
        Kind kind;
        Catch catches;
        uint16 chainId;
        address to;
        address token;
        uint32 amount;
        bytes data;
    }

    IL2ToL2CrossDomainMessenger internal constant MESSENGER =
        IL2ToL2CrossDomainMessenger(Predeploys.L2_TO_L2_CROSS_DOMAIN_MESSENGER);

    uint256 public state;
    address internal owner;
    bool internal lock;

    receive() external payable { }

    /// @notice Runs steps, which are packed, with two bytes for the length of their data.
    /// @return seen_   A hash of all that they have learned.
    /// @return ok_     Whether the last call succeeded.
    /// @return result_ What it returned or reverted with.
    function run(bytes calldata _steps) public payable returns (bytes32 seen_, bool ok_, bytes memory result_) {
        while (_steps.length > 0) {
            Step memory s;
            (s, _steps) = _next(_steps);
            if (s.kind == Kind.Write) {
                state = uint256(keccak256(abi.encode(state, seen_, s.amount)));
            } else if (s.kind == Kind.Look) {
                seen_ = _look(seen_, s.token);
            } else if (s.kind == Kind.Revert) {
                _bubble(abi.encode(seen_));
            } else if (s.kind == Kind.Take) {
                IERC20(s.token).transferFrom(msg.sender, address(this), s.amount);
            } else {
                (ok_, result_) = _take(s);
                if (!ok_ && s.catches == Catch.None) _bubble(result_);
                seen_ = keccak256(abi.encode(seen_, ok_, result_));
            }
        }
    }

    /// @notice Does what an intent with several calls does.
    function each(bytes calldata _steps) external returns (bytes[] memory results_) {
        results_ = new bytes[](16);
        uint256 n;
        for (; _steps.length > 0; n++) {
            Step memory s;
            bool ok;
            (s, _steps) = _next(_steps);
            (ok, results_[n]) = _take(s);
            if (!ok) _bubble(results_[n]);
        }
        assembly ("memory-safe") {
            mstore(results_, n)
        }
    }

    /// @notice Runs steps so many frames down.
    function deep(uint256 _depth, bytes calldata _steps) external returns (bytes32, bool, bytes memory) {
        return _depth == 0 ? run(_steps) : this.deep(_depth - 1, _steps);
    }

    /// @notice Runs steps under a lock.
    function locked(bytes calldata _steps) external returns (bytes32 seen_, bool ok_, bytes memory result_) {
        require(!lock, "locked");
        lock = true;
        (seen_, ok_, result_) = run(_steps);
        lock = false;
    }

    /// @notice Uses gas, and reverts.
    function waste(uint256 _gas) external view {
        for (uint256 before = gasleft(); before - gasleft() < _gas;) {
            require(address(uint160(gasleft())).code.length != 1);
        }
        revert();
    }

    function sender() external view returns (address proxy_, uint256 chainId_, address account_) {
        proxy_ = msg.sender;
        (chainId_, account_) = _sender();
    }

    /// @notice Makes this a wallet of that key, by ERC-1271.
    function own(address _owner) external {
        owner = _owner;
    }

    function isValidSignature(bytes32 _digest, bytes calldata _signature) external view returns (bytes4) {
        return ECDSA.recover(_digest, _signature) == owner ? msg.sig : bytes4(0);
    }

    function add(uint256 _n) public returns (uint256) {
        return state += _n;
    }

    /// @notice Calls add so many times, and keeps the last result.
    function addThere(SyncActor _other, uint256 _times) external {
        uint256 last;
        for (uint256 i; i < _times; i++) {
            last = _other.add(1);
        }
        state = last;
    }

    /// @notice Does the same by messages: there and back, so many times.
    function addByMessage(uint256 _chainId, address _other, uint256 _times, uint256 _last) external {
        if (_times == 0) state = _last;
        else MESSENGER.sendMessage(_chainId, _other, abi.encodeCall(this.addAndReply, (_times)));
    }

    function addAndReply(uint256 _times) external {
        (address from, uint256 chainId) = MESSENGER.crossDomainMessageContext();
        MESSENGER.sendMessage(
            chainId, from, abi.encodeCall(this.addByMessage, (block.chainid, address(this), _times - 1, add(1)))
        );
    }

    function _next(bytes calldata _steps) private pure returns (Step memory step_, bytes calldata rest_) {
        uint256 end = 50 + uint16(bytes2(_steps[48:]));
        step_.kind = Kind(uint8(_steps[0]));
        step_.catches = Catch(uint8(_steps[1]));
        step_.chainId = uint16(bytes2(_steps[2:]));
        step_.to = address(bytes20(_steps[4:]));
        step_.token = address(bytes20(_steps[24:]));
        step_.amount = uint32(bytes4(_steps[44:]));
        step_.data = _steps[50:end];
        rest_ = _steps[end:];
    }

    function _look(bytes32 _seen, address _token) private view returns (bytes32) {
        (, address caller) = _sender();
        uint256 tokens = IERC20(_token).balanceOf(address(this));
        return keccak256(abi.encode(_seen, state, caller, msg.value, address(this).balance, tokens));
    }

    function _sender() internal view virtual returns (uint256, address) {
        return Sync.sender();
    }

    function _take(Step memory _s) private returns (bool, bytes memory) {
        return _s.chainId == block.chainid ? _plainly(_s, _s.to) : _remotely(_s);
    }

    /// @notice Takes a step as a contract does that knows of no other chains.
    function _plainly(Step memory _s, address _to) internal returns (bool ok_, bytes memory result_) {
        if (_s.kind == Kind.Read) return _to.staticcall(_s.data);
        if (_s.kind == Kind.Call) return _to.call{ gas: _s.amount == 0 ? gasleft() : _s.amount }(_s.data);
        if (_s.token == Sync.ETHER) return _to.call{ value: _s.amount }(_s.data);
        if (_s.kind == Kind.Transfer) return (IERC20(_s.token).transfer(_to, _s.amount), "");
        IERC20(_s.token).approve(_to, _s.amount);
        (ok_, result_) = _to.call(_s.data);
        IERC20(_s.token).approve(_to, 0);
    }

    function _remotely(Step memory _s) internal virtual returns (bool ok_, bytes memory result_) {
        if (_s.kind == Kind.Transfer) {
            Sync.transfer(_s.chainId, _s.to, _s.token, _s.amount);
            return (true, "");
        }
        address proxy = Sync.at(_s.chainId, _s.to);
        if (_s.kind == Kind.Pay) {
            if (_s.catches == Catch.None) return (true, Sync.callWithValue(proxy, _s.token, _s.amount, _s.data));
            return Sync.tryCallWithValue(proxy, _s.token, _s.amount, _s.data);
        }
        if (_s.catches != Catch.Proved) return _plainly(_s, proxy);
        return _s.kind == Kind.Read ? Sync.tryRead(proxy, _s.data) : Sync.tryCall(proxy, _s.data);
    }

    function _bubble(bytes memory _data) internal pure {
        assembly ("memory-safe") {
            revert(add(_data, 32), mload(_data))
        }
    }
}
