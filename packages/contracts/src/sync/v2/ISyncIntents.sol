// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

// Interfaces
import { ISyncEntry } from "./ISyncRouterV2.sol";

/// @title ISyncIntents
/// @notice The entry for signed intents. It has one address on all chains. The data of its syncRun is
///         abi.encode(intent, signature, payerSignature). It also throws errors of ISyncRouterV2.
interface ISyncIntents is ISyncEntry {
    /// @notice One call of an intent. The user's account makes it, so on other chains it comes from its proxy.
    /// @custom:field value Wei, from the account's balance.
    struct Call {
        uint256 chainId;
        address to;
        uint256 value;
        bytes data;
    }

    /// @notice What a user signs, by EIP-712. Its calls happen in order, all or none.
    /// @custom:field chains   All chains that the calls reach. The first has the user's account and the payer's deposit.
    /// @custom:field gas      What the calls may use on each chain.
    /// @custom:field fee      Wei for the leader, from the payer's deposit.
    /// @custom:field payer    The user, or a sponsor who signs too.
    /// @custom:field nonce    Any that the user has not used or cancelled on the first chain.
    /// @custom:field deadline Last timestamp at which it may happen.
    struct Intent {
        address user;
        uint256[] chains;
        Call[] calls;
        uint256 gas;
        uint256 fee;
        address payer;
        uint256 nonce;
        uint256 deadline;
    }

    /// @notice Emitted after an intent's calls.
    event Executed(bytes32 indexed digest, address indexed user, address indexed payer, uint256 nonce, uint256 fee);

    /// @notice Emitted when an account's deposit is added to.
    event Deposited(address indexed account, uint256 amount);

    /// @notice Emitted when an account takes from its deposit.
    event Withdrawn(address indexed account, address to, uint256 amount);

    /// @notice Emitted when a user gives up a nonce.
    event Cancelled(address indexed user, uint256 nonce);

    /// @notice Emitted when a payer takes back its signature.
    event Revoked(address indexed payer, bytes32 indexed digest);

    /// @notice Thrown when an account has not signed the intent.
    error InvalidSignature(address signer);

    /// @notice Thrown when the intent's nonce is used or cancelled.
    error NonceUsed(uint256 nonce);

    /// @notice Thrown when the block is later than the intent allows.
    error Expired(uint256 deadline);

    /// @notice Thrown when the payer has revoked the intent.
    error SponsorRevoked(address payer);

    /// @notice Thrown when a deposit is less than what is to be paid from it.
    error InsufficientDeposit(address account, uint256 deposit, uint256 needed);

    /// @notice Thrown when the user has less ether than a call's value.
    error InsufficientBalance(address account, uint256 balance, uint256 needed);

    /// @notice Thrown when the user's account does not let this contract act for it.
    error NoAccount(address user);

    /// @notice Thrown by requireResult when there is no such word.
    error NoResult(uint256 call, uint256 word);

    /// @notice Thrown by requireResult when the word is not within its bounds.
    error OutOfBounds(uint256 call, uint256 value);

    /// @notice Thrown by requireMark.
    error NotMarked(address account, bytes32 tag);

    /// @notice Semantic version.
    function version() external view returns (string memory);

    /// @notice The code to which a key's account delegates by EIP-7702, to use intents.
    function delegate() external view returns (address);

    /// @notice Whether an account has that delegate, or has this contract as a Safe's module or an ERC-7579 executor.
    function canActFor(address _user) external view returns (bool);

    /// @notice Adds the ether that is sent to an account's deposit.
    function deposit(address _account) external payable;

    /// @notice Takes from the caller's deposit.
    function withdraw(address _to, uint256 _amount) external;

    /// @notice An account's deposit, in wei.
    function deposits(address _account) external view returns (uint256);

    /// @notice Uses up a nonce of the caller, so that nobody can execute an intent with it.
    function cancel(uint256 _nonce) external;

    /// @notice The used nonces of a user: bit i of word w is nonce 256 w + i.
    function nonces(address _user, uint256 _word) external view returns (uint256);

    /// @notice Takes back the caller's signature as the payer of an intent. The user's nonce stays unused.
    function revoke(bytes32 _digest) external;

    /// @notice Whether a payer has done that.
    function revoked(address _payer, bytes32 _digest) external view returns (bool);

    /// @notice The EIP-712 digest of an intent whose first chain is this one.
    function digestOf(Intent calldata _intent) external view returns (bytes32);

    /// @notice As a call of an intent on its first chain: fails it unless a word of an earlier call's result is within
    ///         these bounds, inclusive. Both indices count from 0. Anywhere else it always throws.
    function requireResult(uint256 _call, uint256 _word, uint256 _min, uint256 _max) external view;

    /// @notice Leaves a mark of the caller until the transaction ends, unless a revert takes it back. As a call of an
    ///         ERC-4337 operation, it shows that the operation has succeeded, which an EntryPoint tells no contract.
    function mark(bytes32 _tag) external;

    /// @notice Throws unless the account has left this mark.
    function requireMark(address _account, bytes32 _tag) external view;
}
