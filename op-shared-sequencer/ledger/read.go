package ledger

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"sort"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Last is the slot agreed last, with the hash of its last subblock: the parent of the
// next one. After a rewind it need not be the highest slot.
func (l *Ledger) Last() (slot sequence.Slot, subblock common.Hash, ok bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.state.slot, l.state.last, l.state.last != (common.Hash{})
}

// Chains are the chains the log knows, ascending.
func (l *Ledger) Chains() []sequence.ChainID {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return slices.Sorted(maps.Keys(l.state.chains))
}

// Head is a chain's head as far as the log knows: its newest payload, or
// what the last Rewind named. Its time is in seconds, 0 if the log never held the block.
// It is kept when the block is pruned.
func (l *Ledger) Head(chain sequence.ChainID) (head eth.BlockID, time uint64, ok bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	c := l.state.chains[chain]
	if c == nil || c.head == (eth.BlockID{}) {
		return eth.BlockID{}, 0, false
	}
	return c.head, c.headTime, true
}

// Ancestor is the block of a number that a chain's head is, or descends from through
// logged blocks. It is false above the head, and where the log does not reach: the
// parent of a run's first block is still named, blocks below it are not.
func (l *Ledger) Ancestor(chain sequence.ChainID, number uint64) (eth.BlockID, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	c := l.state.chains[chain]
	if c == nil {
		return eth.BlockID{}, false
	}
	if number >= c.head.Number {
		return c.head, number == c.head.Number
	}
	blocks := l.state.blocks[chain]
	if blocks == nil {
		return eth.BlockID{}, false
	}
	child := blocks.retained(blocks.onPath(number + 1))
	if child == nil {
		return eth.BlockID{}, false
	}
	return eth.BlockID{Hash: child.parent, Number: number}, true
}

// FinalSlot is the slot of the chain's newest block that Finalize has named, 0 if the log does not hold that block.
func (l *Ledger) FinalSlot(chain sequence.ChainID) sequence.Slot {
	l.mu.RLock()
	defer l.mu.RUnlock()
	c := l.state.chains[chain]
	if c == nil {
		return 0
	}
	if b, _ := l.state.blocks[chain].held(c.final.Hash); b != nil {
		return l.state.entryAt(b.entry).slot
	}
	return 0
}

// Builds says whether a slot was agreed in which the chain's block builds on the given
// one. This operator need not have that block: Following returns its content.
func (l *Ledger) Builds(chain sequence.ChainID, parent common.Hash) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.state.following(chain, parent) != nil
}

// Get returns the record of a slot, the newest if it was agreed again. Errors: ErrNotFound, ErrCorrupt.
func (l *Ledger) Get(slot sequence.Slot) (*Record, error) {
	l.files.RLock()
	defer l.files.RUnlock()
	e := l.find(func(s *state) *entry {
		for _, e := range slices.Backward(s.entries[s.firstFrom(slot):]) {
			if e.slot == slot {
				return e
			}
		}
		return nil
	})
	if e == nil {
		return nil, fmt.Errorf("slot %d: %w", slot, ErrNotFound)
	}
	return l.readRecord(e)
}

// Following returns the newest slot in which the chain's block builds on the given one.
// Errors: ErrNotFound, ErrCorrupt.
func (l *Ledger) Following(chain sequence.ChainID, parent common.Hash) (*Record, error) {
	l.files.RLock()
	defer l.files.RUnlock()
	e := l.find(func(s *state) *entry { return s.following(chain, parent) })
	if e == nil {
		return nil, fmt.Errorf("chain %s, block on %s: %w", chain, parent, ErrNotFound)
	}
	return l.readRecord(e)
}

// Agreement is what the newest slot was committed with; nil if there is none.
// Errors: ErrCorrupt.
func (l *Ledger) Agreement() ([]byte, error) {
	r, err := l.newest()
	return r.Agreement, err
}

// Lane is that of the newest record, nil if there is none.
func (l *Ledger) Lane() ([]byte, error) {
	r, err := l.newest()
	return r.Lane, err
}

