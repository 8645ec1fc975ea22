// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { Address } from "@openzeppelin/contracts-v5/utils/Address.sol";
import { Create2 } from "@openzeppelin/contracts-v5/utils/Create2.sol";
import { Math } from "@openzeppelin/contracts-v5/utils/math/Math.sol";
import { Certificates } from "../certificates/Certificates.sol";
import { FeeShare } from "./FeeShare.sol";
import { OperatorRegistry } from "./OperatorRegistry.sol";
import { Standings } from "./Standings.sol";

/// @title FeeDistributor
/// @notice Pays the operators of a registry's set by the work that the set has certified. It has no owner. Ether that it
///         receives is the operators'. A chain that keeps a part of its fees names a `FeeShare` in its vaults instead.
contract FeeDistributor {
    /// @notice The last distribution is less than a period before the certificate's slot.
    error TooEarly(uint64 slot);

    /// @notice Nobody who can be paid has worked since the last distribution.
    error NoWork();

    error EmptyPot();
    error InvalidShare();
    error InvalidPeriod();
    error InvalidRecipient();
    error NothingOwed(address payee);

    event ShareCreated(address indexed recipient, uint16 operatorsBps, FeeShare share);
    event Deposited(address indexed from, address indexed recipient, uint256 kept, uint256 shared);
    event Distributed(uint64 height, uint64 slot, uint256 amount);
    event Earned(address indexed signer, address indexed payee, uint256 amount);
    event Claimed(address indexed payee, uint256 amount);

    struct Counted {
        uint64 since;
        uint64 points;
    }

    /// @notice The seconds for which a certificate divides the whole pot.
    uint256 public constant FRESH_FOR = 1 hours;

    OperatorRegistry public immutable REGISTRY;

    /// @notice The fewest seconds of work that a distribution covers. Anybody may distribute, and could otherwise pick
    ///         one turn of its own.
    uint64 public immutable PERIOD;

    /// @notice The slot of the last distribution, and at first the time of the deployment.
    uint64 public distributedAt;

    /// @notice The sum of `owed`.
    uint256 public totalOwed;

    /// @notice By payee.
    mapping(address => uint256) public owed;

    /// @notice The work that has been paid, by signer.
    mapping(address => Counted) public counted;

    constructor(OperatorRegistry _registry, uint64 _period) {
        if (_period == 0) revert InvalidPeriod();
        REGISTRY = _registry;
        PERIOD = _period;
        distributedAt = uint64(block.timestamp);
    }

    receive() external payable {
        emit Deposited(msg.sender, address(0), 0, msg.value);
    }

    /// @notice Creates the address that a chain names in its fee vaults, unless somebody has done so.
    /// @param _recipient    Is owed what the operators do not get.
    /// @param _operatorsBps The operators' part, in hundredths of a percent.
    function createShare(address _recipient, uint16 _operatorsBps) external returns (FeeShare share_) {
        if (_recipient == address(0) || _operatorsBps > 10_000) revert InvalidShare();
        share_ = shareOf(_recipient, _operatorsBps);
        if (address(share_).code.length != 0) return share_;
        new FeeShare{ salt: 0 }(_recipient, _operatorsBps);
        emit ShareCreated(_recipient, _operatorsBps, share_);
    }

    /// @notice Owes a part of the value to a recipient. The rest is the operators'.
    function deposit(address _recipient, uint256 _kept) external payable {
        if (_recipient == address(0) || _kept > msg.value) revert InvalidShare();
        _owe(_recipient, _kept);
        emit Deposited(msg.sender, _recipient, _kept, msg.value - _kept);
    }

    /// @notice Divides the pot by the points that operators have earned since the last distribution. An old certificate
    ///         divides only the part for the time that it covers, or it would take the pay of all who have worked since.
    function distribute(Certificates.Certificate calldata _certificate, Standings.Standing calldata _standing) external {
        Standings.check(_standing, _certificate, REGISTRY.VERIFIER(), address(REGISTRY));
        uint64 slot = _certificate.statement.slot;
        if (slot < distributedAt + PERIOD) revert TooEarly(distributedAt + PERIOD);
        uint256 amount = pot();
        if (block.timestamp > slot + FRESH_FOR) {
            amount = Math.mulDiv(amount, slot - distributedAt, block.timestamp - FRESH_FOR - distributedAt);
        }
        if (amount == 0) revert EmptyPot();
        distributedAt = slot;

        Standings.Work[] calldata work = _standing.work;
        address[] memory payees = new address[](work.length);
        uint256[] memory earned = new uint256[](work.length);
        uint256 total;
        for (uint256 i; i < work.length; i++) {
            uint256 points = _count(work[i]);
            payees[i] = REGISTRY.payee(work[i].signer);
            if (payees[i] != address(0)) earned[i] = points;
            total += earned[i];
        }
        if (total == 0) revert NoWork();
        for (uint256 i; i < work.length; i++) {
            if (earned[i] == 0) continue;
            uint256 part = Math.mulDiv(amount, earned[i], total);
            _owe(payees[i], part);
            emit Earned(work[i].signer, payees[i], part);
        }
        emit Distributed(_certificate.statement.height, slot, amount);
    }

    /// @notice Sends a payee what it is owed. Anybody may call it.
    function claim(address payable _payee) external {
        _pay(_payee, _payee);
    }

    /// @notice Sends what the caller is owed to another address, for a payee that cannot receive ether.
    function claimTo(address payable _to) external {
        if (_to == address(0)) revert InvalidRecipient();
        _pay(msg.sender, _to);
    }

    /// @notice The address that `createShare` gives for these arguments.
    function shareOf(address _recipient, uint16 _operatorsBps) public view returns (FeeShare) {
        bytes32 code = keccak256(bytes.concat(type(FeeShare).creationCode, abi.encode(_recipient, _operatorsBps)));
        return FeeShare(payable(Create2.computeAddress(0, code)));
    }

    /// @notice What the next distribution divides.
    function pot() public view returns (uint256) {
        return address(this).balance - totalOwed;
    }

    /// @notice Returns the points that are new. A set forgets operators that left long ago, and counts anew if they return.
    function _count(Standings.Work calldata _work) private returns (uint256) {
        Counted memory paid = counted[_work.signer];
        if (_work.since > paid.since) paid = Counted(_work.since, 0);
        if (_work.since < paid.since || _work.points <= paid.points) return 0;
        counted[_work.signer] = Counted(_work.since, _work.points);
        return _work.points - paid.points;
    }

    function _pay(address _payee, address payable _to) private {
        uint256 amount = owed[_payee];
        if (amount == 0) revert NothingOwed(_payee);
        owed[_payee] = 0;
        totalOwed -= amount;
        emit Claimed(_payee, amount);
        Address.sendValue(_to, amount);
    }

    function _owe(address _payee, uint256 _amount) private {
        owed[_payee] += _amount;
        totalOwed += _amount;
    }
}
