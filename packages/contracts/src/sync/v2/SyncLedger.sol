// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Libraries
import { MessageHashUtils } from "@openzeppelin/contracts-v5/utils/cryptography/MessageHashUtils.sol";
import { SignatureChecker } from "@openzeppelin/contracts-v5/utils/cryptography/SignatureChecker.sol";
import { SafeTransferLib } from "@solady-v0.0.245/utils/SafeTransferLib.sol";
import { signedByKey } from "./SyncAccount.sol";

// Interfaces
import { ISyncIntents } from "./ISyncIntents.sol";

/// @title SyncLedger
/// @notice The part of SyncIntents that authorises intents and has them paid for.
/// @dev    It cannot build on the first router's SyncAccounts, whose domain and interface are frozen with that address.
abstract contract SyncLedger is ISyncIntents {
    /// @notice An origin whose key nobody has. It needs no signatures and no unused nonce, so that intents can be
    ///         simulated before they are signed.
    address private constant SIMULATOR = address(uint160(uint256(keccak256("SyncRouter.simulator"))));

    bytes32 private constant DOMAIN_TYPEHASH =
        keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)");

    bytes32 private constant CALL_TYPEHASH = keccak256("Call(uint256 chainId,address to,uint256 value,bytes data)");

    bytes32 private constant INTENT_TYPEHASH = keccak256(
        "Intent(address user,uint256[] chains,Call[] calls,uint256 gas,uint256 fee,address payer,uint256 nonce,uint256 deadline)"
        "Call(uint256 chainId,address to,uint256 value,bytes data)"
    );

    /// @inheritdoc ISyncIntents
    /// @dev Operators read this mapping and the next by their slots, 0 and 1.
    mapping(address account => uint256) public deposits;

    /// @inheritdoc ISyncIntents
    mapping(address user => mapping(uint256 word => uint256)) public nonces;

    /// @inheritdoc ISyncIntents
    mapping(address payer => mapping(bytes32 digest => bool)) public revoked;

    /// @inheritdoc ISyncIntents
    function deposit(address _account) external payable {
        deposits[_account] += msg.value;
        emit Deposited(_account, msg.value);
    }

    /// @inheritdoc ISyncIntents
    function withdraw(address _to, uint256 _amount) external {
        _debit(msg.sender, _amount);
        emit Withdrawn(msg.sender, _to, _amount);
        SafeTransferLib.safeTransferETH(_to, _amount);
    }

    /// @inheritdoc ISyncIntents
    function cancel(uint256 _nonce) external {
        _use(msg.sender, _nonce);
        emit Cancelled(msg.sender, _nonce);
    }

    /// @inheritdoc ISyncIntents
    function revoke(bytes32 _digest) external {
        revoked[msg.sender][_digest] = true;
        emit Revoked(msg.sender, _digest);
    }

    /// @inheritdoc ISyncIntents
    function digestOf(Intent memory _intent) public view returns (bytes32) {
        bytes32[] memory calls = new bytes32[](_intent.calls.length);
        for (uint256 i; i < calls.length; i++) {
            Call memory c = _intent.calls[i];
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
            keccak256(abi.encode(DOMAIN_TYPEHASH, keccak256("SyncIntents"), keccak256("1"), block.chainid, this)), hash
        );
    }

    /// @notice Decodes and checks a signed intent, uses its nonce, and takes its fee from the payer's deposit.
    function _accept(bytes calldata _signed) internal returns (Intent memory intent_, bytes32 digest_) {
        bytes memory signature;
        bytes memory payerSignature;
        (intent_, signature, payerSignature) = abi.decode(_signed, (Intent, bytes, bytes));
        digest_ = digestOf(intent_);
        if (block.timestamp > intent_.deadline) revert Expired(intent_.deadline);
        if (revoked[intent_.payer][digest_]) revert SponsorRevoked(intent_.payer);
        bool fresh = _use(intent_.user, intent_.nonce);
        if (tx.origin != SIMULATOR) {
            if (!fresh) revert NonceUsed(intent_.nonce);
            _verify(intent_.user, digest_, signature);
            if (intent_.payer != intent_.user) _verify(intent_.payer, digest_, payerSignature);
        }
        _debit(intent_.payer, intent_.fee);
    }

    function _debit(address _account, uint256 _amount) private {
        uint256 had = deposits[_account];
        if (had < _amount) revert InsufficientDeposit(_account, had, _amount);
        deposits[_account] = had - _amount;
    }

    /// @notice The key counts also if its account has a delegate.
    function _verify(address _signer, bytes32 _digest, bytes memory _signature) private view {
        if (signedByKey(_signer, _digest, _signature)) return;
        if (!SignatureChecker.isValidERC1271SignatureNow(_signer, _digest, _signature)) revert InvalidSignature(_signer);
    }

    /// @return fresh_ Whether the nonce was unused.
    function _use(address _user, uint256 _nonce) private returns (bool fresh_) {
        uint256 had = nonces[_user][_nonce >> 8];
        uint256 word = had | 1 << (_nonce & 0xff);
        nonces[_user][_nonce >> 8] = word;
        return word != had;
    }
}
