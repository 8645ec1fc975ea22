// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Ownable, Ownable2Step } from "@openzeppelin/contracts-v5/access/Ownable2Step.sol";
import { Address } from "@openzeppelin/contracts-v5/utils/Address.sol";
import { ECDSA } from "@openzeppelin/contracts-v5/utils/cryptography/ECDSA.sol";
import { Math } from "@openzeppelin/contracts-v5/utils/math/Math.sol";
import { SafeCast } from "@openzeppelin/contracts-v5/utils/math/SafeCast.sol";
import { EnumerableSet } from "@openzeppelin/contracts-v5/utils/structs/EnumerableSet.sol";
import { Certificates } from "../certificates/Certificates.sol";
import { CertificateVerifier } from "../certificates/CertificateVerifier.sol";
import { SubblockEvidence } from "../SubblockEvidence.sol";
import { FeeDistributor } from "./FeeDistributor.sol";
import { Standings } from "./Standings.sol";

/// @title OperatorRegistry
/// @notice Holds the bonds of one shared sequencer set's operators, and a list of entries that the set follows once they
///         are final. Its owner decides who may join until it opens the registry, and lists chains. Nobody can move a
///         bond, except to its holder or by proving that its operator signed twice. It cannot be upgraded.
contract OperatorRegistry is Ownable2Step {
    using EnumerableSet for EnumerableSet.AddressSet;

    /// @custom:field bondPerPower   The wei for one unit of power, and the smallest bond.
    /// @custom:field maxPower       The most power of one operator, whatever its bond.
    /// @custom:field unbondingDelay Seconds from a certified removal to the withdrawal: the time for evidence.
    /// @custom:field exitTimeout    Seconds from leaving to the withdrawal if the set certifies nothing.
    /// @custom:field payPeriod      The distributor's period.
    struct Terms {
        uint128 bondPerPower;
        uint32 maxPower;
        uint32 unbondingDelay;
        uint32 exitTimeout;
        uint32 payPeriod;
    }

    enum Status {
        None,
        Active,
        Leaving,
        Withdrawn,
        Slashed
    }

    /// @custom:field holder         Has posted the bond, and gets it back with the operator's pay.
    /// @custom:field entry          Index of the operator's newest entry.
    /// @custom:field withdrawableAt Zero until the operator leaves.
    struct Operator {
        address holder;
        Status status;
        uint64 entry;
        uint128 bond;
        uint64 withdrawableAt;
    }

    /// @notice Replaces the earlier entries of an operator, or of a chain if chainId is not zero. Power 0 means "out".
    /// @custom:field node Where other operators reach the node: nodeID@host:port.
    struct Entry {
        address signer;
        uint64 power;
        uint64 chainId;
        bytes32 consensusKey;
        string name;
        string node;
    }

    error InvalidTerms();
    error NotAllowed(address signer);
    error AlreadyOpen();
    error NotOpen();
    error RegistryFull();
    error UnexpectedStatus(Status status);
    error NotHolder(address holder);
    error NoConsent();
    error BondTooSmall(uint256 least);
    error InvalidName();
    error InvalidNode();
    error InvalidConsensusKey();
    error InvalidRecipient();
    error StillSeated();
    error StillUnbonding(uint64 withdrawableAt);
    error SameStatement();
    error TwoSigners(address first, address second);
    error InvalidChain();
    error NotChainOwner(address owner);

    event EntryAdded(uint64 indexed index, address indexed signer, uint64 indexed chainId, uint64 power);
    event AllowedSet(address indexed signer, bool allowed);
    event Opened();
    event ChainListed(uint64 indexed chainId, address systemConfig);
    event Bonded(address indexed signer, address indexed holder, uint256 bond);
    event ConsentRevoked(address indexed signer, address indexed holder);
    event Unbonding(address indexed signer, uint64 withdrawableAt);
    event Withdrawn(address indexed signer, address to, uint256 bond);
    event Slashed(address indexed signer, address indexed prover, uint256 reward, uint256 burnt);

    /// @notice Keeps an operator's consent to a holder apart from everything else that its key signs.
    bytes32 public constant CONSENT_DOMAIN = keccak256("op-shared-sequencer/consent/1");

    /// @notice The most operators that are active at a time: the size of the largest set.
    uint256 public constant MAX_OPERATORS = 64;

    /// @notice The prover's part of a slashed bond. The rest is burnt, so that proving oneself does not pay.
    uint256 public constant REWARD_PERCENT = 5;

    CertificateVerifier public immutable VERIFIER;
    FeeDistributor public immutable DISTRIBUTOR;
    SubblockEvidence public immutable EVIDENCE = new SubblockEvidence();
    bytes32 public immutable SET_ID;

    Terms public terms;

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

    Entry[] private _entries;
    EnumerableSet.AddressSet private _active;

    modifier onlyHolder(address _signer, Status _status) {
        Operator storage o = operators[_signer];
        if (o.status != _status) revert UnexpectedStatus(o.status);
        if (o.holder != msg.sender) revert NotHolder(o.holder);
        _;
    }

    modifier onlyChainOwner(uint64 _chainId) {
        Ownable config = systemConfigs[_chainId];
        if (address(config) == address(0)) revert InvalidChain();
        address chainOwner = config.owner();
        if (chainOwner != msg.sender) revert NotChainOwner(chainOwner);
        _;
    }

    constructor(address _owner, CertificateVerifier _verifier, Terms memory _terms) Ownable(_owner) {
        if (_terms.bondPerPower == 0 || _terms.maxPower == 0 || _terms.maxPower > type(uint16).max) revert InvalidTerms();
        if (_terms.unbondingDelay == 0 || _terms.exitTimeout < _terms.unbondingDelay) revert InvalidTerms();
        VERIFIER = _verifier;
        DISTRIBUTOR = new FeeDistributor(this, _terms.payPeriod);
        SET_ID = _verifier.SET_ID();
        terms = _terms;
    }

    /// @notice Lets an operator join, or no longer. One that is active has to leave, and keeps its bond.
    function setAllowed(address _signer, bool _allowed) external onlyOwner {
        if (isOpen) revert AlreadyOpen();
        allowed[_signer] = _allowed;
        emit AllowedSet(_signer, _allowed);
        if (!_allowed && operators[_signer].status == Status.Active) _leave(_signer);
    }

    /// @notice Lets anybody join, for good. The owner has no say over operators afterwards.
    function open() external onlyOwner {
        if (isOpen) revert AlreadyOpen();
        isOpen = true;
        emit Opened();
    }

    /// @notice Ends the listing of chains. The registry has to be open, or no lost operator could ever be replaced.
    function renounceOwnership() public override onlyOwner {
        if (!isOpen) revert NotOpen();
        super.renounceOwnership();
    }

    /// @notice Names a chain's SystemConfig, once: any contract can claim a chain ID.
    function listChain(uint64 _chainId, Ownable _systemConfig) external onlyOwner {
        if (_chainId == 0 || address(systemConfigs[_chainId]) != address(0)) revert InvalidChain();
        _list(_chainId, _systemConfig);
    }

    /// @notice Names the successor of a chain's SystemConfig, for the owner of the listed one.
    function moveChain(uint64 _chainId, Ownable _systemConfig) external onlyChainOwner(_chainId) {
        _list(_chainId, _systemConfig);
    }

    /// @notice Opts a listed chain in or out, for the owner of its SystemConfig.
    function setChain(uint64 _chainId, bool _in) external onlyChainOwner(_chainId) {
        _add(Entry(address(0), _in ? 1 : 0, _chainId, 0, "", ""));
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
        if (!isOpen && !allowed[_signer]) revert NotAllowed(_signer);
        if (msg.value < terms.bondPerPower) revert BondTooSmall(terms.bondPerPower);
        if (_consensusKey == 0) revert InvalidConsensusKey();
        if (revoked[_signer][msg.sender]) revert NoConsent();
        if (ECDSA.recover(consentDigest(msg.sender), _consent) != _signer) revert NoConsent();
        _checkName(bytes(_name));
        _checkNode(bytes(_node));

        if (_active.length() == MAX_OPERATORS) _displace(powerOf(msg.value));
        _active.add(_signer);
        uint64 entry = _add(Entry(_signer, powerOf(msg.value), 0, _consensusKey, _name, _node));
        operators[_signer] = Operator(msg.sender, Status.Active, entry, SafeCast.toUint128(msg.value), 0);
        emit Bonded(_signer, msg.sender, msg.value);
    }

    /// @notice Adds the value to an operator's bond, and sets where its node is.
    function update(address _signer, string calldata _node) external payable onlyHolder(_signer, Status.Active) {
        _checkNode(bytes(_node));
        Operator storage o = operators[_signer];
        o.bond = SafeCast.toUint128(o.bond + msg.value);
        Entry memory e = _entries[o.entry];
        e.power = powerOf(o.bond);
        e.node = _node;
        o.entry = _add(e);
        emit Bonded(_signer, msg.sender, o.bond);
    }

    /// @notice Asks the set to remove an operator. It can be slashed until its bond is withdrawn.
    function leave(address _signer) external onlyHolder(_signer, Status.Active) {
        _leave(_signer);
    }

    /// @notice Ends the calling operator's consent to a holder for good, and leaves if that holder has bonded for it.
    ///         A signed consent does not expire, so its holder could otherwise join with it again and again.
    function revokeConsent(address _holder) external {
        revoked[msg.sender][_holder] = true;
        emit ConsentRevoked(msg.sender, _holder);
        Operator storage o = operators[msg.sender];
        if (o.status == Status.Active && o.holder == _holder) _leave(msg.sender);
    }

    /// @notice Starts the unbonding delay, given a certificate that the set has taken the operator's leaving, and that
    ///         the operator is no longer among its signers. Anybody may call it.
    function confirmExit(
        address _signer,
        Certificates.Certificate calldata _certificate,
        Standings.Standing calldata _standing
    )
        external
    {
        Operator storage o = operators[_signer];
        if (o.status != Status.Leaving) revert UnexpectedStatus(o.status);
        Standings.check(_standing, _certificate, VERIFIER, address(this));
        if (_standing.entries <= o.entry) revert StillSeated();
        for (uint256 i; i < _certificate.members.length; i++) {
            if (address(bytes20(_certificate.members[i])) == _signer) revert StillSeated();
        }
        o.withdrawableAt = uint64(Math.min(o.withdrawableAt, block.timestamp + terms.unbondingDelay));
        emit Unbonding(_signer, o.withdrawableAt);
    }

    /// @notice Pays a bond back.
    function withdraw(address _signer, address payable _to) external onlyHolder(_signer, Status.Leaving) {
        Operator storage o = operators[_signer];
        if (block.timestamp < o.withdrawableAt) revert StillUnbonding(o.withdrawableAt);
        if (_to == address(0)) revert InvalidRecipient();
        uint256 bond = o.bond;
        o.status = Status.Withdrawn;
        o.bond = 0;
        emit Withdrawn(_signer, _to, bond);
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

    /// @notice Slashes an operator that signed two statements for one height.
    /// @param _subblocks The statements' subblock hashes.
    /// @param _roots     The statements' roots.
    function slashStatements(
        uint64 _height,
        bytes32[2] calldata _subblocks,
        bytes32[2] calldata _roots,
        bytes[2] calldata _signatures
    )
        external
    {
        if (_subblocks[0] == _subblocks[1] && _roots[0] == _roots[1]) revert SameStatement();
        address first = ECDSA.recover(Certificates.digest(SET_ID, _height, _subblocks[0], _roots[0]), _signatures[0]);
        address second = ECDSA.recover(Certificates.digest(SET_ID, _height, _subblocks[1], _roots[1]), _signatures[1]);
        if (first != second) revert TwoSigners(first, second);
        _slash(first);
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
    function entries(uint64 _from, uint64 _max) external view returns (Entry[] memory list_) {
        list_ = new Entry[](_from < _entries.length ? Math.min(_max, _entries.length - _from) : 0);
        for (uint256 i; i < list_.length; i++) {
            list_[i] = _entries[_from + i];
        }
    }

    /// @notice Who gets an operator's pay: its holder, itself if it has never had a bond, and nobody once it is slashed.
    function payee(address _signer) external view returns (address) {
        Operator storage o = operators[_signer];
        if (o.status == Status.Slashed) return address(0);
        return o.status == Status.None ? _signer : o.holder;
    }

    /// @notice What an operator signs to let a holder bond for it.
    function consentDigest(address _holder) public view returns (bytes32) {
        return keccak256(abi.encode(CONSENT_DOMAIN, block.chainid, address(this), _holder));
    }

    /// @notice The power that a bond gives.
    function powerOf(uint256 _bond) public view returns (uint64) {
        return uint64(Math.min(_bond / terms.bondPerPower, terms.maxPower));
    }

    function _list(uint64 _chainId, Ownable _systemConfig) private {
        if (address(_systemConfig).code.length == 0 || _systemConfig.owner() == address(0)) revert InvalidChain();
        systemConfigs[_chainId] = _systemConfig;
        emit ChainListed(_chainId, address(_systemConfig));
    }

    /// @notice An open registry has no owner to remove operators, so the smallest bonds could hold all places for ever.
    function _displace(uint64 _power) private {
        if (!isOpen) revert RegistryFull();
        address weakest;
        uint256 least = type(uint256).max;
        for (uint256 i; i < MAX_OPERATORS; i++) {
            address signer = _active.at(i);
            if (operators[signer].bond >= least) continue;
            weakest = signer;
            least = operators[signer].bond;
        }
        if (_power <= powerOf(least)) revert RegistryFull();
        _leave(weakest);
    }

    function _leave(address _signer) private {
        Operator storage o = operators[_signer];
        _remove(_signer);
        o.status = Status.Leaving;
        o.withdrawableAt = uint64(block.timestamp + terms.exitTimeout);
        emit Unbonding(_signer, o.withdrawableAt);
    }

    function _slash(address _signer) private {
        Operator storage o = operators[_signer];
        if (o.status == Status.Active) _remove(_signer);
        else if (o.status != Status.Leaving) revert UnexpectedStatus(o.status);

        uint256 reward = uint256(o.bond) * REWARD_PERCENT / 100;
        uint256 burnt = o.bond - reward;
        o.status = Status.Slashed;
        o.bond = 0;
        emit Slashed(_signer, msg.sender, reward, burnt);
        Address.sendValue(payable(address(0)), burnt);
        Address.sendValue(payable(msg.sender), reward);
    }

    function _remove(address _signer) private {
        _active.remove(_signer);
        operators[_signer].entry = _add(Entry(_signer, 0, 0, 0, "", ""));
    }

    function _add(Entry memory _entry) private returns (uint64 index_) {
        index_ = uint64(_entries.length);
        _entries.push(_entry);
        emit EntryAdded(index_, _entry.signer, _entry.chainId, _entry.power);
    }

    /// @notice The set skips entries with other names.
    function _checkName(bytes calldata _name) private pure {
        if (_name.length == 0 || _name.length > 50) revert InvalidName();
        for (uint256 i; i < _name.length; i++) {
            bytes1 c = _name[i];
            bool alphanumeric = (c >= "a" && c <= "z") || (c >= "A" && c <= "Z") || (c >= "0" && c <= "9");
            if (!alphanumeric && c != "." && c != "-" && c != "_") revert InvalidName();
        }
    }

    /// @notice Only bounds the text. The set ignores an address that it cannot read.
    function _checkNode(bytes calldata _node) private pure {
        if (_node.length < 44 || _node.length > 300 || _node[40] != "@") revert InvalidNode();
    }
}
