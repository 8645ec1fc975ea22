package network

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// slot has the open blocks of all chains. Between two requests they have only their deposits.
type slot struct {
	time      sequence.Slot
	sessions  map[sequence.ChainID]engine.Session
	task      builder.Task
	start     dryrun.State
	simulator *dryrun.Runner

	subblock *sequence.Subblock  // the only one, with the steps of all passes
	results  [][]engine.TxResult // of each step
}

func (s *slot) transactions(yield func(*sequence.Step, engine.TxResult) bool) {
	for i, results := range s.results {
		for _, tx := range results {
			if !yield(&s.subblock.Steps[i], tx) {
				return
			}
		}
	}
}

// openSlot makes sure that the open slot is the one that would be mined now.
func (n *Network) openSlot() error {
	next := sequence.Slot(n.Clock.Next())
	if n.slot != nil && n.slot.time == next {
		return nil
	}
	n.closeSlot()
	n.slot = n.newSlot(next)
	parents := map[sequence.ChainID]eth.BlockID{}
	for _, c := range n.chains {
		if err := n.slot.open(n.ctx, c); err != nil {
			n.closeSlot()
			return fmt.Errorf("opening the next block of chain %s: %w", c.ID, err)
		}
		parents[c.ID] = n.slot.start.Blocks[c.ID].Parent
	}
	n.slot.task.Check = n.executor.Begin(next, parents)
	n.slot.simulator.Opened(n.slot.start)
	n.advancePool(next)
	return nil
}

func (n *Network) newSlot(at sequence.Slot) *slot {
	end := stoppedClock.Now().Add(unhurried)
	return &slot{
		time: at, sessions: map[sequence.ChainID]engine.Session{}, simulator: dryrun.NewRunner(n.executor, n.relayer, refunds),
		start:    dryrun.State{Slot: at, SyncChains: n.ids, Blocks: map[sequence.ChainID]dryrun.Block{}},
		subblock: &sequence.Subblock{Slot: at, Version: protocol.Highest()},
		task: builder.Task{
			Slot: at, SyncChains: n.ids, Version: protocol.Highest(),
			Times:     builder.Times{Fill: end, Cut: end, MinFill: unhurried, Ahead: unhurried}, // it ends as soon as no work is left
			Surviving: func(context.Context, common.Hash) ([]builder.Kept, error) { return nil, nil },
		},
	}
}

// open adds a chain's block.
func (s *slot) open(ctx context.Context, c *Chain) error {
	parent := eth.HeaderBlockID(c.Head())
	attributes, err := c.attributes(uint64(s.time))
	if err != nil {
		return err
	}
	opening, err := sequence.NewOpening(c.ID, parent, eth.ToBlockID(l1Origin), attributes)
	if err != nil {
		return err
	}
	session, err := c.node.Engine().Open(ctx, parent, attributes)
	if err != nil {
		return err
	}
	s.sessions[c.ID] = session
	s.start.Blocks[c.ID] = dryrun.Block{Chain: c.watched, Parent: parent, Attributes: attributes, Share: protocol.DefaultBundleShare}
	s.subblock.Openings = append(s.subblock.Openings, opening)
	s.task.Blocks = append(s.task.Blocks, &builder.Block{
		Chain: c.ID, Session: session, FeeRecipient: opening.FeeRecipient, Public: c.node.Engine(), Synchronous: true, Stretch: true,
	})
	// Estimates and the gateway's trials then have this block's time, also after a jump.
	result, err := session.Result(ctx)
	if err != nil {
		return err
	}
	return session.Publish(ctx, result.Transactions)
}

func (n *Network) closeSlot() {
	if n.slot == nil {
		return
	}
	for _, session := range n.slot.sessions {
		_ = session.Discard(n.ctx) // it may be sealed
	}
	n.slot = nil
}
