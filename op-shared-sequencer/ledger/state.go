package ledger

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// state is what the log knows without reading it: a function of its frames, in order.
type state struct {
	slot    sequence.Slot
	last    common.Hash // zero if there was no record yet
	entries []*entry    // retained records in the order they were agreed
	dropped position    // of the record before the first of them
	byLast  hashIndex   // of entries
	chains  map[sequence.ChainID]*chain
	// blocks also has the chains that records open, and that this operator never had a block of.
	blocks map[sequence.ChainID]*blockIndex
}

// entry is a retained record.
type entry struct {
	frameAt
	slot sequence.Slot
	// highest is the highest slot up to this record. Unlike slots, it never falls.
	highest sequence.Slot
	last    common.Hash
	// Where the agreement is in the segment.
	agreementOff  int64
	agreementSize uint64
}

// chain is one chain's heads.
type chain struct {
	head     eth.BlockID
	headTime uint64 // 0 if not known
	below    uint64
	final    eth.BlockID
}

// frameAt is where a frame is, with the size of its body.
type frameAt struct {
	seg  *segment
	off  int64
	size int
}

func newState() *state {
	return &state{chains: map[sequence.ChainID]*chain{}, blocks: map[sequence.ChainID]*blockIndex{}}
}

func (s *state) chain(id sequence.ChainID) *chain {
	c := s.chains[id]
	if c == nil {
		c = &chain{}
		s.chains[id] = c
	}
	return c
}

func (s *state) blocksOf(id sequence.ChainID) *blockIndex {
	x := s.blocks[id]
	if x == nil {
		x = &blockIndex{made: map[position]frameAt{}}
		s.blocks[id] = x
	}
	return x
}

func (s *state) entryAt(p position) *entry { return s.entries[p-s.dropped-1] }

// following returns the newest record in which a chain's block builds on the given one, nil if there is none.
func (s *state) following(chain sequence.ChainID, parent common.Hash) *entry {
	if b := s.blocks[chain].openedOn(parent); b != nil {
		return s.entryAt(b.entry)
	}
	return nil
}

// endsRecord says whether a subblock is the last of a retained record.
func (s *state) endsRecord(subblock common.Hash) bool {
	for p := range s.byLast.candidates(subblock) {
		if s.entryAt(p).last == subblock {
			return true
		}
	}
	return false
}

// firstFrom returns the index of the first entry of a slot or a later one, len(s.entries) if there is none.
func (s *state) firstFrom(slot sequence.Slot) int {
	i := sort.Search(len(s.entries), func(i int) bool { return s.entries[i].highest >= slot })
	for i < len(s.entries) && s.entries[i].slot < slot { // the highest one may be pruned
		i++
	}
	return i
}

// body is the state as a segment begins with it.
func (s *state) body() stateBody {
	b := stateBody{Slot: s.slot, Last: s.last}
	for _, id := range slices.Sorted(maps.Keys(s.chains)) {
		c := s.chains[id]
		b.Chains = append(b.Chains, chainState{
			Chain: id, Head: c.head.Hash, Number: c.head.Number, Time: c.headTime, Below: c.below,
			Final: c.final.Hash, FinalNumber: c.final.Number,
		})
	}
	return b
}

// restore takes the state from the beginning of the oldest segment.
func (s *state) restore(b stateBody) {
	s.slot, s.last = b.Slot, b.Last
	for _, cs := range b.Chains {
		c := s.chain(cs.Chain)
		c.head, c.headTime, c.below = eth.BlockID{Hash: cs.Head, Number: cs.Number}, cs.Time, cs.Below
		c.final = eth.BlockID{Hash: cs.Final, Number: cs.FinalNumber}
	}
}

// check says whether a record extends the log.
func (s *state) check(idx *slotIndex) error {
	if idx.Parent != s.last && s.endsRecord(idx.Parent) {
		return fmt.Errorf("%w: slot %d follows subblock %s, which another slot already follows; the last one is %s of slot %d",
			ErrNotNext, idx.Slot, idx.Parent, s.last, s.slot)
	}
	for _, p := range idx.Payloads {
		c := s.chains[p.Chain]
		if c == nil {
			continue
		}
		if uint64(idx.Slot) <= c.headTime {
			return fmt.Errorf("%w: chain %s: slot %d is not after that of its head %s, %d; if the chain went back, Rewind must say so first",
				ErrNotNext, p.Chain, idx.Slot, c.head, c.headTime)
		}
		if p.Parent == c.head.Hash {
			if p.Number != c.head.Number+1 {
				return fmt.Errorf("%w: chain %s, slot %d: block %d on block %s", ErrNotNext, p.Chain, idx.Slot, p.Number, c.head)
			}
			continue
		}
		// A parent the log holds but the head does not descend from is void, or was until
		// derivation made the same blocks again: then the run goes on there.
		blocks := s.blocks[p.Chain]
		if parent, at := blocks.held(p.Parent); parent != nil && blocks.onPath(parent.number) == at {
			return fmt.Errorf("%w: chain %s, slot %d: block %d builds on %s, but the head is %s; if the chain went back, Rewind must say so first",
				ErrNotNext, p.Chain, idx.Slot, p.Number, parent.id(), c.head)
		}
	}
	return nil
}

