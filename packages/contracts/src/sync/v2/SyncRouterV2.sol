// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Contracts
import { SyncHops } from "./SyncHops.sol";

// Libraries
import { SafeTransferLib } from "@solady-v0.0.245/utils/SafeTransferLib.sol";
import { Predeploys } from "@optimism/src/libraries/Predeploys.sol";
import { FlatTape } from "./FlatTape.sol";
import { Frames } from "./Frames.sol";
import { Plans } from "./Plans.sol";

// Interfaces
import { ICrossL2Inbox, Identifier } from "interfaces/L2/ICrossL2Inbox.sol";
import { ISyncEntry, ISyncRouterV2 } from "./ISyncRouterV2.sol";

/// @title SyncRouterV2
/// @notice Executes calls over several chains as one call stack. A leader finds the tape of all calls between the chains,
///         and gives each chain the same plan. Each emits the plan's hash only if its own part of the tape is true, and
///         executes that log of every other chain as a message. So a block with a part of an execution is valid only
///         beside all the others. The first chain's part is a user's own transaction between open and close, or a start.
///         It keeps nobody's ether, nobody has special rights, and it cannot be upgraded.
contract SyncRouterV2 is SyncHops {
    using Plans for bytes;

    /// @inheritdoc ISyncRouterV2
    /// @custom:semver 2.0.0
    string public constant version = "2.0.0";

    /// @notice FlatTape's, as are the slots after the next. Neither of the two is ever zero, which would cost gas.
    uint256 private head = 1 << 192;

    /// @notice Commits to the plan of the last bracket, and to who may close it.
    bytes32 private opened = bytes32(uint256(1));

    /// @notice Within a contract, a part could run under the callee's lock, and so "prove" that a call reverts.
    modifier onlyCarrier() {
        if (msg.sender != tx.origin || msg.sender.code.length > 0) revert Unauthorized();
        _;
    }

    /// @notice The standard bridge would trade another native asset for ether, one to one. A chain without the router
    ///         emits no Joined, so no execution can reach it.
    constructor() {
        (bool ok, bytes memory custom) = Predeploys.L1_BLOCK_ATTRIBUTES.staticcall(abi.encodeWithSignature("isCustomGasToken()"));
        if (ok && bytes32(custom) != 0) revert CustomGasToken();
    }

    /// @inheritdoc ISyncRouterV2
    function open(bytes calldata _plan, address _origin) external payable {
        (bytes calldata header, bytes calldata tape) = _plan.split();
        bytes32 hash = keccak256(_plan);
        // With one place no other chain would need the close, and anybody could lock the router for a block.
        if (_admit(header, hash) != 0 || header.count() < 2) revert InvalidPlan();
        opened = keccak256(abi.encode(header.id(), hash, msg.sender));
        FlatTape.open(header, tape, _origin);
    }

    /// @inheritdoc ISyncRouterV2
    function close(bytes32 _id, bytes32 _plan, Parcel[] calldata _home) external returns (bool wrote_, uint256 paid_) {
        if (!FlatTape.inBracket() || opened != keccak256(abi.encode(_id, _plan, msg.sender))) revert Unauthorized();
        if (!FlatTape.done()) revert TapeLeft();
        wrote_ = FlatTape.close();
        emit Joined(_id, _plan);
        for (uint256 i; i < _home.length; i++) {
            (bool arrived, bytes memory why) = _relay(_home[i]);
            if (!arrived) revert Undelivered(why);
        }
        paid_ = _payOut();
    }

    /// @inheritdoc ISyncRouterV2
    function start(bytes calldata _plan, address _entry, bytes calldata _data) external onlyCarrier returns (bytes[] memory) {
        bytes memory input = abi.encodeCall(ISyncEntry.syncRun, (_carry(_plan, true), _data));
        if (_entry.code.length == 0) revert NoCode(block.chainid, _entry);
        uint256 before = gasleft();
        (bool ok, bytes memory result) = _entry.call(input);
        if (ok) {
            // The leader chooses the gas. So no catch may have hidden a miss, or a call that ran out of it.
            if (gasleft() < before * 2 / 3) revert TooLittleGas();
            if (!FlatTape.done()) revert TapeLeft();
            _payOut();
        }
        Frames.end(ok, result);
    }

    /// @inheritdoc ISyncRouterV2
    /// @dev The part's gas follows from the plan, so an entry can fix it for all chains.
    function join(bytes calldata _plan) external onlyCarrier {
        Frames.within(_carry(_plan, false).budget(), abi.encodeCall(this.runHops, ()));
        _payOut();
    }

    /// @notice Begins a part that is one transaction.
    function _carry(bytes calldata _plan, bool _first) private returns (bytes calldata header_) {
        bytes calldata tape;
        (header_, tape) = _plan.split();
        bytes32 hash = keccak256(_plan);
        emit Joined(header_.id(), hash);
        uint256 here = _admit(header_, hash);
        if ((here == 0) != _first) revert InvalidPlan();
        FlatTape.carry(header_, here, tape);
    }

    /// @notice Accepts a plan once, and executes the Joined of all its other chains. That comes before the part: else a
    ///         bracket could relay a message of this part before the call that causes it. A ring or a star would be
    ///         cheaper, and would let two executions have opposite orders on two chains.
    /// @return here_ Index of this chain's place.
    function _admit(bytes calldata _header, bytes32 _hash) private returns (uint256 here_) {
        if (FlatTape.inBracket() || FlatTape.inCarrier()) revert Busy();
        if (_header.time() != block.timestamp) revert InvalidPlan();
        bytes32 joined = keccak256(abi.encode(Joined.selector, _header.id(), _hash));
        uint256 count = _header.count();
        here_ = count;
        for (uint256 i; i < count; i++) {
            (uint256 chainId, uint256 number, uint256 logIndex) = _header.place(i);
            if (chainId != block.chainid) {
                Identifier memory id = Identifier(address(this), number, logIndex, block.timestamp, chainId);
                ICrossL2Inbox(Predeploys.CROSS_L2_INBOX).validateMessage(id, joined);
                continue;
            }
            if (here_ != count || number != block.number) revert InvalidPlan();
            here_ = i;
            // Only other chains vouch for the log index. A plan without them has no hop that could run twice.
            if (count > 1) FlatTape.ascend(logIndex);
        }
        if (here_ == count) revert InvalidPlan();
    }

    function _payOut() private returns (uint256 amount_) {
        amount_ = address(this).balance;
        if (amount_ > 0) SafeTransferLib.safeTransferETH(msg.sender, amount_);
    }
}
