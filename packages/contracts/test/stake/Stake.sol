// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Test } from "forge-std/Test.sol";
import { Certificates } from "@shared-sequencer/src/certificates/Certificates.sol";
import { CertificateVerifier } from "@shared-sequencer/src/certificates/CertificateVerifier.sol";
import { FeeDistributor } from "@shared-sequencer/src/stake/FeeDistributor.sol";
import { OperatorRegistry } from "@shared-sequencer/src/stake/OperatorRegistry.sol";
import { Standings } from "@shared-sequencer/src/stake/Standings.sol";

/// @notice Makes one call whenever it gets ether, and records whether that worked.
contract Reenterer {
    address target;
    bytes data;
    bool public tried;
    bool public succeeded;

    function arm(address _target, bytes memory _data) external {
        target = _target;
        data = _data;
    }

    receive() external payable {
        if (tried) return;
        tried = true;
        (succeeded,) = target.call(data);
    }
}

/// @notice A closed registry that this contract owns. Operators are known by their private keys. The set's signer is the
///         key `FOUNDER` alone, from epoch 7 on: quorums are the verifier's matter.
abstract contract Stake is Test {
    bytes32 constant SET = keccak256("set");
    uint256 constant FOUNDER = 1000;
    uint128 constant UNIT = 1 ether;
    uint32 constant MAX_POWER = 10;
    uint32 constant DELAY = 7 days;
    uint32 constant TIMEOUT = 30 days;
    uint32 constant PERIOD = 1 days;
    string constant NODE = "0123456789012345678901234567890123456789@node:26656";
    address constant PROVER = address(0xbeef);

    CertificateVerifier verifier;
    OperatorRegistry registry;
    FeeDistributor distributor;

    function setUp() public virtual {
        vm.warp(1_800_000_000);
        bytes32 signers = _unsigned(7, FOUNDER).statement.signers;
        verifier = CertificateVerifier(deployCode("CertificateVerifier.sol", abi.encode(SET, 7, signers)));
        registry = _deploy(OperatorRegistry.Terms(UNIT, MAX_POWER, DELAY, TIMEOUT, PERIOD));
        distributor = registry.DISTRIBUTOR();
    }

    /// @notice With `new`, the compiler would optimize the registry again for each test contract.
    function _deploy(OperatorRegistry.Terms memory _terms) internal returns (OperatorRegistry) {
        return OperatorRegistry(vm.deployCode("OperatorRegistry.sol", abi.encode(address(this), verifier, _terms)));
    }

    function _now() internal view returns (uint64) {
        return uint64(vm.getBlockTimestamp());
    }

    function _holder(uint256 _key) internal pure returns (address payable) {
        return payable(address(uint160(0x10000 + _key)));
    }

    function _sign(uint256 _key, bytes32 _digest) internal pure returns (bytes memory) {
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(_key, _digest);
        return abi.encodePacked(r, s, v);
    }

    /// @notice The other form of a signature, which anybody can compute.
    function _malleate(bytes memory _signature) internal pure returns (bytes memory) {
        (bytes32 r, uint256 s) = abi.decode(_signature, (bytes32, uint256));
        return abi.encodePacked(r, SECP256K1_ORDER - s, 55 - uint8(_signature[64]));
    }

    /// @notice Pranks a call with the value, and expects an error unless that is empty.
    function _send(address _from, uint256 _value, bytes memory _failure) internal {
        vm.deal(_from, _from.balance + _value);
        if (_failure.length != 0) vm.expectRevert(_failure);
        vm.prank(_from);
    }

    function _join(uint256 _key, uint256 _bond) internal returns (address) {
        return _join(_key, _holder(_key), _bond, "");
    }

    function _join(uint256 _key, address _from, uint256 _bond, bytes memory _failure) internal returns (address signer_) {
        signer_ = vm.addr(_key);
        bytes memory consent = _sign(_key, registry.consentDigest(_from));
        _send(_from, _bond, _failure);
        registry.join{ value: _bond }(signer_, bytes32(_key), "name", NODE, consent);
    }

    function _operator(address _signer) internal view returns (OperatorRegistry.Operator memory o_) {
        (o_.holder, o_.status, o_.entry, o_.bond, o_.withdrawableAt) = registry.operators(_signer);
    }

    function _unsigned(uint64 _epoch, uint256 _key) internal view returns (Certificates.Certificate memory c_) {
        c_.epoch = _epoch;
        c_.members = new bytes32[](1);
        c_.members[0] = bytes32(bytes20(vm.addr(_key))) | bytes32(uint256(1));
        c_.statement.height = _epoch;
        c_.statement.slot = _now();
        c_.statement.signers = keccak256(abi.encodePacked(Certificates.SIGNERS_DOMAIN, uint256(_epoch), c_.previous, c_.members));
        c_.statement.next = c_.statement.signers;
    }

    /// @notice A certificate of the present slot and the newest epoch, whose signer has the key.
    function _certify(uint256 _key, Standings.Standing memory _s) internal view returns (Certificates.Certificate memory c_) {
        c_ = _unsigned(verifier.epoch(), _key);
        c_.statement.extension = Standings.hash(_s, address(registry));
        c_.signatures = _sign(_key, Certificates.digest(SET, c_.statement));
    }

    function _handOver(uint256 _from, uint256 _to) internal {
        Certificates.Certificate memory c = _unsigned(verifier.epoch(), _from);
        c.statement.next = _unsigned(c.epoch + 1, _to).statement.signers;
        c.signatures = _sign(_from, Certificates.digest(SET, c.statement));
        verifier.handOver(c);
    }

    /// @notice A key's signatures of the subblocks 0 and 1, as a leader or in statements. Views and roots are zero.
    function _signTwo(uint256 _key, bool _leads, bytes32 _set, uint64 _height) internal pure returns (bytes[2] memory s_) {
        for (uint256 i; i < 2; i++) {
            bytes32 led = keccak256(abi.encode(keccak256("op-shared-sequencer/subblock-signature/1"), _set, _height, 0, i));
            s_[i] = _sign(_key, _leads ? led : Certificates.digest(_set, _height, bytes32(i), 0));
        }
    }

    /// @notice The call that shows signatures for the subblocks 0 and `_second` at height 1.
    function _evidence(bool _leads, uint256 _second, bytes[2] memory _signatures) internal view returns (bytes memory) {
        bytes32[2] memory hashes = [bytes32(0), bytes32(_second)];
        bytes32[2] memory roots;
        return _leads
            ? abi.encodeCall(registry.slashSubblocks, (1, 0, hashes, _signatures))
            : abi.encodeCall(registry.slashStatements, (1, hashes, roots, _signatures));
    }

    function _prove(bytes memory _call) internal returns (bool ok_, bytes memory error_) {
        vm.prank(PROVER);
        return address(registry).call(_call);
    }

    function _slash(uint256 _key, bool _leads) internal returns (bool ok_, bytes memory error_) {
        return _prove(_evidence(_leads, 1, _signTwo(_key, _leads, SET, 1)));
    }

    function _error(bytes4 _selector) internal pure returns (bytes memory) {
        return abi.encodePacked(_selector);
    }

    function _error(bytes4 _selector, uint256 _argument) internal pure returns (bytes memory) {
        return abi.encodePacked(_selector, _argument);
    }

    function _error(bytes4 _selector, address _argument) internal pure returns (bytes memory) {
        return abi.encodeWithSelector(_selector, _argument);
    }
}
