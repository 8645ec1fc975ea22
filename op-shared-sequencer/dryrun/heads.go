package dryrun

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Head is a chain's newest block at this node. It is zero before the chain's first slot.
type Head struct {
	eth.BlockID
	Aside bool
	// HasSubblocks says that a part of the next block is agreed on already.
	HasSubblocks bool
}

// Head returns that of a chain.
func (r *Runner) Head(id sequence.ChainID) Head {
	r.mu.Lock()
	s := r.latest.of[id]
	r.mu.Unlock()
	if s == nil {
		return Head{}
	}
	b := s.Blocks[id]
	head := b.Parent
	if d := b.Chain.Driver(); d != nil {
		head = d.Head().ID()
	}
	return Head{BlockID: head, Aside: b.Chain.Aside(), HasSubblocks: head == b.Parent && len(s.agreed) > 0}
}

// agreedStates returns the newest state of each chain.
func (r *Runner) agreedStates() map[sequence.ChainID]*State {
	r.mu.Lock()
	states := maps.Clone(r.latest.of)
	r.mu.Unlock()
	for id, s := range states {
		states[id] = s.atHead(id)
	}
	return states
}

// atHead returns the state after a chain's head, if that has passed s. Blocks also come from L1, from the ledger, and from slots
// that were made beside the others.
func (s *State) atHead(id sequence.ChainID) *State {
	b := s.Blocks[id]
	d := b.Chain.Driver()
	if d == nil {
		return s
	}
	head := d.Head()
	if head.Number < b.Parent.Number || head.Hash == b.Parent.Hash || head.Hash == (common.Hash{}) {
		return s
	}
	attrs := *b.Attributes
	attrs.Timestamp = eth.Uint64Quantity(head.Time + b.Chain.Rollup.BlockTime)
	attrs.Transactions = slices.Clip(attrs.Transactions[:min(1, len(attrs.Transactions))]) // no deposit twice
	b.Parent, b.Attributes = head.ID(), &attrs
	return &State{Slot: sequence.Slot(attrs.Timestamp), Blocks: map[sequence.ChainID]Block{id: b}}
}

// readable says why a chain's state cannot be read now. A block that takes no transactions can be.
func (s *State) readable(id sequence.ChainID) error {
	if s == nil {
		return ErrNoSlot
	}
	chain := s.Blocks[id].Chain
	if why := chain.EngineReason(); !why.Ready() {
		return fmt.Errorf("%w: chain %s: %s", engine.ErrUnavailable, id, why)
	}
	if chain.Aside() {
		return fmt.Errorf("chain %s %w", id, synccall.ErrAside)
	}
	return nil
}
