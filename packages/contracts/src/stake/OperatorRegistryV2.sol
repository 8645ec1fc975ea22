// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Ownable, Ownable2Step } from "@openzeppelin/contracts-v5/access/Ownable2Step.sol";
import { Address } from "@openzeppelin/contracts-v5/utils/Address.sol";
import { Create2 } from "@openzeppelin/contracts-v5/utils/Create2.sol";
import { ECDSA } from "@openzeppelin/contracts-v5/utils/cryptography/ECDSA.sol";
import { Math } from "@openzeppelin/contracts-v5/utils/math/Math.sol";
import { SafeCast } from "@openzeppelin/contracts-v5/utils/math/SafeCast.sol";
import { EnumerableSet } from "@openzeppelin/contracts-v5/utils/structs/EnumerableSet.sol";
import { Certificates } from "../certificates/Certificates.sol";
import { CertificateVerifier } from "../certificates/CertificateVerifier.sol";
import { Liability } from "../certificates/Liability.sol";
import { SubblockEvidence } from "../SubblockEvidence.sol";
import { FeeDistributorV2 } from "./FeeDistributorV2.sol";
import { OperatorRegistry as V1 } from "./OperatorRegistry.sol";
import { Standings } from "./Standings.sol";
import { StatementChecks } from "./StatementChecks.sol";

