// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// @title ISyncRouter
/// @notice What applications and users need of the router for synchronous calls. It has one address on all chains.
interface ISyncRouter {
    /// @notice One call of an intent. It comes from the user's proxy on its chain.
    /// @custom:field value Wei, from the user's deposit on the first chain of the intent.
    struct Call {
        uint256 chainId;
        address to;
        uint256 value;
        bytes data;
    }

    /// @notice What a user signs, by EIP-712. Its calls happen in order, all or none.
    /// @custom:field chains   All chains that the calls reach. The first is the user's, and has the deposits.
    /// @custom:field gas      What the calls may use on each chain.
    /// @custom:field fee      Wei for the relayer, from the payer's deposit.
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

    /// @notice Emitted first by each chain's part of an execution. Every other part executes it as a message.
    event Joined(bytes32 indexed intent, bytes32 indexed plan);

    /// @notice Emitted when a proxy is deployed.
    event ProxyCreated(uint256 indexed chainId, address indexed account, address proxy);

    /// @notice Emitted when an account's deposit is added to.
    event Deposited(address indexed account, uint256 amount);

    /// @notice Emitted when an account takes from its deposit.
    event Withdrawn(address indexed account, address to, uint256 amount);

    /// @notice Emitted when a user gives up a nonce.
    event Cancelled(address indexed user, uint256 nonce);

    /// @notice Thrown by a remote call outside of an intent: in a plain transaction, a deposit or an eth_call.
    error NotInExecution();

    /// @notice Thrown by a call with value, and only if the other chain has proved that it reverts with this data.
    error RemoteRevert(bytes data);

    /// @notice Thrown by a remote call to an account without code.
    error NoCode(uint256 chainId, address account);

    /// @notice Thrown by a remote call to this chain.
    error SameChain();

    /// @notice Thrown when the proxy of another chain's account makes a remote call, which would give it a second name.
    error ForeignProxy();

    /// @notice Thrown when the standard bridge refuses to send, or the tokens cannot be taken from the caller.
    error SendFailed(bytes data);

    /// @notice Thrown when the ether that is sent is not the amount that is named.
    error WrongValue();

    /// @notice Thrown when the caller may not do this.
    error Unauthorized();

    /// @notice Thrown when an account has not signed the intent.
    error InvalidSignature(address signer);

    /// @notice Thrown when the intent's nonce is used or cancelled.
    error NonceUsed(uint256 nonce);

    /// @notice Thrown when the block is later than the intent allows.
    error Expired(uint256 deadline);

    /// @notice Thrown when a deposit is less than what is to be paid from it.
    error InsufficientDeposit(address account, uint256 deposit, uint256 needed);

    /// @notice Thrown when a plan is malformed, is not for this block or this intent, or was executed here.
    error InvalidPlan();

    /// @notice Thrown when a transaction cannot give the calls three times the intent's gas.
    error GasLimitTooLow();

    /// @notice Thrown when the calls have used the intent's gas. Whatever aborts an execution uses it up.
    error OverBudget();

    /// @notice Thrown when the tape has a call that did not happen, or did not last.
    error TapeLeft();

    /// @notice Aborts: a remote call had no more than the intent's gas left.
    error GasCapped();

    /// @notice Aborts: a proxy was called with ether and data.
    error ValueToProxy();

    /// @notice Aborts: ether or tokens could not be handed over on their destination.
    error Undelivered(bytes data);

    /// @notice The address of the proxy for an account of a chain. It is the same on all chains.
    function proxyOf(uint256 _chainId, address _account) external view returns (address proxy_);

    /// @notice Deploys that proxy on this chain, unless it is there.
    function makeProxy(uint256 _chainId, address _account) external returns (address proxy_);

    /// @notice Whom a proxy stands for. Any other address stands for itself, on this chain.
    function originOf(address _proxy) external view returns (uint256 chainId_, address account_);

    /// @notice Calls an account of another chain. In a static call, it reads.
    /// @return ok_     False only if the other chain has proved that the call reverts.
    /// @return result_ What it returned or reverted with.
    function tryCall(
        uint256 _chainId,
        address _target,
        bytes calldata _data
    )
        external
        returns (bool ok_, bytes memory result_);

    /// @notice Bridges ether or tokens to the caller's proxy on another chain, which then calls the target: with the
    ///         ether, or with an allowance for the tokens. If the call reverts, nothing was bridged.
    /// @param _token A SuperchainERC20 for which the caller has approved the router, or zero for ether.
    function callWithValue(
        uint256 _chainId,
        address _target,
        address _token,
        uint256 _amount,
        bytes calldata _data
    )
        external
        payable
        returns (bytes memory result_);

    /// @notice Bridges ether or tokens. The recipient has them when this returns.
    /// @param _token As in callWithValue.
    function transfer(uint256 _chainId, address _to, address _token, uint256 _amount) external payable;

    /// @notice Has the caller's proxy make a call, with the proxy's own ether. It needs no intent and no operator. On
    ///         another chain than the account's, only the account's key can do that: by a transaction, or from L1. A
    ///         proxy that calls this acts as itself.
    /// @param _chainId The account's chain.
    function act(
        uint256 _chainId,
        address _to,
        uint256 _value,
        bytes calldata _data
    )
        external
        returns (bytes memory result_);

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

    /// @notice The EIP-712 digest of an intent whose first chain is this one.
    function digestOf(Intent calldata _intent) external view returns (bytes32);
}
