package slots

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A listed envelope has to run, so its room is found when it is listed: in the open block, or in the chain's next one.

// Rooms is what slots remember of the room in blocks. The zero value remembers nothing.
type Rooms struct {
	origin uint64    // see room.Stretches
	next   *sync.Map // of nextRoom, by chain
}

// nextRoom is the book of a block that is not open yet.
type nextRoom struct {
	slot sequence.Slot
	book room.Book
}

// NewRooms takes its origin from the chain with the longest block time, whose blocks are where the others meet it.
func NewRooms(all []*chains.Chain) Rooms {
	slowest := slices.MaxFunc(all, func(a, b *chains.Chain) int {
		return cmp.Or(cmp.Compare(a.Rollup.BlockTime, b.Rollup.BlockTime), cmp.Compare(a.ID, b.ID))
	})
	return Rooms{origin: slowest.Rollup.Genesis.L2Time, next: new(sync.Map)}
}

// steps are those of the slot up to the end of a subblock. The one before it may be nil, or still a candidate.
func (sl *Slot) steps(before, sub *sequence.Subblock) (steps []sequence.Step) {
	for _, earlier := range sl.upTo(before) {
		steps = append(steps, earlier.Steps...)
	}
	return append(steps, sub.Steps...)
}

// upTo returns the slot's subblocks up to one that may still be a candidate, and none for nil.
func (sl *Slot) upTo(last *sequence.Subblock) []*sequence.Subblock {
	if last == nil {
		return nil
	}
	sl.mu.Lock() // a draft is built while the subblock before it is committed
	defer sl.mu.Unlock()
	before := min(last.Index, uint64(len(sl.agreed)))
	return append(sl.agreed[:before:before], last)
}

// readRooms notes the room that a complete subblock leaves, while there are envelopes. Voters do that at the end of a slot: they may
// lead one without some of its chains.
func (r *running) readRooms(ctx context.Context, c *Candidate, before *sequence.Subblock, last bool) {
	sl := c.slot
	if r.rooms.next == nil || sl.Beside() || !r.lane.HasEnvelopes() {
		return
	}
	task := &builder.Task{Slot: sl.Time, Ordering: sl.rules.Ordering}
	steps := sl.steps(before, c.Subblock)
	for _, b := range r.openBlocks(sl) {
		book, err := r.builder.Room(ctx, task, b, steps)
		switch {
		case err != nil: // the session's next call fails too
		case last:
			r.rooms.next.Store(b.Chain, nextRoom{sl.Time + sequence.Slot(sl.block(b.Chain).Rollup.BlockTime), *book.Next()})
		default:
			r.rooms.next.Store(b.Chain, nextRoom{sl.Time, *book})
		}
	}
}

// seats hands out room to the envelopes of one subblock.
type seats struct {
	books  map[uint64]*room.Book
	behind map[common.Address]bool // senders, whose later envelopes may have later nonces
}

func (r *running) seats(c *Candidate) *seats {
	s := &seats{books: map[uint64]*room.Book{}, behind: map[common.Address]bool{}}
	if next := r.rooms.next; next != nil {
		for chain, value := range next.Range {
			if n := value.(nextRoom); n.slot > c.slot.Time || n.slot == c.slot.Time && !c.Subblock.Last() {
				s.books[uint64(chain.(sequence.ChainID))] = &n.book
			}
		}
	}
	return s
}

// relayBytes is more than a relay adds to its message.
const relayBytes = 600

// take says whether an envelope has room. All that it declares may be on any of its chains.
func (s *seats) take(e *envelope.Envelope) bool {
	work := room.Sealed{Declared: room.Size{room.Gas: e.Gas, room.DA: uint64(len(e.Ciphertext))}}
	if relays := e.Gas / envelope.RelayGas; relays > 0 && len(e.Chains) > 1 {
		work.Growth[room.DA] = envelope.MaxRelayBytes + relays*relayBytes
	}
	if s.behind[e.Sender] || slices.ContainsFunc(e.Chains, func(id uint64) bool { return s.books[id] != nil && !s.books[id].AdmitsSealed(work) }) {
		s.behind[e.Sender] = true
		return false
	}
	for _, id := range e.Chains {
		if book := s.books[id]; book != nil {
			book.TakeSealed(work)
		}
	}
	return true
}