/// @title OperatorRegistryV2
/// @notice An `OperatorRegistry` whose bonds also answer for statements outside the set's history, and whose operators can
///         replace their keys. It has that contract's calls, errors and events. It does not inherit them, because that
///         constructor creates a distributor which could never pay. It cannot be upgraded.
contract OperatorRegistryV2 is Ownable2Step {
    using EnumerableSet for EnumerableSet.AddressSet;

    /// @notice The first five are those of `OperatorRegistry`.
    enum Status {
        None,
        Active,
        Leaving,
        Withdrawn,
        Slashed,
        Replaced
    }

    /// @custom:field holder         Has posted the bond, and gets it back with the operator's pay.
    /// @custom:field entry          Index of the operator's newest entry.
    /// @custom:field withdrawableAt Zero until the operator leaves. For a replaced key, the end of its liability.
    struct Operator {
        address holder;
        Status status;
        uint64 entry;
        uint128 bond;
        uint64 withdrawableAt;
    }

    error UnexpectedStatus(Status status);

    event Replaced(address indexed signer, address indexed successor);

    /// @notice The last result of `terms`. It tells the two registries apart.
    uint8 internal constant VERSION = 2;

    /// @notice The deterministic deployment proxy.
    address internal constant DEPLOYER = 0x4e59b44847b379578588920cA78FbF26c0B4956C;

    /// @notice Keeps an operator's consent to a holder apart from everything else that its key signs.
    bytes32 public constant CONSENT_DOMAIN = keccak256("op-shared-sequencer/consent/1");

    /// @notice The most operators that are active at a time: the size of the largest set.
    uint256 public constant MAX_OPERATORS = 64;

    /// @notice The prover's part of a slashed bond. The rest is burnt, so that proving oneself does not pay.
    uint256 public constant REWARD_PERCENT = 5;

    CertificateVerifier public immutable VERIFIER;
    FeeDistributorV2 public immutable DISTRIBUTOR;
    SubblockEvidence public immutable EVIDENCE = new SubblockEvidence();
    StatementChecks public immutable STATEMENTS;
    bytes32 public immutable SET_ID;

    /// @notice Whether anybody may join.
    bool public isOpen;

    /// @notice By signer.
    mapping(address => bool) public allowed;

    /// @notice By signer.
    mapping(address => Operator) public operators;

    /// @notice By signer, then holder.
    mapping(address => mapping(address => bool)) public revoked;

    /// @notice By chain ID. Its owner opts the chain in and out.
    mapping(uint64 => Ownable) public systemConfigs;

    /// @notice The number of each key's last bond, from 1. Keys that replace one another share it.
    mapping(address => uint256) private _bondOf;

    /// @notice The present key of each bond that is not withdrawn.
    mapping(uint256 => address) private _signerOf;

    uint256 private _bonds;
    V1.Terms private _fixed;
    V1.Entry[] private _entries;
    EnumerableSet.AddressSet private _active;

    modifier onlyHolder(address _signer, Status _status) {
        Operator storage o = operators[_signer];
        if (o.status != _status) revert UnexpectedStatus(o.status);
        if (o.holder != msg.sender) revert V1.NotHolder(o.holder);
        _;
    }

    modifier onlyChainOwner(uint64 _chainId) {
        Ownable config = systemConfigs[_chainId];
        if (address(config) == address(0)) revert V1.InvalidChain();
        address chainOwner = config.owner();
        if (chainOwner != msg.sender) revert V1.NotChainOwner(chainOwner);
        _;
    }

    constructor(address _owner, CertificateVerifier _verifier, V1.Terms memory _terms) Ownable(_owner) {
        if (_terms.bondPerPower == 0 || _terms.maxPower == 0 || _terms.maxPower > type(uint16).max) revert V1.InvalidTerms();
        if (_terms.unbondingDelay == 0 || _terms.exitTimeout < _terms.unbondingDelay) revert V1.InvalidTerms();
        VERIFIER = _verifier;
        DISTRIBUTOR = FeeDistributorV2(payable(_part(type(FeeDistributorV2).creationCode, abi.encode(this, _terms.payPeriod))));
        SET_ID = _verifier.SET_ID();
        STATEMENTS = StatementChecks(_part(type(StatementChecks).creationCode, abi.encode(this, _verifier)));
        _fixed = _terms;
    }

    /// @notice Creates a contract, unless the proxy has done so ahead: with EIP-8037, all together cost more gas than a
    ///         node gives a call. The address proves the code and its arguments.
    function _part(bytes memory _code, bytes memory _arguments) private returns (address part_) {
        bytes memory init = bytes.concat(_code, _arguments);
        part_ = Create2.computeAddress(0, keccak256(init), DEPLOYER);
        if (part_.code.length == 0) part_ = Create2.deploy(0, 0, init);
    }

    /// @notice Lets an operator join, or no longer. One that is active has to leave, and keeps its bond.
    function setAllowed(address _signer, bool _allowed) external onlyOwner {
        if (isOpen) revert V1.AlreadyOpen();
        allowed[_signer] = _allowed;
        emit V1.AllowedSet(_signer, _allowed);
        if (!_allowed && operators[_signer].status == Status.Active) _leave(_signer);
    }

    /// @notice Lets anybody join, for good. The owner has no say over operators afterwards.
    function open() external onlyOwner {
        if (isOpen) revert V1.AlreadyOpen();
        isOpen = true;
        emit V1.Opened();
    }

    /// @notice Ends the listing of chains. The registry has to be open, or no lost operator could ever be replaced.
    function renounceOwnership() public override onlyOwner {
        if (!isOpen) revert V1.NotOpen();
        super.renounceOwnership();
    }

    /// @notice Names a chain's SystemConfig, once: any contract can claim a chain ID.
    function listChain(uint64 _chainId, Ownable _systemConfig) external onlyOwner {
        if (_chainId == 0 || address(systemConfigs[_chainId]) != address(0)) revert V1.InvalidChain();
        _list(_chainId, _systemConfig);
    }

    /// @notice Names the successor of a chain's SystemConfig, for the owner of the listed one.
    function moveChain(uint64 _chainId, Ownable _systemConfig) external onlyChainOwner(_chainId) {
        _list(_chainId, _systemConfig);
    }

    /// @notice Opts a listed chain in or out, for the owner of its SystemConfig.
    function setChain(uint64 _chainId, bool _in) external onlyChainOwner(_chainId) {
        _add(V1.Entry(address(0), _in ? 1 : 0, _chainId, 0, "", ""));
    }

    /// @notice Bonds the value for an operator. The caller is the holder. If the registry is open and full, the operator
    ///         with the smallest bond has to leave for one with more power.
    /// @param _consent The operator's signature of `consentDigest` for the caller.
    function join(
        address _signer,
        bytes32 _consensusKey,
        string calldata _name,
        string calldata _node,
        bytes calldata _consent
    )
        external
        payable
    {
        Status status = operators[_signer].status;
        if (status != Status.None && status != Status.Withdrawn) revert UnexpectedStatus(status);
        if (msg.value < _fixed.bondPerPower) revert V1.BondTooSmall(_fixed.bondPerPower);
        _admit(_signer, _consensusKey, _node, _consent);
        _checkName(bytes(_name));

        if (_active.length() == MAX_OPERATORS) _displace(powerOf(msg.value));
        _active.add(_signer);
        uint64 entry = _add(V1.Entry(_signer, powerOf(msg.value), 0, _consensusKey, _name, _node));
        operators[_signer] = Operator(msg.sender, Status.Active, entry, SafeCast.toUint128(msg.value), 0);
        _bondOf[_signer] = ++_bonds;
        _signerOf[_bonds] = _signer;
        emit V1.Bonded(_signer, msg.sender, msg.value);
    }

    /// @notice Moves a bond to new keys. The set keeps the old ones until the node with the new ones has caught up. The
    ///         bond answers for the old operator key until the unbonding delay after `confirmExit` of that key.
    /// @param _consent The successor's signature of `consentDigest` for the caller.
    function replace(
        address _signer,
        address _successor,
        bytes32 _consensusKey,
        string calldata _node,
        bytes calldata _consent
    )
        external
        onlyHolder(_signer, Status.Active)
    {
        if (operators[_successor].status != Status.None) revert UnexpectedStatus(operators[_successor].status);
        _admit(_successor, _consensusKey, _node, _consent);
        V1.Entry memory e = _entries[operators[_signer].entry];
        if (e.consensusKey == _consensusKey) revert V1.InvalidConsensusKey();
        e.signer = _successor;
        e.consensusKey = _consensusKey;
        e.node = _node;
        _replace(_signer, e);
    }

    /// @notice Adds the value to an operator's bond, and sets where its node is.
    function update(address _signer, string calldata _node) external payable onlyHolder(_signer, Status.Active) {
        _checkNode(bytes(_node));
        Operator storage o = operators[_signer];
        o.bond = SafeCast.toUint128(o.bond + msg.value);
        V1.Entry memory e = _entries[o.entry];
        e.power = powerOf(o.bond);
        e.node = _node;
        o.entry = _add(e);
        emit V1.Bonded(_signer, msg.sender, o.bond);
    }

    /// @notice Asks the set to remove an operator. It can be slashed until its bond is withdrawn.
    function leave(address _signer) external onlyHolder(_signer, Status.Active) {
        _leave(_signer);
    }

    /// @notice Ends the calling operator's consent to a holder for good, and leaves if that holder has bonded for it.
    ///         A signed consent does not expire, so its holder could otherwise join with it again and again.
    function revokeConsent(address _holder) external {
        revoked[msg.sender][_holder] = true;
        emit V1.ConsentRevoked(msg.sender, _holder);
        Operator storage o = operators[msg.sender];
        if (o.status == Status.Active && o.holder == _holder) _leave(msg.sender);
    }

    /// @notice Starts the unbonding delay, given a certificate that the set has taken the operator's leaving, and that
    ///         the operator is no longer among its signers. Anybody may call it, also for a replaced key.
    function confirmExit(
        address _signer,
        Certificates.Certificate calldata _certificate,
        Standings.Standing calldata _standing
    )
        external
    {
        Operator storage o = operators[_signer];
        if (o.status != Status.Leaving && o.status != Status.Replaced) revert UnexpectedStatus(o.status);
        _check();
        if (_standing.entries <= o.entry) revert V1.StillSeated();
        for (uint256 i; i < _certificate.members.length; i++) {
            address member = address(bytes20(_certificate.members[i]));
            bool seated = o.status == Status.Leaving ? _bondOf[member] == _bondOf[_signer] : member == _signer;
            if (seated) revert V1.StillSeated();
        }
        o.withdrawableAt = uint64(Math.min(o.withdrawableAt, block.timestamp + _fixed.unbondingDelay));
        emit V1.Unbonding(_signer, o.withdrawableAt);
    }

    /// @notice Pays a bond back.
    function withdraw(address _signer, address payable _to) external onlyHolder(_signer, Status.Leaving) {
        Operator storage o = operators[_signer];
        if (block.timestamp < o.withdrawableAt) revert V1.StillUnbonding(o.withdrawableAt);
        if (_to == address(0)) revert V1.InvalidRecipient();
        uint256 bond = o.bond;
        o.status = Status.Withdrawn;
        o.bond = 0;
        delete _signerOf[_bondOf[_signer]];
        emit V1.Withdrawn(_signer, _to, bond);
        Address.sendValue(_to, bond);
    }

    /// @notice Slashes a leader that signed two subblocks for one height and view. See `SubblockEvidence.equivocator`.
    function slashSubblocks(
        uint64 _height,
        bytes32 _view,
        bytes32[2] calldata _hashes,
        bytes[2] calldata _signatures
    )
        external
    {
        _slash(EVIDENCE.equivocator(SET_ID, _height, _view, _hashes, _signatures));
    }

    /// @notice Slashes an operator that signed two statements for one height. See `StatementChecks`.
    function slashStatements(uint64, bytes32[2] calldata, bytes32[2] calldata, bytes[2] calldata) external {
        _slash(abi.decode(_check(), (address)));
    }

    /// @notice Slashes an operator that signed two statements which no history has both of. See `StatementChecks`.
    function slashHistory(Certificates.Statement calldata, Certificates.Statement calldata, bytes[2] calldata) external {
        _slash(abi.decode(_check(), (address)));
    }

    /// @notice The fields of `OperatorRegistry.Terms`, and the registry's version.
    function terms() external view returns (V1.Terms memory terms_, uint8 version_) {
        return (_fixed, VERSION);
    }

    /// @notice What a key has to lose.
    function liability(address _signer) external view returns (Liability memory l_) {
        l_.bond = _bondOf[_signer];
        Operator storage present = operators[_signerOf[l_.bond]];
        l_.slashed = present.status == Status.Slashed;
        if (present.status != Status.Active && present.status != Status.Leaving) return l_;
        l_.power = powerOf(present.bond);
        l_.until = block.timestamp + _fixed.unbondingDelay;
        if (present.status == Status.Leaving) l_.until = Math.min(l_.until, present.withdrawableAt);
        if (operators[_signer].status == Status.Replaced) l_.until = Math.min(l_.until, operators[_signer].withdrawableAt);
    }

    /// @notice The wei that evidence against a key would slash now.
    function atStake(address _signer) external view returns (uint256) {
        return operators[_liable(_signer)].bond;
    }

    /// @notice The number of active operators.
    function active() external view returns (uint8) {
        return uint8(_active.length());
    }

    /// @notice The number of entries. None ever changes.
    function entryCount() external view returns (uint64) {
        return uint64(_entries.length);
    }

    /// @notice Returns the entries from an index on, at most `_max`.
    function entries(uint64 _from, uint64 _max) external view returns (V1.Entry[] memory list_) {
        list_ = new V1.Entry[](_from < _entries.length ? Math.min(_max, _entries.length - _from) : 0);
        for (uint256 i; i < list_.length; i++) {
            list_[i] = _entries[_from + i];
        }
    }

    /// @notice Who gets an operator's pay: its holder, itself if it has never had a bond, and nobody once it is slashed.
    function payee(address _signer) external view returns (address) {
        Operator storage o = operators[_signer];
        if (operators[_signerOf[_bondOf[_signer]]].status == Status.Slashed) return address(0);
        return o.status == Status.None ? _signer : o.holder;
    }

    /// @notice What an operator signs to let a holder bond for it.
    function consentDigest(address _holder) public view returns (bytes32) {
        return keccak256(abi.encode(CONSENT_DOMAIN, block.chainid, address(this), _holder));
    }

    /// @notice The power that a bond gives.
    function powerOf(uint256 _bond) public view returns (uint64) {
        return uint64(Math.min(_bond / _fixed.bondPerPower, _fixed.maxPower));
    }

    /// @notice Reverts unless the caller may bond for these keys.
    function _admit(address _signer, bytes32 _consensusKey, string calldata _node, bytes calldata _consent) private view {
        if (!isOpen && !allowed[_signer]) revert V1.NotAllowed(_signer);
        if (_consensusKey == 0) revert V1.InvalidConsensusKey();
        if (revoked[_signer][msg.sender]) revert V1.NoConsent();
        if (ECDSA.recover(consentDigest(msg.sender), _consent) != _signer) revert V1.NoConsent();
        _checkNode(bytes(_node));
    }

    /// @notice Passes the call on as it is. To encode its arguments again would make this contract too large.
    function _check() private view returns (bytes memory) {
        return Address.functionStaticCall(address(STATEMENTS), msg.data);
    }

    /// @notice The key whose bond answers for this one.
    function _liable(address _signer) private view returns (address) {
        Operator storage o = operators[_signer];
        if (o.status != Status.Replaced || block.timestamp > o.withdrawableAt) return _signer;
        return _signerOf[_bondOf[_signer]];
    }

    /// @notice The old key's last entry has its successor in place of a consensus key.
    function _replace(address _signer, V1.Entry memory _next) private {
        address successor = _next.signer;
        Operator memory o = operators[_signer];
        uint64 entry = _add(V1.Entry(_signer, 0, 0, bytes32(uint256(uint160(successor))), "", ""));
        operators[_signer] = Operator(o.holder, Status.Replaced, entry, 0, type(uint64).max);
        o.entry = _add(_next);
        operators[successor] = o;
        _active.remove(_signer);
        _active.add(successor);
        _bondOf[successor] = _bondOf[_signer];
        _signerOf[_bondOf[_signer]] = successor;
        emit Replaced(_signer, successor);
    }

    function _list(uint64 _chainId, Ownable _systemConfig) private {
        if (address(_systemConfig).code.length == 0 || _systemConfig.owner() == address(0)) revert V1.InvalidChain();
        systemConfigs[_chainId] = _systemConfig;
        emit V1.ChainListed(_chainId, address(_systemConfig));
    }

    /// @notice An open registry has no owner to remove operators, so the smallest bonds could hold all places for ever.
    function _displace(uint64 _power) private {
        if (!isOpen) revert V1.RegistryFull();
        address weakest;
        uint256 least = type(uint256).max;
        for (uint256 i; i < MAX_OPERATORS; i++) {
            address signer = _active.at(i);
            if (operators[signer].bond >= least) continue;
            weakest = signer;
            least = operators[signer].bond;
        }
        if (_power <= powerOf(least)) revert V1.RegistryFull();
        _leave(weakest);
    }

    function _leave(address _signer) private {
        Operator storage o = operators[_signer];
        _remove(_signer);
        o.status = Status.Leaving;
        o.withdrawableAt = uint64(block.timestamp + _fixed.exitTimeout);
        emit V1.Unbonding(_signer, o.withdrawableAt);
    }

    function _slash(address _key) private {
        address signer = _liable(_key);
        Operator storage o = operators[signer];
        if (o.status == Status.Active) _remove(signer);
        else if (o.status != Status.Leaving) revert UnexpectedStatus(o.status);

        uint256 reward = uint256(o.bond) * REWARD_PERCENT / 100;
        uint256 burnt = o.bond - reward;
        o.status = Status.Slashed;
        o.bond = 0;
        emit V1.Slashed(signer, msg.sender, reward, burnt);
        Address.sendValue(payable(address(0)), burnt);
        Address.sendValue(payable(msg.sender), reward);
    }

    function _remove(address _signer) private {
        _active.remove(_signer);
        operators[_signer].entry = _add(V1.Entry(_signer, 0, 0, 0, "", ""));
    }

    function _add(V1.Entry memory _entry) private returns (uint64 index_) {
        index_ = uint64(_entries.length);
        _entries.push(_entry);
        emit V1.EntryAdded(index_, _entry.signer, _entry.chainId, _entry.power);
    }

    /// @notice The set skips entries with other names.
    function _checkName(bytes calldata _name) private pure {
        if (_name.length == 0 || _name.length > 50) revert V1.InvalidName();
        for (uint256 i; i < _name.length; i++) {
            bytes1 c = _name[i];
            bool alphanumeric = (c >= "a" && c <= "z") || (c >= "A" && c <= "Z") || (c >= "0" && c <= "9");
            if (!alphanumeric && c != "." && c != "-" && c != "_") revert V1.InvalidName();
        }
    }

    /// @notice Only bounds the text. The set ignores an address that it cannot read.
    function _checkNode(bytes calldata _node) private pure {
        if (_node.length < 44 || _node.length > 300 || _node[40] != "@") revert V1.InvalidNode();
    }
}
