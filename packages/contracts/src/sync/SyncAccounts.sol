// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Libraries
import { MessageHashUtils } from "@openzeppelin/contracts-v5/utils/cryptography/MessageHashUtils.sol";
import { SignatureChecker } from "@openzeppelin/contracts-v5/utils/cryptography/SignatureChecker.sol";
import { SafeTransferLib } from "@solady-v0.0.245/utils/SafeTransferLib.sol";

// Interfaces
import { ISyncRouter } from "./ISyncRouter.sol";

/// @title SyncAccounts
/// @notice The part of the router that authorises intents and has them paid for.
abstract contract SyncAccounts is ISyncRouter {
    /// @notice A sender whose key nobody has. It needs no signatures and no unused nonce, so that intents can be
    ///         simulated before they are signed.
    address internal constant SIMULATOR = address(uint160(uint256(keccak256("SyncRouter.simulator"))));

    bytes32 internal constant DOMAIN_TYPEHASH =
        keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)");

    bytes32 internal constant CALL_TYPEHASH = keccak256("Call(uint256 chainId,address to,uint256 value,bytes data)");

    bytes32 internal constant INTENT_TYPEHASH = keccak256(
        "Intent(address user,uint256[] chains,Call[] calls,uint256 gas,uint256 fee,address payer,uint256 nonce,uint256 deadline)"
        "Call(uint256 chainId,address to,uint256 value,bytes data)"
    );

    /// @inheritdoc ISyncRouter
    /// @dev Operators read this mapping and the next by their slots, 0 and 1.
    mapping(address account => uint256) public deposits;

    /// @inheritdoc ISyncRouter
    mapping(address user => mapping(uint256 word => uint256)) public nonces;

    /// @inheritdoc ISyncRouter
    function deposit(address _account) external payable {
        deposits[_account] += msg.value;
        emit Deposited(_account, msg.value);
    }

    /// @inheritdoc ISyncRouter
    function withdraw(address _to, uint256 _amount) external {
        _debit(msg.sender, _amount);
        emit Withdrawn(msg.sender, _to, _amount);
        SafeTransferLib.safeTransferETH(_to, _amount);
    }

    /// @inheritdoc ISyncRouter
    function cancel(uint256 _nonce) external {
        _use(msg.sender, _nonce);
        emit Cancelled(msg.sender, _nonce);
    }

    /// @inheritdoc ISyncRouter
    function digestOf(Intent calldata _intent) public view returns (bytes32) {
        bytes32[] memory calls = new bytes32[](_intent.calls.length);
        for (uint256 i; i < calls.length; i++) {
            Call calldata c = _intent.calls[i];
            calls[i] = keccak256(abi.encode(CALL_TYPEHASH, c.chainId, c.to, c.value, keccak256(c.data)));
        }
        bytes32 hash = keccak256(
            abi.encode(
                INTENT_TYPEHASH,
                _intent.user,
                keccak256(abi.encodePacked(_intent.chains)),
                keccak256(abi.encodePacked(calls)),
                _intent.gas,
                _intent.fee,
                _intent.payer,
                _intent.nonce,
                _intent.deadline
            )
        );
        return MessageHashUtils.toTypedDataHash(
            keccak256(abi.encode(DOMAIN_TYPEHASH, keccak256("SyncRouter"), keccak256("1"), block.chainid, this)), hash
        );
    }

    /// @notice Checks an intent, uses its nonce, and pays its fee to the caller.
    function _accept(
        Intent calldata _intent,
        bytes calldata _signature,
        bytes calldata _payerSignature
    )
        internal
        returns (bytes32 digest_)
    {
        digest_ = digestOf(_intent);
        if (block.timestamp > _intent.deadline) revert Expired(_intent.deadline);
        if (!_use(_intent.user, _intent.nonce) && msg.sender != SIMULATOR) revert NonceUsed(_intent.nonce);
        _verify(_intent.user, digest_, _signature);
        if (_intent.payer != _intent.user) _verify(_intent.payer, digest_, _payerSignature);
        _debit(_intent.payer, _intent.fee);
        SafeTransferLib.safeTransferETH(msg.sender, _intent.fee);
    }

    function _debit(address _account, uint256 _amount) internal {
        uint256 had = deposits[_account];
        if (had < _amount) revert InsufficientDeposit(_account, had, _amount);
        deposits[_account] = had - _amount;
    }

    function _verify(address _signer, bytes32 _digest, bytes calldata _signature) private view {
        if (msg.sender == SIMULATOR || SignatureChecker.isValidSignatureNow(_signer, _digest, _signature)) return;
        revert InvalidSignature(_signer);
    }

    /// @return fresh_ Whether the nonce was unused.
    function _use(address _user, uint256 _nonce) private returns (bool fresh_) {
        uint256 had = nonces[_user][_nonce >> 8];
        uint256 word = had | 1 << (_nonce & 0xff);
        nonces[_user][_nonce >> 8] = word;
        return word != had;
    }
}
