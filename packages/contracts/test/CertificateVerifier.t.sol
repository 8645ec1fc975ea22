// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Test } from "forge-std/Test.sol";
import { RLPWriter } from "@optimism/src/libraries/rlp/RLPWriter.sol";
import { Certificates } from "@shared-sequencer/src/certificates/Certificates.sol";
import { CertificateVerifier } from "@shared-sequencer/src/certificates/CertificateVerifier.sol";

/// @notice The specification's vectors are checked from Go, where they are made.
contract CertificateVerifier_Test is Test {
    bytes32 constant SET = keccak256("set");
    uint256 constant ALL = type(uint256).max;

    /// @notice Four operators with the keys 1 to 4.
    CertificateVerifier verifier;

    function setUp() public {
        verifier = new CertificateVerifier(SET, 0, _unsigned(0, 1).statement.signers);
    }

    /// @notice The signers of epoch e have the keys 4e + 1 to 4e + 4.
    function _unsigned(uint64 _epoch, uint64 _height) internal pure returns (Certificates.Certificate memory) {
        return _withPowers(_epoch, _height, [uint56(1), 1, 1, 1]);
    }

    function _withPowers(
        uint64 _epoch,
        uint64 _height,
        uint56[4] memory _powers
    )
        internal
        pure
        returns (Certificates.Certificate memory c_)
    {
        c_.epoch = _epoch;
        c_.members = new bytes32[](4);
        for (uint256 i; i < 4; i++) {
            c_.members[i] = bytes32(bytes20(vm.addr(4 * _epoch + i + 1))) | bytes32(uint256(_powers[i]));
        }
        c_.statement.height = _height;
        c_.statement.signers = keccak256(abi.encodePacked(Certificates.SIGNERS_DOMAIN, uint256(_epoch), c_.previous, c_.members));
        c_.statement.next = c_.statement.signers;
    }

    function _signature(Certificates.Certificate memory _c, uint256 _member) internal pure returns (bytes memory) {
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(4 * _c.epoch + _member + 1, Certificates.digest(SET, _c.statement));
        return abi.encodePacked(r, s, v);
    }

    function _signed(Certificates.Certificate memory _c, uint256 _mask) internal pure returns (Certificates.Certificate memory) {
        for (uint256 i; i < 4; i++) {
            if (_mask >> i & 1 == 1) _c.signatures = bytes.concat(_c.signatures, _signature(_c, i));
        }
        return _c;
    }

    function _handOver(uint64 _epoch, uint64 _height) internal pure returns (Certificates.Certificate memory c_) {
        c_ = _unsigned(_epoch, _height);
        c_.statement.next = _unsigned(_epoch + 1, 0).statement.signers;
        _signed(c_, ALL);
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_verify_needsMoreThanTwoThirds(uint56[4] memory _powers, uint8 _mask) public {
        Certificates.Certificate memory c = _signed(_withPowers(0, 1, _powers), _mask);
        (uint256 power, uint256 total) = (0, 0);
        for (uint256 i; i < 4; i++) {
            total += _powers[i];
            power += (_mask >> i & 1) * uint256(_powers[i]);
        }
        CertificateVerifier v = new CertificateVerifier(SET, 0, c.statement.signers);
        if (power < total * 2 / 3 + 1) vm.expectRevert(abi.encodeWithSelector(Certificates.NoQuorum.selector, power, total));
        v.verify(c);
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_verify_countsNobodyTwice(uint8[3] memory _who) public {
        Certificates.Certificate memory c = _unsigned(0, 1);
        for (uint256 i; i < 3; i++) {
            c.signatures = bytes.concat(c.signatures, _signature(c, _who[i] % 4));
        }
        uint256 wrong = _who[0] % 4 >= _who[1] % 4 ? 1 : _who[1] % 4 >= _who[2] % 4 ? 2 : 0;
        if (wrong != 0) vm.expectRevert(abi.encodeWithSelector(Certificates.UnexpectedSigner.selector, wrong));
        verifier.verify(c);
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_verify_coversEveryField(uint256 _field, uint64 _flip) public {
        vm.assume(_flip != 0);
        Certificates.Certificate memory c = _signed(_unsigned(0, 1), ALL);
        bytes32[9] memory words = abi.decode(abi.encode(c.statement), (bytes32[9]));
        words[_field % 9] ^= bytes32(uint256(_flip));
        c.statement = abi.decode(abi.encode(words), (Certificates.Statement));
        vm.expectRevert();
        verifier.verify(c);
    }

    function test_verify_otherSetOrSigners_reverts() public {
        Certificates.Certificate memory c = _signed(_unsigned(0, 1), ALL);
        CertificateVerifier other = new CertificateVerifier(keccak256("other"), 0, c.statement.signers);
        vm.expectRevert(abi.encodeWithSelector(Certificates.UnexpectedSigner.selector, 0));
        other.verify(c);

        c.signatures = bytes.concat(c.signatures, hex"00");
        vm.expectRevert(Certificates.MalformedSignatures.selector);
        verifier.verify(c);

        c = _signed(_unsigned(0, 1), 1);
        c.members[0] |= bytes32(uint256(100));
        vm.expectRevert(Certificates.UntrustedSigners.selector);
        verifier.verify(c);
    }

    function test_handOver_inOrderAndOnce() public {
        (Certificates.Certificate memory first, Certificates.Certificate memory second) = (_handOver(0, 10), _handOver(1, 20));
        Certificates.Certificate memory plain = _signed(_unsigned(0, 5), ALL);
        vm.expectRevert(Certificates.UntrustedSigners.selector);
        verifier.handOver(second);
        vm.expectRevert(CertificateVerifier.NoHandOver.selector);
        verifier.handOver(plain);
        verifier.handOver(first);
        vm.expectRevert(CertificateVerifier.NoHandOver.selector);
        verifier.handOver(first);
        verifier.handOver(second);
        assertEq(verifier.epoch(), 2);
        verifier.verify(_signed(_unsigned(2, 21), ALL));
        verifier.verify(plain);
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_verify_retiredSigners(uint64 _height) public {
        verifier.handOver(_handOver(0, 10));
        Certificates.Certificate memory c = _signed(_unsigned(0, _height), ALL);
        if (_height > 10) vm.expectRevert(abi.encodeWithSelector(CertificateVerifier.RetiredSigners.selector, 10));
        verifier.verify(c);
    }

    /// @notice A block with one transaction, so that its trie is one leaf.
    function _proof(bool _success, uint256 _logs, bytes memory _data) internal pure returns (Certificates.ReceiptProof memory p_) {
        bytes[] memory log = new bytes[](3);
        log[0] = RLPWriter.writeAddress(address(0xabc));
        log[1] = bytes.concat(hex"e1a0", SET);
        log[2] = RLPWriter.writeBytes(_data);
        bytes[] memory logs = new bytes[](_logs);
        for (uint256 i; i < _logs; i++) {
            logs[i] = RLPWriter.writeList(log);
        }
        bytes[] memory fields = new bytes[](4);
        fields[0] = RLPWriter.writeBool(_success);
        fields[1] = RLPWriter.writeUint(21000);
        fields[2] = RLPWriter.writeBytes(new bytes(256));
        fields[3] = RLPWriter.writeList(logs);
        bytes[] memory leaf = new bytes[](2);
        leaf[0] = RLPWriter.writeBytes(hex"2080");
        leaf[1] = RLPWriter.writeBytes(bytes.concat(hex"02", RLPWriter.writeList(fields)));
        p_.nodes = new bytes[](1);
        p_.nodes[0] = RLPWriter.writeList(leaf);
        p_.txHash = keccak256("tx");
        p_.agreed.state = Certificates.BlockState.Sealed;
        p_.agreed.receiptsRoot = keccak256(p_.nodes[0]);
        p_.agreed.orderRoot = keccak256(abi.encode(0, p_.txHash, 0));
    }

    function _certify(Certificates.Block memory _block) internal pure returns (Certificates.Certificate memory c_) {
        c_ = _unsigned(0, 1);
        c_.statement.blocksRoot = keccak256(abi.encode(_block));
        _signed(c_, 7);
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_verifyReceipt_returnsIt(bool _success, uint8 _logs, bytes memory _data) public view {
        Certificates.ReceiptProof memory p = _proof(_success, _logs % 5, _data);
        (bool success, Certificates.Log[] memory logs) = verifier.verifyReceipt(_certify(p.agreed), p);
        assertEq(success, _success);
        assertEq(logs.length, _logs % 5);
        for (uint256 i; i < logs.length; i++) {
            assertEq(abi.encode(logs[i].emitter, logs[i].topics.length, logs[i].topics[0], logs[i].data), abi.encode(0xabc, 1, SET, _data));
        }
    }

    /// @notice RLPReader alone reads no list of more than 32 items.
    function test_verifyReceipt_manyLogs() public view {
        Certificates.ReceiptProof memory p = _proof(true, 40, "data");
        (, Certificates.Log[] memory logs) = verifier.verifyReceipt(_certify(p.agreed), p);
        assertEq(logs.length, 40);
        assertEq(logs[39].data, "data");
    }

    function test_verifyReceipt_forged_reverts() public {
        Certificates.ReceiptProof memory p = _proof(false, 0, "");
        Certificates.Certificate memory c = _certify(p.agreed);
        Certificates.ReceiptProof memory forged = _proof(true, 0, "");
        vm.expectRevert(Certificates.UnknownBlock.selector);
        verifier.verifyReceipt(c, forged);

        forged.agreed = p.agreed;
        vm.expectRevert("MerkleTrie: invalid root hash");
        verifier.verifyReceipt(c, forged);

        p.bundleHash = SET;
        vm.expectRevert(Certificates.UnknownTransaction.selector);
        verifier.verifyReceipt(c, p);

        p.agreed.state = Certificates.BlockState.Open;
        c = _certify(p.agreed);
        verifier.verifyBlock(c, p.agreed, p.blockPath);
        vm.expectRevert(Certificates.OpenBlock.selector);
        verifier.verifyReceipt(c, p);
    }
}
