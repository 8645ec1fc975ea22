// Package budget decides how much a leader puts into a subblock.
//
// [Limits] are what operators accept. A [Pacer] aims below them, at a size that the set has lately sent and verified
// within one round. A [Budget] shares that size between the chains of one subblock.
package budget

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Size measures an RLP encoding.
type Size struct {
	Bytes int
	Items int // strings and lists
}

// Of measures a subblock, or a part of one.
func Of[T *sequence.Subblock | *sequence.Opening | *sequence.Step](v T) Size {
	enc, err := rlp.EncodeToBytes(v)
	if err != nil { // every field has an RLP form
		panic(err)
	}
	return Size{len(enc), items(enc)}
}

func items(enc []byte) (n int) {
	for ; len(enc) > 0; n++ {
		kind, content, rest, _ := rlp.Split(enc)
		if kind == rlp.List {
			n += items(content)
		}
		enc = rest
	}
	return n
}

// Plus adds two sizes.
func (s Size) Plus(o Size) Size { return Size{s.Bytes + o.Bytes, s.Items + o.Items} }

func (s Size) minus(o Size) Size { return Size{s.Bytes - o.Bytes, s.Items - o.Items} }

// Within says whether the size is at most a limit, in both measures.
func (s Size) Within(limit Size) bool { return s.Bytes <= limit.Bytes && s.Items <= limit.Items }

// Limits bound what operators vote for.
type Limits struct {
	// Subblock bounds a subblock with its signature.
	Subblock Size
	// SlotBytes bounds a slot's subblocks together. The ledger stores them with their blocks as one record.
	SlotBytes int
}

// Protocol has the limits of protocol version 1, which no set can exceed.
var Protocol = Agreed(protocol.Default())

// Agreed returns the limits that parameters state.
func Agreed(p protocol.Params) Limits {
	return Limits{Subblock: Size{Bytes: int(p.SubblockBytes), Items: int(p.SubblockItems)}, SlotBytes: int(p.SlotBytes)}
}

// ErrExceeded says that a subblock or its slot is larger than the limits allow.
var ErrExceeded = errors.New("too large")

// signature is the most that signing adds to a subblock: a list head, the height and 65 bytes.
var signature = Size{Bytes: 5 + 9 + 67, Items: 3}

// Check says whether operators accept a subblock of the given size, after earlier bytes in its slot. A full slot still
// takes subblocks without steps, so that it can be sealed.
func (l Limits) Check(sub *sequence.Subblock, size Size, earlier int) error {
	if limit := l.Subblock.minus(signature); !size.Within(limit) {
		return fmt.Errorf("%w: %d bytes in %d items, at most %d in %d", ErrExceeded, size.Bytes, size.Items, limit.Bytes, limit.Items)
	}
	if total := earlier + size.Bytes; total > l.SlotBytes && len(sub.Steps) > 0 {
		return fmt.Errorf("%w: its slot would have %d bytes, at most %d", ErrExceeded, total, l.SlotBytes)
	}
	return nil
}

// Room is what the openings and steps of a subblock may take, after earlier bytes in its slot. An eighth of the limit
// stays free for what the leader adds last: results, seals, envelopes and key generation.
func (l Limits) Room(earlier int) Size {
	limit := Size{min(l.Subblock.Bytes, l.SlotBytes-earlier), l.Subblock.Items}
	return limit.minus(Size{l.Subblock.Bytes / 8, l.Subblock.Items / 8})
}

// chainFloor is the least target for each chain: twice the largest transaction that pools take.
func (l Limits) chainFloor() int { return l.Subblock.Bytes / 64 }
