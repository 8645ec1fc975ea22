package chains

import (
	"context"
	"errors"

	"github.com/ethereum/go-ethereum/common"

	opengine "github.com/ethereum-optimism/optimism/op-node/rollup/engine"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
)

// derivedBlock is a block that derivation has built on a parent for which the operators have agreed on one.
type derivedBlock struct {
	eth.L2BlockRef
	source eth.BlockID // on L1
}

// derivationBuilt queues a block for compareDerived. It runs on the driver's event loop.
func (c *Chain) derivationBuilt(ev opengine.PayloadSuccessEvent) {
	if c.contradictions == nil || !c.env.Ledger.Builds(c.ID, ev.Ref.ParentHash) {
		return
	}
	c.mu.Lock()
	c.derived = append(c.derived, derivedBlock{ev.Ref, ev.DerivedFrom.ID()})
	c.mu.Unlock()
	c.wake()
}

// compareDerived reports the queued blocks that contradict agreed ones. One that cannot be compared now stays in the
// queue, and does not hold up the chain.
func (c *Chain) compareDerived(ctx context.Context, d *Driver) {
	c.mu.Lock()
	queue := c.derived
	c.derived = nil
	c.mu.Unlock()
	for i, b := range queue {
		err := c.engineError()
		if err == nil {
			err = c.reportIfContradicts(Awaited(ctx), d, b)
		}
		if err == nil || errors.Is(err, ledger.ErrNotFound) || errors.Is(err, engine.ErrNotFound) { // one of the two is gone
			continue
		}
		c.env.Log.Debug("Derived block is compared with the agreed one later", "chain", c.ID, "block", b.ID(), "err", err)
		c.mu.Lock()
		c.derived = append(queue[i:], c.derived...)
		c.mu.Unlock()
		return
	}
}

func (c *Chain) reportIfContradicts(ctx context.Context, d *Driver, b derivedBlock) error {
	r, err := c.displaced(ctx, d, b.ParentHash, b.Hash)
	if r == nil || err != nil {
		return err
	}
	derived, err := c.Engine.Payload(ctx, b.Hash)
	if err != nil {
		return err
	}
	if schedule.KindOf(derived.ExecutionPayload.Transactions) != schedule.KindOf(r.Subblocks[0].Opening(c.ID).Deposits) { // no batch can cause that
		c.env.Log.Error("Derived block is false: this node has another fork schedule than the set", "chain", c.ID, "slot", r.Slot(), "derived", b.ID())
		return nil
	}
	c.env.Log.Error("L1 contradicts an agreed block: the batcher key posted another one, or the sequencing window expired",
		"chain", c.ID, "slot", r.Slot(), "derived", b.ID(), "l1", b.source)
	c.env.Go(func() { c.journalled(c.contradictions.Add(c.env.Ctx, c.ID, r, b.ID(), b.source)) })
	return nil
}

func (c *Chain) journalled(err error) {
	if err != nil {
		c.env.Log.Error("Record of a contradiction by L1 is incomplete", "chain", c.ID, "err", err)
	}
}

// displaced returns the agreed slot whose place on parent a block of the engine has taken. It is nil if that is the
// agreed block, and if the agreed block is void anyway, after an L1 reorg or an invalidation.
func (c *Chain) displaced(ctx context.Context, d *Driver, parent, block common.Hash) (*ledger.Record, error) {
	r, err := c.env.Ledger.Following(c.ID, parent)
	if err != nil {
		return nil, err
	}
	seal, _ := r.Subblocks[len(r.Subblocks)-1].Seal(c.ID)
	if seal.BlockHash == block {
		return nil, nil
	}
	env, err := c.Engine.Payload(ctx, block)
	if err != nil || isAgreed(r, c.ID, env.ExecutionPayload) {
		return nil, err
	}
	origin := r.Subblocks[0].Opening(c.ID).L1Origin
	canonical, err := d.L1.AtHeightOf(ctx, origin)
	if err != nil || canonical.Hash != origin.Hash {
		return nil, err
	}
	if seal.Deferred() { // it has no hash to look up in the deny list
		if height, err := d.Denied(); err != nil || (height != nil && *height == seal.Number) {
			return nil, err
		}
	} else if denied, err := d.isDenied(eth.BlockID{Hash: seal.BlockHash, Number: seal.Number}); err != nil || denied {
		return nil, err
	}
	return r, nil
}
