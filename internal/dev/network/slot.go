package network

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"golang.org/x/sync/errgroup"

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

// opening has the blocks of a slot, which all chains open at once, in the background.
type opening struct {
	time   sequence.Slot
	done   errgroup.Group
	blocks []openBlock // in the order of the chains; not to be read before done
}

type openBlock struct {
	parent     eth.BlockID
	attributes *eth.PayloadAttributes
	record     sequence.Opening
	session    engine.Session // may be nil after a failure
}

// beginSlot does not wait for the blocks. Whatever changes their parents' states has to call closeSlot first.
func (n *Network) beginSlot(at sequence.Slot) {
	if n.opening != nil && n.opening.time == at {
		return
	}
	n.closeSlot()
	o := &opening{time: at, blocks: make([]openBlock, len(n.chains))}
	for i, c := range n.chains {
		o.done.Go(func() error {
			if err := o.blocks[i].open(n.ctx, c, at); err != nil {
				return fmt.Errorf("opening the next block of chain %s: %w", c.ID, err)
			}
			return nil
		})
	}
	n.opening = o
}

// openSlot makes sure that the open slot is the one that would be mined now.
func (n *Network) openSlot() error {
	next := sequence.Slot(n.Clock.Next())
	if n.slot != nil && n.slot.time == next {
		return nil
	}
	n.beginSlot(next)
	if err := n.opening.done.Wait(); err != nil {
		n.closeSlot()
		return err
	}
	n.slot = n.newSlot(next)
	parents := map[sequence.ChainID]eth.BlockID{}
	for i, c := range n.chains {
		n.slot.add(c, n.opening.blocks[i])
		parents[c.ID] = n.opening.blocks[i].parent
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

func (b *openBlock) open(ctx context.Context, c *Chain, at sequence.Slot) (err error) {
	b.parent = eth.HeaderBlockID(c.Head())
	b.attributes, err = c.attributes(uint64(at))
	if err != nil {
		return err
	}
	b.record, err = sequence.NewOpening(c.ID, b.parent, eth.ToBlockID(l1Origin), b.attributes)
	if err != nil {
		return err
	}
	b.session, err = c.node.Engine().Open(ctx, b.parent, b.attributes)
	if err != nil {
		return err
	}
	// Estimates and the gateway's trials then have this block's time, also after a jump.
	result, err := b.session.Result(ctx)
	if err != nil {
		return err
	}
	if err := b.session.Publish(ctx, result.Transactions); err != nil {
		return err
	}
	// op-geth computes the published state for its first reader. The next write is likely to be where the last one was.
	if len(c.blocks.GetBlock(b.parent.Hash, b.parent.Number).Transactions()) > 1 {
		_, err = c.node.Backend().Miner().AgreedState(c.watched.Rollup.BlockTime)
	}
	return err
}

func (s *slot) add(c *Chain, b openBlock) {
	s.sessions[c.ID] = b.session
	s.start.Blocks[c.ID] = dryrun.Block{Chain: c.watched, Parent: b.parent, Attributes: b.attributes, Share: protocol.DefaultBundleShare}
	s.subblock.Openings = append(s.subblock.Openings, b.record)
	s.task.Blocks = append(s.task.Blocks, &builder.Block{
		Chain: c.ID, Session: b.session, FeeRecipient: b.record.FeeRecipient, Public: c.node.Engine(), Synchronous: true, Stretch: true,
	})
}

func (n *Network) closeSlot() {
	if n.opening == nil {
		return
	}
	_ = n.opening.done.Wait() // nobody needs these blocks any more
	for _, b := range n.opening.blocks {
		if b.session != nil {
			_ = b.session.Discard(n.ctx) // it may be sealed
		}
	}
	n.opening, n.slot = nil, nil
}
