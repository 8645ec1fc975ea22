// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Contracts
import { bubble } from "./StandInProxies.sol";

// Libraries
import { Notes } from "./Cheats.sol";

// Interfaces
import { ISyncRouter } from "../ISyncRouter.sol";

/// @title StandInRules
/// @notice The part of both routers' stand-ins that aborts. It keeps notes, so that no catch hides an abort from it.
abstract contract StandInRules {
    /// @notice A call between chains, with the counts that it began at.
    struct Hop {
        uint256 from;
        uint256 to;
        bool reads;
        bool repeated;
        int256 writes;
        int256 arrivals;
        uint256 gas;
    }

    /// @notice Aborts: a remote read calls a chain that waits for it. Operators say this and the next four in words.
    error ReadCallsBack(uint256 chainId);

    /// @notice Aborts: a remote call reverted with this data after it had written to another chain, or read its caller's.
    error RevertNotProvable(bytes data);

    /// @notice Aborts: more than 16 calls in an intent, or more than 16 between chains.
    error TooManyCalls();

    /// @notice Aborts: more than 4 chains.
    error TooManyChains();

    /// @notice Aborts: more than 32 KiB pass between chains.
    error TooManyBytes();

    uint256 internal constant MAX_CALLS = 16;
    uint256 internal constant MAX_CHAINS = 4;
    uint256 internal constant MAX_BYTES = 32 << 10;

    /// @notice Bytes of a hop's header, and of a request before its data.
    uint256 private constant HEADER_SIZE = 11;
    uint256 private constant REQUEST_SIZE = 41;

    /// @notice The gas of the intent that is running, zero if none is.
    uint256 internal budget;

    /// @notice Numbers the intents, each of which has notes of its own.
    int256 private serial;

    /// @notice The remote writes that no revert has undone.
    int256 private lasting;

    function _begin(uint256 _home, uint256 _gas) internal {
        serial = Notes.add("intents", 1);
        budget = _gas;
        lasting = 0;
        _reach(_home);
    }

    /// @return why_ The error that ends the intent, empty if only its own outcome counts.
    function _end(uint256 _home, uint256 _gasUsed, bool _ok) internal returns (bytes memory why_) {
        uint256 most = budget;
        budget = 0;
        why_ = Notes.get(_key("abort", 0));
        if (why_.length > 0) return why_;
        Notes.add(_key("gas", _home), int256(_gasUsed));
        for (uint256 i = uint256(Notes.count(_key("chains", 0))); i > 0; i--) {
            uint256 chainId = uint256(Notes.count(_key("chain", i)));
            if (Notes.count(_key("gas", chainId)) >= int256(most)) return _outOfGas();
        }
        if (_ok && lasting != Notes.count(_key("writes", 0))) return abi.encodePacked(ISyncRouter.TapeLeft.selector);
    }

    function _checkRemote(uint256 _chainId) internal view {
        if (_chainId == block.chainid) revert ISyncRouter.SameChain();
        if (budget == 0) revert ISyncRouter.NotInExecution();
        if (gasleft() <= budget) _abort(abi.encodePacked(ISyncRouter.GasCapped.selector));
    }

    /// @param _request Tells this call from others.
    function _leave(Hop memory _hop, bytes32 _request, uint256 _size) internal view {
        if (Notes.count(_key("waits", _hop.to)) > 0) _abort(abi.encodeWithSelector(ReadCallsBack.selector, _hop.to));
        _reach(_hop.to);
        if (_hop.reads) {
            // The tape answers the same read again, until control passes to another chain.
            bytes32 read = keccak256(abi.encode(_hop.from, _hop.to, _request, Notes.count(_key("passes", 0))));
            _hop.repeated = Notes.add(_key("read", uint256(read)), 1) > 1;
            Notes.add(_key("waits", _hop.from), 1);
        } else {
            Notes.add(_key("passes", 0), 1);
        }
        if (!_hop.repeated) {
            if (Notes.add(_key("calls", 0), 1) > int256(MAX_CALLS)) _abort(abi.encodePacked(TooManyCalls.selector));
            _carry(HEADER_SIZE + REQUEST_SIZE + _size);
        }
        Notes.add(_key("arrivals", _hop.to), 1);
        _hop.writes = Notes.count(_key("writes", 0));
        _hop.arrivals = Notes.count(_key("arrivals", _hop.from));
        _hop.gas = gasleft();
    }

    function _return(Hop memory _hop, bool _ok, bytes memory _result) internal {
        int256 spent = int256(_hop.gas - gasleft());
        Notes.add(_key("gas", _hop.from), -spent);
        if (!_hop.repeated) {
            // What the callee's own remote calls have used is taken off already.
            if (Notes.add(_key("gas", _hop.to), spent) >= int256(budget)) {
                _abort(_outOfGas());
            }
            _carry(_result.length + (_ok && !_hop.reads ? HEADER_SIZE : 0));
        }
        if (_hop.reads) {
            Notes.add(_key("waits", _hop.from), -1);
        } else if (_ok) {
            Notes.add(_key("passes", 0), 1);
            Notes.add(_key("writes", 0), 1);
            lasting++;
        } else if (_hop.writes != Notes.count(_key("writes", 0)) || _hop.arrivals != Notes.count(_key("arrivals", _hop.from))) {
            _abort(abi.encodeWithSelector(RevertNotProvable.selector, _result));
        }
    }

    /// @notice Reverts, and notes the first such error for the end of the intent.
    function _abort(bytes memory _error) internal view {
        if (budget == 0) revert ISyncRouter.NotInExecution();
        if (Notes.get(_key("abort", 0)).length == 0) Notes.put(_key("abort", 0), _error);
        bubble(_error);
    }

    function _outOfGas() internal pure virtual returns (bytes memory) {
        return abi.encodePacked(ISyncRouter.OverBudget.selector);
    }

    function _reach(uint256 _chainId) private view {
        if (Notes.add(_key("reached", _chainId), 1) > 1) return;
        uint256 count = uint256(Notes.add(_key("chains", 0), 1));
        Notes.put(_key("chain", count), abi.encode(_chainId));
        if (count > MAX_CHAINS) _abort(abi.encodePacked(TooManyChains.selector));
    }

    function _carry(uint256 _size) private view {
        if (Notes.add(_key("bytes", 0), int256(_size)) > int256(MAX_BYTES)) _abort(abi.encodePacked(TooManyBytes.selector));
    }

    function _key(bytes32 _name, uint256 _of) private view returns (bytes32) {
        return keccak256(abi.encode(serial, _name, _of));
    }
}