// addSlot enters a record that is in the log.
func (s *state) addSlot(idx *slotIndex, frame frameAt) {
	e := &entry{frameAt: frame, slot: idx.Slot, highest: idx.Slot, last: idx.Last, agreementSize: idx.Agreement}
	e.agreementOff = frame.off + frameHeader + int64(frame.size) - int64(idx.Agreement+idx.Lane)
	if n := len(s.entries); n > 0 {
		e.highest = max(e.highest, s.entries[n-1].highest)
	}
	s.entries = append(s.entries, e)
	s.byLast.push(idx.Last)
	s.slot, s.last = idx.Slot, idx.Last

	at := s.dropped + position(len(s.entries))
	payloads := idx.Payloads // ascending by chain, as the openings are
	for _, o := range idx.Openings {
		b := block{parent: o.Parent, number: o.Number, entry: at, opened: true}
		if len(payloads) > 0 && o == (openingIndex{payloads[0].Chain, payloads[0].Parent, payloads[0].Number}) {
			b.hash, b.held = payloads[0].Hash, true
			payloads = payloads[1:]
		}
		s.blocksOf(o.Chain).add(b)
	}
	for _, p := range payloads {
		s.blocksOf(p.Chain).add(p.heldIn(at))
	}
	for _, p := range idx.Payloads {
		s.setHead(p.Chain, eth.BlockID{Hash: p.Hash, Number: p.Number}, uint64(idx.Slot))
	}
}

func (p *payloadIndex) heldIn(entry position) block {
	return block{hash: p.Hash, parent: p.Parent, number: p.Number, entry: entry, held: true}
}

func (s *state) setHead(id sequence.ChainID, head eth.BlockID, time uint64) {
	c := s.chain(id)
	c.head, c.headTime = head, time
	s.blocksOf(id).setHead(head)
}

func (s *state) rewind(r rewindBody) {
	if b := s.blocks[r.Chain].openedOn(r.Hash); b != nil {
		b.void = true
	}
	s.advance(r)
}

func (s *state) advance(r rewindBody) {
	s.setHead(r.Chain, eth.BlockID{Hash: r.Hash, Number: r.Number}, r.Time)
	c := s.chain(r.Chain)
	c.below = min(c.below, r.Number+1)
}

// made enters the payload of a block whose slot's record lacks it. It is kept as long as
// that record.
func (s *state) made(m madeIndex, at frameAt) {
	p := m.Payload
	blocks := s.blocks[p.Chain]
	if opened := blocks.openedOn(p.Parent); opened != nil && s.entryAt(opened.entry).slot == m.Slot {
		row := blocks.add(p.heldIn(opened.entry))
		blocks.made[row] = at
	}
	s.advance(rewindBody{Chain: p.Chain, Hash: p.Hash, Number: p.Number, Time: uint64(m.Slot)})
}

func (s *state) finalize(f finalBody) {
	s.chain(f.Chain).final = eth.BlockID{Hash: f.Hash, Number: f.Number}
}

// prune releases a chain's blocks below a bound, and drops the oldest entries as long as all their blocks are released,
// also those that this operator has not made yet. The outcome does not depend on which older segments are still there
// when the log is read again.
func (s *state) prune(p pruneBody) {
	s.chain(p.Chain).below = p.Below
	s.blocksOf(p.Chain).release(p.Below)
	keep := s.dropped + position(len(s.entries)) // the newest stays: it says where the agreement goes on
	for id, blocks := range s.blocks {
		if s.chains[id] == nil { // a chain that the log has no block of is not this operator's
			blocks.release(math.MaxUint64)
		}
		if b := blocks.oldestNeeded(); b != nil {
			keep = min(keep, b.entry)
		}
	}
	for ; s.dropped+1 < keep; s.dropped++ {
		s.entries[0] = nil
		s.entries = s.entries[1:]
		s.byLast.previous.dropOldest()
	}
	for _, blocks := range s.blocks {
		blocks.dropEntries(s.dropped)
	}
}

// boundBefore returns the bound that releases a chain's oldest blocks, as far as their slots are before the given one.
// It is 0 if they are released already.
func (s *state) boundBefore(chain sequence.ChainID, slot sequence.Slot) (below uint64) {
	blocks := s.blocks[chain]
	if blocks == nil {
		return 0
	}
	for p := blocks.released + 1; p <= blocks.rows.last; p++ {
		b := blocks.rows.at(p)
		if !b.opened {
			continue
		}
		if s.entryAt(b.entry).slot >= slot {
			break
		}
		below = max(below, b.number+1)
	}
	return below
}
