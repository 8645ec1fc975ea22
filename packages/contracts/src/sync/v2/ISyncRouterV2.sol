// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// @title ISyncEntry
/// @notice A contract that the router's start calls. The router does not trust it.
interface ISyncEntry {
    /// @notice Makes the calls of the first chain. Anybody can have the router call this, with any plan and data.
    /// @param _header The plan without its tape: ID 32, time 8, gas 4, number of places 1, and the places.
    function syncRun(bytes calldata _header, bytes calldata _data) external returns (bytes[] memory results_);
}

/// @title ISyncRouterV2
/// @notice The whole interface of the second router for synchronous calls. It has one address on all chains.
///         Applications need the functions up to tip, and operators the rest.
interface ISyncRouterV2 {
    /// @notice A message of the standard bridge, with ether from the router of another chain.
    /// @custom:field from     That chain.
    /// @custom:field number   Of its block.
    /// @custom:field logIndex Of the message, in that block.
    /// @custom:field nonce    Of the message.
    struct Parcel {
        uint64 from;
        uint64 number;
        uint32 logIndex;
        uint256 nonce;
        uint256 amount;
    }

    /// @notice Emitted once by each chain's part of an execution. Every other part executes it as a message.
    /// @param id   The hash of the user's transaction, or an intent's digest. Operators check it; the router cannot.
    /// @param plan The hash of the plan, which no other execution has.
    event Joined(bytes32 indexed id, bytes32 indexed plan);

    /// @notice Emitted when a proxy is deployed.
    event ProxyCreated(uint256 indexed chainId, address indexed account, address proxy);

    /// @notice Thrown by a remote call or a tip in a transaction or eth_call that operators have not prepared.
    error NotInExecution();

    /// @notice Thrown by tryCall with ether, and only if the other chain has proved that it reverts with this data.
    error RemoteRevert(bytes data);

    /// @notice Thrown by a call with data to an account without code.
    error NoCode(uint256 chainId, address account);

    /// @notice Thrown by a remote call to this chain.
    error SameChain();

    /// @notice Thrown when a chain ID has more than 64 bits.
    error InvalidChain(uint256 chainId);

    /// @notice Thrown when a proxy makes a remote call, which would give its account a second name.
    error ForeignProxy();

    /// @notice Thrown by Sync.requireLocal for a proxy.
    error NotLocal(address proxy);

    /// @notice Thrown when the caller may not do this.
    error Unauthorized();

    /// @notice Thrown when a plan is malformed, or is not for this block, this place or this intent.
    error InvalidPlan();

    /// @notice Thrown when another execution has begun on this chain, and has not ended.
    error Busy();

    /// @notice Thrown when a plan's place is not after that of the last plan.
    error Replayed();

    /// @notice Thrown when the tape has a call that did not happen, or did not last.
    error TapeLeft();

    /// @notice Thrown when a carrier cannot give its part three times the plan's gas.
    error GasLimitTooLow();

    /// @notice Thrown when a part has used a third of its gas, as it has after an abort. Aborts if a callee that reverts
    ///         has, or if a callee cannot get its least gas.
    error TooLittleGas();

    /// @notice Aborts: the leader has not advanced the ether of a callback.
    error NoAdvance();

    /// @notice Aborts: the standard bridge has not delivered the ether of a call.
    error Undelivered(bytes data);

    /// @notice Thrown by the deployment on a chain whose native asset is not ether.
    error CustomGasToken();

    /// @notice Semantic version.
    function version() external view returns (string memory);

    /// @notice The address of the proxy for an account of a chain. It is the same on all chains.
    function proxyOf(uint256 _chainId, address _account) external view returns (address proxy_);

    /// @notice Deploys that proxy on this chain, unless it is there.
    function makeProxy(uint256 _chainId, address _account) external returns (address proxy_);

    /// @notice Whom a deployed proxy stands for. Any other address stands for itself, on this chain.
    function originOf(address _proxy) external view returns (uint256 chainId_, address account_);

    /// @notice Calls an account of another chain, with the ether that is sent. In a static call, it reads.
    /// @param _minGas  The execution aborts unless the target gets this much.
    /// @return ok_     False only if the other chain has proved that the call reverts. With ether, see RemoteRevert.
    /// @return result_ What it returned or reverted with.
    function tryCall(
        uint256 _chainId,
        address _target,
        uint32 _minGas,
        bytes calldata _data
    )
        external
        payable
        returns (bool ok_, bytes memory result_);

    /// @notice Has an account's proxy make a call, with the proxy's own ether. It needs no operator. The account asks
    ///         for it by a message of the standard messenger, by a transaction of its key, or by a remote call.
    /// @param _chainId The account's chain.
    function act(
        uint256 _chainId,
        address _to,
        uint256 _value,
        bytes calldata _data
    )
        external
        returns (bytes memory result_);

    /// @notice Pays the ether that is sent to the leader of this execution.
    function tip() external payable;

    /// @notice Begins a bracket: stores the first chain's hops for a transaction of an account. The ether that is sent
    ///         is the advance for callbacks.
    function open(bytes calldata _plan, address _origin) external payable;

    /// @notice Ends the caller's bracket, relays the ether that has come home, and pays the router's balance to the caller.
    /// @return wrote_ Whether the transaction has written to another chain.
    /// @return paid_  The advance and the tips.
    function close(bytes32 _id, bytes32 _plan, Parcel[] calldata _home) external returns (bool wrote_, uint256 paid_);

    /// @notice Runs the first chain's part by calling an entry, and pays the router's balance to the caller.
    /// @return results_ What the entry has returned, unchecked.
    function start(bytes calldata _plan, address _entry, bytes calldata _data) external returns (bytes[] memory results_);

    /// @notice Runs the part of any other chain, and pays the router's balance to the caller.
    function join(bytes calldata _plan) external;

    /// @notice Makes a call that a proxy has received, and returns or reverts with its raw result. Only proxies call it.
    function proxied(address _sender, bytes calldata _data) external payable;

    /// @notice The frame of join's part. Only the router calls it.
    function runHops() external;

    /// @notice The frame of a request with ether, which a revert takes back. Only the router calls it.
    /// @param _source The place of its message: chain 8, block number 8, log index 4.
    function runPaid(uint160 _source, bytes calldata _request) external;
}
