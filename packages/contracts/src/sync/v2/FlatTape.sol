// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

// Libraries
import { Plans } from "./Plans.sol";

// Interfaces
import { ISyncRouterV2 } from "./ISyncRouterV2.sol";

/// @title FlatTape
/// @notice Keeps one chain's hops as a list of words with a cursor, which a revert takes back. A carrier has them in
///         transient storage. A bracket has them in storage slots that the next one reuses.
/// @dev    The head is, in bits: block 40 and log index 24 of the last place | origin 160 | end 16 | cursor 16.
///         An entry is kind 8 | size of its data 16 | 232 of the key if the hop leaves, or of its source if it arrives.
///         Then follow the hash of the result, if this chain is to prove one, and the data.
///         An answer is a hop that leaves and changes nothing. Static and reverted frames cannot move the cursor, so
///         answers are found by their key, between the cursor and the next other entry.
///         Arithmetic is unchecked: it is on counters, and on fields of at most two bytes.
library FlatTape {
    /// @notice A hop that arrives.
    /// @custom:field source In bits: chain 64 | block number 64 | log index 32 of the message with its ether.
    /// @custom:field result Hash of what is to be proved.
    /// @custom:field data   The request, or the result of a RETURN.
    struct Hop {
        uint256 kind;
        uint256 source;
        bytes32 result;
        bytes data;
    }

    /// @notice Where reading a tape has got to. Chains are named by their index among the places.
    /// @custom:field at      The next free slot.
    /// @custom:field callers A stack with a byte for each open CALL.
    /// @custom:field chains  A byte, the lowest, for the one that has control, then for each that proves something for
    ///                       the one before.
    /// @custom:field depth   Index of the last of these.
    struct Walk {
        uint256 here;
        uint256 at;
        uint256 callers;
        uint256 chains;
        uint256 depth;
    }

    /// @notice Kinds of hops; 3 is a read that reverts. An entry's kind has ARRIVES added if it does.
    uint256 internal constant CALL = 0;
    uint256 internal constant RETURN = 1;
    uint256 internal constant READ = 2;
    uint256 internal constant FAIL = 4;
    uint256 internal constant UNANSWERED = 5;
    uint256 private constant ARRIVES = 8;

    /// @notice Slots, of both kinds. The router has stored slot 1. Transient slot 1 says that the cursor has moved.
    uint256 private constant HEAD = 0;
    uint256 private constant MOVED = 1;
    uint256 private constant FIRST = 2;

    /// @notice Stored words are XORed with this, as a zero would make its slot's next use cost 20,000 gas.
    uint256 private constant MASK = 0x9e3779b97f4a7c15f39cc0605cedc8341082276bf3a27251f86c6a11d0c18e95;

    uint256 private constant HOP_HEADER = 11;
    uint256 private constant NO_KEY = 1 << 232;

    /// @notice Whether this transaction is a start or a join.
    function inCarrier() internal view returns (bool yes_) {
        assembly ("memory-safe") {
            yes_ := gt(tload(HEAD), 0)
        }
    }

    /// @notice Whether a bracket is open. None outlasts its block.
    function inBracket() internal view returns (bool) {
        uint256 head = _storedHead();
        return uint16(head) != 0 && head >> 216 == block.number;
    }

    /// @notice Whether this transaction may use the tape. In a bracket only the origin's may, up to the first that
    ///         writes: two would share the other chains' transient storage.
    function running() internal view returns (bool) {
        if (inCarrier()) return true;
        uint256 head = _storedHead();
        bool moved;
        assembly ("memory-safe") {
            moved := tload(MOVED)
        }
        return head >> 216 == block.number && address(uint160(head >> 32)) == tx.origin
            && (uint16(head) == FIRST || (uint16(head) != 0 && moved));
    }

    /// @notice Takes a place in this block. Places ascend, so that no Joined of another chain serves two parts.
    function ascend(uint256 _logIndex) internal {
        if (_logIndex >> 24 != 0 || block.number >> 40 != 0) revert ISyncRouterV2.InvalidPlan();
        uint256 place = block.number << 24 | _logIndex;
        if (place <= _storedHead() >> 192) revert ISyncRouterV2.Replayed();
        _storeHead(place << 192);
    }

    /// @notice Stores the first place's hops for an origin. It must follow ascend.
    function open(bytes calldata _header, bytes calldata _tape, address _origin) internal {
        _storeHead(_load(_header, 0, _tape) | uint256(uint160(_origin)) << 32 | _storedHead());
    }

    /// @return moved_ Whether the cursor has moved in the bracket.
    function close() internal returns (bool moved_) {
        uint256 head = _storedHead();
        _storeHead(head >> 192 << 192);
        return uint16(head) != FIRST;
    }

    /// @notice Keeps a place's hops until this transaction ends.
    function carry(bytes calldata _header, uint256 _here, bytes calldata _tape) internal {
        assembly ("memory-safe") {
            tstore(HEAD, 1)
        }
        uint256 head = _load(_header, _here, _tape);
        assembly ("memory-safe") {
            tstore(HEAD, head)
        }
    }

    /// @notice Names a hop that leaves: by its request, or by the result of a RETURN.
    function key(uint256 _to, bytes32 _hash) internal pure returns (uint256 key_) {
        assembly ("memory-safe") {
            mstore(0, _to)
            mstore(32, _hash)
            key_ := shr(24, keccak256(0, 64))
        }
    }

    /// @notice Whether nothing but answers is left.
    function done() internal view returns (bool) {
        (uint256 at,) = _seek(NO_KEY, false);
        return at == 0;
    }

    /// @notice Looks up a static call, or a call that reverts.
    function answer(uint256 _key, bool _writes) internal view returns (bool found_, bool ok_, bytes memory result_) {
        unchecked {
            (uint256 at, uint256 entry) = _seek(_key, _writes);
            uint256 kind = entry >> 248;
            if (kind >= READ && kind < ARRIVES) return (true, kind == READ, _read(at + 1, uint16(entry >> 232)));
        }
    }

    /// @notice Consumes the next hop, if it is this CALL or RETURN and leaves.
    function pass(uint256 _kind, uint256 _key) internal returns (bool found_) {
        unchecked {
            (uint256 at, uint256 entry) = _seek(NO_KEY, false);
            found_ = at != 0 && entry == _kind << 248 | _key;
            if (found_) _move(at + 1);
        }
    }

    /// @notice Consumes the next hop, if it arrives.
    function take() internal returns (bool found_, Hop memory hop_) {
        unchecked {
            (uint256 at, uint256 entry) = _seek(NO_KEY, false);
            found_ = entry >> 248 >= ARRIVES;
            if (found_) {
                (hop_.kind, hop_.source) = ((entry >> 248) - ARRIVES, uint160(entry));
                if (hop_.kind > RETURN) hop_.result = bytes32(_get(++at));
                hop_.data = _read(at + 1, uint16(entry >> 232));
                _move(_after(at, entry));
            }
        }
    }

    /// @notice The first entry from the cursor that is no answer, or is the answer with this key. Zeros if there is none.
    function _seek(uint256 _key, bool _writes) private view returns (uint256 at_, uint256 entry_) {
        uint256 head;
        assembly ("memory-safe") {
            head := tload(HEAD)
            if iszero(head) { head := sload(HEAD) }
        }
        for (at_ = uint16(head); at_ < uint16(head >> 16); at_ = _after(at_, entry_)) {
            entry_ = _get(at_);
            uint256 kind = entry_ >> 248;
            if (kind < READ || kind >= ARRIVES) return (at_, entry_);
            if (uint232(entry_) == _key && kind != UNANSWERED && (kind == FAIL) == _writes) return (at_, entry_);
        }
        return (0, 0);
    }

    /// @notice The slot after an entry's data, which follows a slot.
    function _after(uint256 _at, uint256 _entry) private pure returns (uint256) {
        unchecked {
            return _at + 1 + ((uint256(uint16(_entry >> 232)) + 31) >> 5);
        }
    }

    function _move(uint256 _to) private {
        assembly ("memory-safe") {
            let head := tload(HEAD)
            switch head
            case 0 {
                sstore(HEAD, or(and(sload(HEAD), not(0xffff)), _to))
                tstore(MOVED, 1)
            }
            default { tstore(HEAD, or(and(head, not(0xffff)), _to)) }
        }
    }

    /// @notice Checks that control passes as in one call stack, and keeps the hops of one place. A CALL may lack its
    ///         RETURN, as it does while the leader searches: then its source cannot consume it.
    /// @return The end and the cursor.
    function _load(bytes calldata _header, uint256 _here, bytes calldata _tape) private returns (uint256) {
        unchecked {
            Walk memory w = Walk(_here, FIRST, 0, 0, 0);
            while (_tape.length > 0) {
                // In bits: kind 8 | depth 8 | destination 8 | log index 32 | sizes 16, 16. The slices check that it is whole.
                uint256 hop = Plans.word(_tape, 0) >> 168;
                uint256 middle = HOP_HEADER + uint16(hop >> 16);
                uint256 end = middle + uint16(hop);
                _keep(w, _header, hop, _tape[HOP_HEADER:middle], _tape[middle:end]);
                _tape = _tape[end:];
            }
            if (w.at > type(uint16).max) revert ISyncRouterV2.InvalidPlan();
            return w.at << 16 | FIRST;
        }
    }

    function _keep(
        Walk memory _w,
        bytes calldata _header,
        uint256 _hop,
        bytes calldata _request,
        bytes calldata _result
    )
        private
    {
        unchecked {
            uint256 kind = _hop >> 80;
            uint256 to = uint8(_hop >> 64);
            if (to >= Plans.count(_header)) revert ISyncRouterV2.InvalidPlan();
            uint256 from = _step(_w, kind, uint8(_hop >> 72), to);
            if (kind == RETURN) _request = _result;
            if (to == _w.here) {
                uint256 number;
                (from, number,) = Plans.place(_header, from);
                from = from << 96 | number << 32 | uint32(_hop >> 32);
                _push(_w, (kind + ARRIVES) << 248 | _request.length << 232 | from);
                if (kind > RETURN) _push(_w, uint256(keccak256(_result)));
                _write(_w, _request);
            } else if (from == _w.here) {
                (to,,) = Plans.place(_header, to);
                _push(_w, kind << 248 | (kind > RETURN ? _result.length << 232 : 0) | key(to, keccak256(_request)));
                if (kind > RETURN) _write(_w, _result);
            }
        }
    }

    /// @notice Follows one hop, and returns its source.
    function _step(Walk memory _w, uint256 _kind, uint256 _depth, uint256 _to) private pure returns (uint256 from_) {
        unchecked {
            if (_kind > UNANSWERED || _depth > _w.depth) revert ISyncRouterV2.InvalidPlan();
            // A chain that waits for an answer is not in the state in which it would prove one.
            for (uint256 i; i <= _depth; i++) {
                from_ = uint8(_w.chains >> 8 * i);
                if (from_ == _to) revert ISyncRouterV2.InvalidPlan();
            }
            if (_kind > RETURN) _depth++;
            else if (_depth > 0) revert ISyncRouterV2.InvalidPlan();
            else if (_kind == CALL && _w.callers >> 248 == 0) _w.callers = _w.callers << 8 | (from_ + 1);
            else if (_kind == RETURN && uint8(_w.callers) == _to + 1) _w.callers >>= 8;
            else revert ISyncRouterV2.InvalidPlan();
            _w.chains = _to << 8 * _depth | (_w.chains & ((1 << 8 * _depth) - 1));
            _w.depth = _depth;
        }
    }

    function _write(Walk memory _w, bytes calldata _data) private {
        unchecked {
            for (uint256 i; i < _data.length; i += 32) {
                _push(_w, Plans.word(_data, i));
            }
        }
    }

    function _push(Walk memory _w, uint256 _word) private {
        unchecked {
            uint256 slot = _w.at++;
            assembly ("memory-safe") {
                switch tload(HEAD)
                case 0 { sstore(slot, xor(_word, MASK)) }
                default { tstore(slot, _word) }
            }
        }
    }

    function _read(uint256 _at, uint256 _size) private view returns (bytes memory data_) {
        unchecked {
            data_ = new bytes(_size);
            for (uint256 i; i < _size; i += 32) {
                uint256 word = _get(_at++);
                assembly ("memory-safe") {
                    mstore(add(add(data_, 32), i), word)
                }
            }
            // The last word has brought along what followed the data in the plan.
            assembly ("memory-safe") {
                mstore(add(add(data_, 32), _size), 0)
            }
        }
    }

    function _get(uint256 _slot) private view returns (uint256 word_) {
        assembly ("memory-safe") {
            switch tload(HEAD)
            case 0 { word_ := xor(sload(_slot), MASK) }
            default { word_ := tload(_slot) }
        }
    }

    function _storedHead() private view returns (uint256 head_) {
        assembly ("memory-safe") {
            head_ := sload(HEAD)
        }
    }

    function _storeHead(uint256 _head) private {
        assembly ("memory-safe") {
            sstore(HEAD, _head)
        }
    }
}