func (l *Ledger) newest() (Record, error) {
	l.files.RLock()
	defer l.files.RUnlock()
	e := l.find(func(s *state) *entry {
		if len(s.entries) == 0 {
			return nil
		}
		return s.entries[len(s.entries)-1]
	})
	if e == nil {
		return Record{}, nil
	}
	r, err := l.readRecord(e)
	if err != nil {
		return Record{}, err
	}
	return *r, nil
}

// Slots yields the retained records in the order they were agreed, beginning with the
// first one of slot from or later. Slots that were agreed again come again. Records
// appended meanwhile are seen, records pruned meanwhile are left out. It ends after the
// first error.
func (l *Ledger) Slots(from sequence.Slot) iter.Seq2[*Record, error] {
	return l.records(nil, from)
}

// records yields the records after an entry, or, without one, from a slot on.
func (l *Ledger) records(before *entry, from sequence.Slot) iter.Seq2[*Record, error] {
	return func(yield func(*Record, error) bool) {
		after := before
		for {
			r, e, err := l.nextRecord(after, from)
			if e == nil || !yield(r, err) || err != nil {
				return
			}
			after = e
		}
	}
}

// Payload returns a logged block of a chain, void or not. Errors: ErrNotFound, ErrCorrupt.
func (l *Ledger) Payload(chain sequence.ChainID, hash common.Hash) (*eth.ExecutionPayloadEnvelope, error) {
	l.files.RLock()
	defer l.files.RUnlock()
	b, ok := l.held(chain, hash)
	if !ok {
		return nil, fmt.Errorf("chain %s, block %s: %w", chain, hash, ErrNotFound)
	}
	return l.readPayload(chain, b)
}

// heldBlock is a block, and where its payload is.
type heldBlock struct {
	block
	slot  sequence.Slot
	frame frameAt
	made  bool // the frame is its own, and not its slot's record
}

func (l *Ledger) held(chain sequence.ChainID, hash common.Hash) (heldBlock, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	blocks := l.state.blocks[chain]
	b, row := blocks.held(hash)
	if b == nil {
		return heldBlock{}, false
	}
	e := l.state.entryAt(b.entry)
	frame, made := blocks.made[row]
	if !made {
		frame = e.frameAt
	}
	return heldBlock{*b, e.slot, frame, made}, true
}

// nextRecord reads the record after an entry, which may be pruned by now, or the first one from a slot on.
func (l *Ledger) nextRecord(after *entry, from sequence.Slot) (*Record, *entry, error) {
	l.files.RLock()
	defer l.files.RUnlock()
	e := l.find(func(s *state) *entry {
		var i int
		if after == nil {
			i = s.firstFrom(from)
		} else {
			i = sort.Search(len(s.entries), func(i int) bool {
				e := s.entries[i]
				return e.seg.first > after.seg.first || (e.seg == after.seg && e.off > after.off)
			})
		}
		if i == len(s.entries) {
			return nil
		}
		return s.entries[i]
	})
	if e == nil {
		return nil, nil, nil
	}
	r, err := l.readRecord(e)
	return r, e, err
}

// find looks something up in the state. To read it from its file, the caller holds files since before.
func (l *Ledger) find(f func(s *state) *entry) *entry {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return f(l.state)
}

func (l *Ledger) readRecord(e *entry) (*Record, error) {
	body, err := l.read(e.frameAt)
	if err != nil {
		return nil, err
	}
	r, err := decodeRecord(body)
	if err != nil {
		return nil, e.seg.corrupt(e.off, err.Error())
	}
	return r, nil
}

// readPayload reads a block from its slot's record, or from a frame of its own.
func (l *Ledger) readPayload(chain sequence.ChainID, b heldBlock) (*eth.ExecutionPayloadEnvelope, error) {
	at := b.frame
	decode := func(body []byte) (*eth.ExecutionPayloadEnvelope, error) { return decodePayloadOf(body, chain) }
	if b.made {
		decode = decodeMadePayload
	}
	body, err := l.read(at)
	if err != nil {
		return nil, err
	}
	env, err := decode(body)
	if err != nil {
		return nil, at.seg.corrupt(at.off, err.Error())
	}
	return env, nil
}

// read returns the body of a frame. The caller holds files.
func (l *Ledger) read(at frameAt) ([]byte, error) {
	if l.closed {
		return nil, ErrClosed
	}
	return at.seg.read(at.off, at.size)
}
