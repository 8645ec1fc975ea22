// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Interfaces
import { ISyncRouter } from "./ISyncRouter.sol";

/// @title Tape
/// @notice Keeps one chain's part of a plan in transient storage, where a revert takes back what was read of it.
///         spec/sync-calls.md has the encoding.
/// @dev    Code runs in a context: the number of the hop that has brought it control or a question, 0 at the start. Hops
///         that leave this chain are found by their context and content. Those that arrive are taken in order.
///         Arithmetic is unchecked: it is on counters, on hashes, and on fields of at most two bytes.
library Tape {
    /// @notice Call and Return pass control. The others change nothing on their destination, which only proves them:
    ///         a static call that returns, one that reverts, a call that reverts, and a static call whose result the
    ///         leader is about to find out.
    enum Kind {
        Call,
        Return,
        Read,
        ReadFail,
        Fail,
        Unanswered
    }

    /// @notice A hop that arrives.
    /// @custom:field number   Of the source's block.
    /// @custom:field logIndex Of the message that brings its value, in that block.
    /// @custom:field result   Hash of what is to be proved.
    /// @custom:field data     The request, or the result of a Return.
    struct Hop {
        Kind kind;
        uint64 from;
        uint64 number;
        uint32 logIndex;
        bytes32 result;
        bytes data;
    }

    /// @notice Where reading a tape has got to. Chains are named by their index among the places.
    /// @custom:field callers  A stack with a byte for each open Call.
    /// @custom:field chains   That has control, then those that are proving something for the one before.
    /// @custom:field contexts Of each of these.
    /// @custom:field depth    Index of the last of these.
    /// @custom:field from     Source of the last hop, which has left it in the context.
    struct Walk {
        uint256 here;
        uint256 callers;
        uint256[4] chains;
        uint256[4] contexts;
        uint256 depth;
        uint256 from;
        uint256 context;
        uint256 hops;
        uint256 arrivals;
    }

    uint256 internal constant MAX_CHAINS = 4;
    uint256 internal constant PLACE_SIZE = 20;
    uint256 private constant HEADER_SIZE = 11;

    /// @notice Transient slots. The router has those below.
    uint256 private constant CONTEXT = 2;
    uint256 private constant TAKEN = 3;
    uint256 private constant ARRIVALS = 4;

    /// @notice Reads a place: a chain, its block, and the index of its Joined log.
    function place(
        bytes calldata _places,
        uint256 _index
    )
        internal
        pure
        returns (uint64 chainId_, uint64 number_, uint32 logIndex_)
    {
        unchecked {
            if (_index * PLACE_SIZE >= _places.length) revert ISyncRouter.InvalidPlan();
            uint256 p = _word(_places, _index * PLACE_SIZE) >> 96;
            return (uint64(p >> 96), uint64(p >> 32), uint32(p));
        }
    }

    /// @notice Checks that control passes as in one call stack, and keeps the hops of one place.
    /// @return closed_ Whether every Call has its Return.
    function load(bytes calldata _places, uint256 _here, bytes calldata _tape) internal returns (bool closed_) {
        unchecked {
            Walk memory w;
            w.here = _here;
            while (_tape.length > 0) {
                uint256 header = _word(_tape, 0) >> 168; // the slices below check that it is whole
                uint256 middle = HEADER_SIZE + uint16(header >> 16);
                uint256 end = middle + uint16(header);
                _keep(w, _places, header, _tape[HEADER_SIZE:middle], _tape[middle:end]);
                _tape = _tape[end:];
            }
            _set(ARRIVALS, w.arrivals);
            return w.callers == 0;
        }
    }

    /// @notice Whether the next hop that passes control is this one.
    /// @param _data The request of a Call, the result of a Return.
    function passes(Kind _kind, uint256 _to, bytes memory _data) internal view returns (bool) {
        return _get(_key(_get(CONTEXT), _kind, _to, keccak256(_data))) != 0;
    }

    /// @notice Looks up a request that changes nothing. That consumes no hop, as a static or reverted frame could not.
    /// @param _kind Read, which also finds a ReadFail, or Fail.
    function answer(
        Kind _kind,
        uint256 _to,
        bytes memory _request
    )
        internal
        view
        returns (bool found_, bool ok_, bytes memory result_)
    {
        uint256 key = _key(_get(CONTEXT), _kind, _to, keccak256(_request));
        uint256 kind = _get(key);
        if (kind != 0) return (true, kind == uint256(Kind.Read), _read(key + 1));
    }

    /// @notice The context in which code is running.
    function context() internal view returns (uint256) {
        return _get(CONTEXT);
    }

    /// @notice Whether all hops that arrive were taken.
    function done() internal view returns (bool) {
        return _get(TAKEN) == _get(ARRIVALS);
    }

    /// @notice Takes the next hop that arrives, and enters its context. There must be one.
    function take() internal returns (Hop memory hop_) {
        unchecked {
            uint256 taken = _get(TAKEN) + 1;
            _set(TAKEN, taken);
            uint256 at = taken << 32;
            uint256 word = _get(at);
            _set(CONTEXT, word >> 168);
            return Hop({
                kind: Kind(uint8(word >> 160)),
                from: uint64(word >> 96),
                number: uint64(word >> 32),
                logIndex: uint32(word),
                result: bytes32(_get(at + 1)),
                data: _read(at + 2)
            });
        }
    }

    function _keep(
        Walk memory _w,
        bytes calldata _places,
        uint256 _header,
        bytes calldata _request,
        bytes calldata _result
    )
        private
    {
        unchecked {
            Kind kind = Kind(_header >> 80);
            uint256 to = uint8(_header >> 64);
            if (to * PLACE_SIZE >= _places.length) revert ISyncRouter.InvalidPlan();
            _step(_w, kind, uint8(_header >> 72), to);
            if (kind == Kind.Return) _request = _result;

            if (to == _w.here) {
                uint256 at = ++_w.arrivals << 32;
                _set(at, _arrival(_w, _places, _header));
                if (kind > Kind.Return) _set(at + 1, uint256(keccak256(_result)));
                _write(at + 2, _request);
            } else if (_w.from == _w.here) {
                (to,,) = place(_places, to);
                uint256 key = _key(_w.context, kind == Kind.ReadFail ? Kind.Read : kind, to, keccak256(_request));
                _set(key, kind == Kind.Call ? 1 : uint256(kind));
                if (kind > Kind.Return) _write(key + 1, _result);
            }
        }
    }

    /// @notice The word that take unpacks.
    function _arrival(Walk memory _w, bytes calldata _places, uint256 _header) private pure returns (uint256) {
        (uint256 from, uint256 number,) = place(_places, _w.from);
        return _w.hops << 168 | (_header >> 80) << 160 | from << 96 | number << 32 | uint32(_header >> 32);
    }

    /// @notice Follows one hop.
    function _step(Walk memory _w, Kind _kind, uint256 _depth, uint256 _to) private pure {
        unchecked {
            if (_depth > _w.depth) revert ISyncRouter.InvalidPlan();
            // A chain that waits for an answer is not in the state in which it would prove one.
            for (uint256 i; i <= _depth; i++) {
                if (_w.chains[i] == _to) revert ISyncRouter.InvalidPlan();
            }
            (_w.from, _w.context) = (_w.chains[_depth], _w.contexts[_depth]);
            if (_kind > Kind.Return) {
                _depth++;
            } else if (_depth > 0) {
                revert ISyncRouter.InvalidPlan();
            } else if (_kind == Kind.Call) {
                if (_w.callers >> 248 != 0) revert ISyncRouter.InvalidPlan();
                _w.callers = _w.callers << 8 | (_w.from + 1);
            } else {
                if (uint8(_w.callers) != _to + 1) revert ISyncRouter.InvalidPlan();
                _w.callers >>= 8;
            }
            (_w.chains[_depth], _w.contexts[_depth], _w.depth) = (_to, ++_w.hops, _depth);
        }
    }

    function _key(uint256 _context, Kind _kind, uint256 _to, bytes32 _hash) private pure returns (uint256 key_) {
        assembly ("memory-safe") {
            let at := mload(0x40)
            mstore(at, _context)
            mstore(add(at, 32), _kind)
            mstore(add(at, 64), _to)
            mstore(add(at, 96), _hash)
            key_ := keccak256(at, 128)
        }
    }

    function _word(bytes calldata _data, uint256 _at) private pure returns (uint256 word_) {
        assembly ("memory-safe") {
            word_ := calldataload(add(_data.offset, _at))
        }
    }

    function _write(uint256 _at, bytes calldata _data) private {
        assembly ("memory-safe") {
            tstore(_at, _data.length)
            for { let i := 0 } lt(i, _data.length) { i := add(i, 32) } {
                _at := add(_at, 1)
                tstore(_at, calldataload(add(_data.offset, i)))
            }
        }
    }

    function _read(uint256 _at) private view returns (bytes memory data_) {
        data_ = new bytes(_get(_at));
        assembly ("memory-safe") {
            let length := mload(data_)
            for { let i := 0 } lt(i, length) { i := add(i, 32) } {
                _at := add(_at, 1)
                mstore(add(add(data_, 32), i), tload(_at))
            }
            mstore(add(add(data_, 32), length), 0)
        }
    }

    function _get(uint256 _slot) private view returns (uint256 value_) {
        assembly ("memory-safe") {
            value_ := tload(_slot)
        }
    }

    function _set(uint256 _slot, uint256 _value) private {
        assembly ("memory-safe") {
            tstore(_slot, _value)
        }
    }
}
