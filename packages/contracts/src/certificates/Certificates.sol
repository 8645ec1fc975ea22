// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { ECDSA } from "@openzeppelin/contracts-v5/utils/cryptography/ECDSA.sol";
import { MerkleProof } from "@openzeppelin/contracts-v5/utils/cryptography/MerkleProof.sol";
import { RLPReader } from "@optimism/src/libraries/rlp/RLPReader.sol";
import { RLPWriter } from "@optimism/src/libraries/rlp/RLPWriter.sol";
import { MerkleTrie } from "@optimism/src/libraries/trie/MerkleTrie.sol";

/// @title Certificates
/// @notice Checks the certificates of a shared sequencer set, and receipts against them. It keeps no state: the caller
///         decides which signers it trusts. spec/certificates.md defines the fields.
library Certificates {
    using RLPReader for RLPReader.RLPItem;

    /// @notice What operators sign about a height, without the set's ID.
    struct Statement {
        uint64 height;
        bytes32 subblock;
        uint64 slot;
        uint64 index;
        uint64 givenUp;
        bytes32 signers;
        bytes32 next;
        bytes32 extension;
        bytes32 blocksRoot;
    }

    /// @custom:field members    Each is an address and its power in 12 bytes, ascending.
    /// @custom:field signatures 65 bytes each, in the order of the members.
    struct Certificate {
        Statement statement;
        uint64 epoch;
        bytes32 previous;
        bytes32[] members;
        bytes signatures;
    }

    enum BlockState {
        Open,
        Sealed,
        Deferred
    }

    /// @notice A chain's block in the statement's slot, as far as it is agreed.
    struct Block {
        uint64 chainId;
        uint64 number;
        BlockState state;
        bytes32 hash;
        bytes32 parentHash;
        bytes32 l1Origin;
        uint64 l1OriginNumber;
        uint64 transactions;
        uint64 gasUsed;
        bytes32 receiptsRoot;
        bytes32 orderRoot;
    }

    /// @custom:field blockPath From the block to the statement's blocksRoot.
    /// @custom:field path      From the transaction to the block's orderRoot.
    /// @custom:field nodes     From the block's receiptsRoot to the receipt.
    struct ReceiptProof {
        Block agreed;
        bytes32[] blockPath;
        uint64 index;
        bytes32 txHash;
        bytes32 bundleHash;
        bytes32[] path;
        bytes[] nodes;
    }

    struct Log {
        address emitter;
        bytes32[] topics;
        bytes data;
    }

    /// @notice The certificate is not of the trusted signers.
    error UntrustedSigners();

    /// @notice The signatures are not a multiple of 65 bytes.
    error MalformedSignatures();

    /// @notice A signature is of another statement, of a stranger, repeated or out of order.
    error UnexpectedSigner(uint256 index);

    /// @notice The signers have at most two thirds of the power.
    error NoQuorum(uint256 power, uint256 total);

    /// @notice The statement does not have the block.
    error UnknownBlock();

    /// @notice The block is open, so its slot may still be given up.
    error OpenBlock();

    /// @notice The block does not have the transaction at that index, or has it in another bundle.
    error UnknownTransaction();

    bytes32 internal constant DOMAIN = keccak256("op-shared-sequencer/certificate/1");
    bytes32 internal constant SIGNERS_DOMAIN = keccak256("op-shared-sequencer/signers/1");

    /// @notice Commits to all of a statement but its set, height and subblock.
    function root(Statement memory _s) internal pure returns (bytes32) {
        return keccak256(abi.encode(_s.slot, _s.index, _s.givenUp, _s.signers, _s.next, _s.extension, _s.blocksRoot));
    }

    /// @notice What operators sign.
    function digest(bytes32 _setID, Statement memory _s) internal pure returns (bytes32) {
        return digest(_setID, _s.height, _s.subblock, root(_s));
    }

    /// @notice What operators sign, given the statement's root.
    function digest(bytes32 _setID, uint64 _height, bytes32 _subblock, bytes32 _root) internal pure returns (bytes32) {
        return keccak256(abi.encode(DOMAIN, _setID, _height, _subblock, _root));
    }

    /// @notice Reverts unless more than two thirds of the power of the trusted signers have signed the statement.
    /// @param _signers Hash of the trusted signers.
    function check(Certificate calldata _c, bytes32 _setID, bytes32 _signers) internal pure {
        bytes32[] calldata members = _c.members;
        bytes32 named = keccak256(abi.encodePacked(SIGNERS_DOMAIN, uint256(_c.epoch), _c.previous, members));
        if (named != _signers || _c.statement.signers != _signers) revert UntrustedSigners();

        uint256 total;
        for (uint256 i; i < members.length; i++) {
            total += uint96(uint256(members[i]));
        }
        uint256 power = _power(digest(_setID, _c.statement), members, _c.signatures);
        if (3 * power <= 2 * total) revert NoQuorum(power, total);
    }

    /// @notice Reverts unless the statement has the block. The caller has to have checked the statement.
    function checkBlock(Statement calldata _s, Block calldata _block, bytes32[] calldata _path) internal pure {
        if (!MerkleProof.verifyCalldata(_path, _s.blocksRoot, keccak256(abi.encode(_block)))) revert UnknownBlock();
    }

    /// @notice Returns a transaction's receipt, and reverts if the proof does not connect it with the statement. The
    ///         caller has to have checked the statement, and to compare the proof's chain and hashes with what it expects.
    function receipt(
        Statement calldata _s,
        ReceiptProof calldata _p
    )
        internal
        pure
        returns (bool success_, Log[] memory logs_)
    {
        checkBlock(_s, _p.agreed, _p.blockPath);
        if (_p.agreed.state == BlockState.Open) revert OpenBlock();
        bytes32 leaf = keccak256(abi.encode(_p.index, _p.txHash, _p.bundleHash));
        if (!MerkleProof.verifyCalldata(_p.path, _p.agreed.orderRoot, leaf)) revert UnknownTransaction();
        return _decode(MerkleTrie.get(RLPWriter.writeUint(_p.index), _p.nodes, _p.agreed.receiptsRoot));
    }

    /// @notice Walks the members once, so that none counts twice.
    function _power(
        bytes32 _digest,
        bytes32[] calldata _members,
        bytes calldata _signatures
    )
        private
        pure
        returns (uint256 power_)
    {
        if (_signatures.length % 65 != 0) revert MalformedSignatures();
        uint256 m;
        for (uint256 at; at < _signatures.length; at += 65) {
            bytes calldata signature = _signatures[at:at + 65];
            address signer = ECDSA.recover(_digest, uint8(signature[64]), bytes32(signature), bytes32(signature[32:]));
            while (m < _members.length && address(bytes20(_members[m])) != signer) m++;
            if (m == _members.length) revert UnexpectedSigner(at / 65);
            power_ += uint96(uint256(_members[m++]));
        }
    }

    function _decode(bytes memory _receipt) private pure returns (bool success_, Log[] memory logs_) {
        RLPReader.RLPItem memory item = RLPReader.toRLPItem(_receipt);
        if (uint8(_receipt[0]) < 0x80) {
            // Skips the transaction's type.
            item.length--;
            item.ptr = RLPReader.MemoryPointer.wrap(RLPReader.MemoryPointer.unwrap(item.ptr) + 1);
        }
        RLPReader.RLPItem[] memory fields = item.readList();
        success_ = fields[0].readBytes().length == 1;

        // RLPReader.readList takes at most 32 items, and a receipt may have more logs.
        (RLPReader.RLPItem memory rest, uint256 count) = (_content(fields[3]), 0);
        for (; rest.length > 0; count++) {
            _take(rest);
        }
        logs_ = new Log[](count);
        rest = _content(fields[3]);
        for (uint256 i; i < count; i++) {
            RLPReader.RLPItem[] memory log = _take(rest).readList();
            RLPReader.RLPItem[] memory topics = log[1].readList();
            logs_[i] = Log(address(bytes20(log[0].readBytes())), new bytes32[](topics.length), log[2].readBytes());
            for (uint256 j; j < topics.length; j++) {
                logs_[i].topics[j] = bytes32(topics[j].readBytes());
            }
        }
    }

    /// @notice Returns the items of a list as one run of bytes.
    function _content(RLPReader.RLPItem memory _list) private pure returns (RLPReader.RLPItem memory) {
        (uint256 head, uint256 length) = _listHead(_list.ptr);
        return RLPReader.RLPItem(length, RLPReader.MemoryPointer.wrap(RLPReader.MemoryPointer.unwrap(_list.ptr) + head));
    }

    /// @notice Removes the list at the front of a run of bytes, and returns it.
    function _take(RLPReader.RLPItem memory _rest) private pure returns (RLPReader.RLPItem memory list_) {
        (uint256 head, uint256 length) = _listHead(_rest.ptr);
        list_ = RLPReader.RLPItem(head + length, _rest.ptr);
        _rest.length -= list_.length;
        _rest.ptr = RLPReader.MemoryPointer.wrap(RLPReader.MemoryPointer.unwrap(_rest.ptr) + list_.length);
    }

    /// @notice Reads the head of a list. The receipt is proven, so it is well formed.
    function _listHead(RLPReader.MemoryPointer _ptr) private pure returns (uint256 head_, uint256 length_) {
        uint256 word;
        assembly {
            word := mload(_ptr)
        }
        uint256 prefix = word >> 248;
        if (prefix <= 0xf7) return (1, prefix - 0xc0);
        return (1 + prefix - 0xf7, (word << 8) >> (256 - 8 * (prefix - 0xf7)));
    }
}
