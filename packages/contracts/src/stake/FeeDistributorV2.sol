// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Address } from "@openzeppelin/contracts-v5/utils/Address.sol";
import { Create2 } from "@openzeppelin/contracts-v5/utils/Create2.sol";
import { Math } from "@openzeppelin/contracts-v5/utils/math/Math.sol";
import { SafeCast } from "@openzeppelin/contracts-v5/utils/math/SafeCast.sol";
import { EnumerableSet } from "@openzeppelin/contracts-v5/utils/structs/EnumerableSet.sol";
import { Certificates } from "../certificates/Certificates.sol";
import { Stamps } from "../certificates/Stamps.sol";
import { FeeDistributor as V1 } from "./FeeDistributor.sol";
import { FeeShareV2 } from "./FeeShareV2.sol";
import { OperatorRegistryV2 } from "./OperatorRegistryV2.sol";
import { Standings } from "./Standings.sol";

/// @title FeeDistributorV2
/// @notice Divides each source's payments by the work since that source's last ones, so that nobody can use up the work
///         that another source has yet to pay for. It has no owner, and the errors and most events of `FeeDistributor`.
contract FeeDistributorV2 {
    using EnumerableSet for EnumerableSet.Bytes32Set;

    /// @custom:field pot           Paid, and not yet distributed.
    /// @custom:field paidAt        When it last paid.
    /// @custom:field distributedAt The time of its last distribution's certificate, or zero.
    struct Source {
        uint128 pot;
        uint64 paidAt;
        uint64 distributedAt;
    }

    /// @notice The certificate lacks work that the payment is for.
    error OlderThanPayment(uint64 paidAt);

    event ShareCreated(address indexed recipient, uint16 operatorsBps, FeeShareV2 share);
    event Deposited(bytes32 indexed source, address indexed from, address indexed recipient, uint256 kept, uint256 shared);
    event Distributed(bytes32 indexed source, uint64 height, uint64 time, uint256 amount);

    /// @notice The seconds by which a certificate may be older than the payment that it divides.
    uint256 public constant FRESH_FOR = 1 hours;

    /// @notice The seconds after a payment from which an older certificate will do: the set may have ended.
    uint256 public constant ABANDONED_AFTER = 30 days;

    OperatorRegistryV2 public immutable REGISTRY;

    /// @notice The fewest seconds of work that a distribution covers.
    uint64 public immutable PERIOD;

    uint64 public immutable DEPLOYED_AT = uint64(block.timestamp);

    /// @notice The sum of the sources' pots.
    uint256 public pot;

    /// @notice By payee.
    mapping(address => uint256) public owed;

    /// @notice By `sourceOf`.
    mapping(bytes32 => Source) public sources;

    /// @notice The work that has been paid, by source and then signer.
    mapping(bytes32 => mapping(address => V1.Counted)) public counted;

    /// @notice The sources that have a pot.
    EnumerableSet.Bytes32Set private _pending;

    constructor(OperatorRegistryV2 _registry, uint64 _period) {
        if (_period == 0) revert V1.InvalidPeriod();
        REGISTRY = _registry;
        PERIOD = _period;
    }

    receive() external payable {
        _deposit(address(0), 0, 0);
    }

    /// @notice Creates the address that a chain names in its fee vaults, unless somebody has done so.
    /// @param _recipient    Is owed what the operators do not get.
    /// @param _operatorsBps The operators' part, in hundredths of a percent.
    function createShare(address _recipient, uint16 _operatorsBps) external returns (FeeShareV2 share_) {
        if (_recipient == address(0) || _operatorsBps > 10_000) revert V1.InvalidShare();
        share_ = shareOf(_recipient, _operatorsBps);
        if (address(share_).code.length != 0) return share_;
        new FeeShareV2{ salt: 0 }(_recipient, _operatorsBps);
        emit ShareCreated(_recipient, _operatorsBps, share_);
    }

    /// @notice Owes a part of the value to a recipient. The rest is the operators'.
    /// @param _payer Keeps the caller's sources apart.
    function deposit(address _recipient, uint256 _kept, bytes32 _payer) external payable {
        if (_recipient == address(0) || _kept > msg.value) revert V1.InvalidShare();
        owed[_recipient] += _kept;
        _deposit(_recipient, _kept, _payer);
    }

    /// @notice Divides a source's pot by the points that operators have earned since its last distribution. It leaves
    ///         nothing, or anybody could distribute the rest just before the source pays again.
    function distribute(
        bytes32 _source,
        Certificates.Certificate calldata _certificate,
        Standings.Standing calldata _standing
    )
        external
    {
        uint64 time = Stamps.check(_standing, _certificate, REGISTRY.VERIFIER(), address(REGISTRY));
        Source memory s = sources[_source];
        if (s.pot == 0) revert V1.EmptyPot();
        if (time < dueAt(_source)) revert V1.TooEarly(dueAt(_source));
        if (time + FRESH_FOR < s.paidAt && block.timestamp < s.paidAt + ABANDONED_AFTER) revert OlderThanPayment(s.paidAt);
        sources[_source] = Source(0, s.paidAt, time);
        _pending.remove(_source);
        pot -= s.pot;
        _divide(_source, s.pot, _standing.work);
        emit Distributed(_source, _certificate.statement.height, time, s.pot);
    }

    /// @notice Sends a payee what it is owed. Anybody may call it.
    function claim(address payable _payee) external {
        _pay(_payee, _payee);
    }

    /// @notice Sends what the caller is owed to another address, for a payee that cannot receive ether.
    function claimTo(address payable _to) external {
        if (_to == address(0)) revert V1.InvalidRecipient();
        _pay(msg.sender, _to);
    }

    /// @notice Returns the sources that have a pot from an index on, at most `_max`. Distributions change their order.
    function pending(
        uint256 _from,
        uint256 _max
    )
        external
        view
        returns (bytes32[] memory sources_, uint256[] memory pots_, uint64[] memory dueAt_)
    {
        uint256 count = _from < _pending.length() ? Math.min(_max, _pending.length() - _from) : 0;
        sources_ = new bytes32[](count);
        pots_ = new uint256[](count);
        dueAt_ = new uint64[](count);
        for (uint256 i; i < count; i++) {
            sources_[i] = _pending.at(_from + i);
            pots_[i] = sources[sources_[i]].pot;
            dueAt_[i] = dueAt(sources_[i]);
        }
    }

    /// @notice The earliest time of a certificate that divides a source's pot.
    function dueAt(bytes32 _source) public view returns (uint64) {
        return uint64(Math.max(sources[_source].distributedAt, DEPLOYED_AT)) + PERIOD;
    }

    /// @notice The source of a caller's deposits for a payer. Plain transfers have the payer zero.
    function sourceOf(address _caller, bytes32 _payer) public pure returns (bytes32) {
        return keccak256(abi.encode(_caller, _payer));
    }

    /// @notice The address that `createShare` gives for these arguments.
    function shareOf(address _recipient, uint16 _operatorsBps) public view returns (FeeShareV2) {
        bytes32 code = keccak256(bytes.concat(type(FeeShareV2).creationCode, abi.encode(_recipient, _operatorsBps)));
        return FeeShareV2(payable(Create2.computeAddress(0, code)));
    }

    function _deposit(address _recipient, uint256 _kept, bytes32 _payer) private {
        bytes32 source = sourceOf(msg.sender, _payer);
        uint256 shared = msg.value - _kept;
        emit Deposited(source, msg.sender, _recipient, _kept, shared);
        if (shared == 0) return;
        Source storage s = sources[source];
        s.pot += SafeCast.toUint128(shared);
        s.paidAt = uint64(block.timestamp);
        pot += shared;
        _pending.add(source);
    }

    function _divide(bytes32 _source, uint256 _amount, Standings.Work[] calldata _work) private {
        address[] memory payees = new address[](_work.length);
        uint256[] memory earned = new uint256[](_work.length);
        uint256 total;
        uint256 last;
        for (uint256 i; i < _work.length; i++) {
            uint256 points = _count(_source, _work[i]);
            payees[i] = REGISTRY.payee(_work[i].signer);
            if (payees[i] == address(0) || points == 0) continue;
            earned[i] = points;
            total += points;
            last = i;
        }
        if (total == 0) revert V1.NoWork();
        uint256 left = _amount;
        for (uint256 i; i <= last; i++) {
            if (earned[i] == 0) continue;
            uint256 part = i == last ? left : _amount * earned[i] / total;
            left -= part;
            owed[payees[i]] += part;
            emit V1.Earned(_work[i].signer, payees[i], part);
        }
    }

    /// @notice Returns the points that are new. A set forgets operators that left long ago, and counts anew if they return.
    function _count(bytes32 _source, Standings.Work calldata _work) private returns (uint256) {
        V1.Counted memory paid = counted[_source][_work.signer];
        if (_work.since > paid.since) paid = V1.Counted(_work.since, 0);
        if (_work.since < paid.since || _work.points <= paid.points) return 0;
        counted[_source][_work.signer] = V1.Counted(_work.since, _work.points);
        return _work.points - paid.points;
    }

    function _pay(address _payee, address payable _to) private {
        uint256 amount = owed[_payee];
        if (amount == 0) revert V1.NothingOwed(_payee);
        owed[_payee] = 0;
        emit V1.Claimed(_payee, amount);
        Address.sendValue(_to, amount);
    }
}
