package chains

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
)

// guarded says whether only the set's agreement and L1 may give the chain blocks. A chain that has left the set follows
// its new sequencer as any replica does.
func (c *Chain) guarded() bool { return c.agreedOnly && c.Member.Load() }

// maxUnagreed is how far an engine can go back: it keeps the state of so many blocks.
const maxUnagreed = 128

// fork is the first block below a head that displaces an agreed one.
type fork struct {
	head   common.Hash
	number uint64
}

// dropUnagreed moves the head back below unsafe blocks that displace agreed ones. An engine brings such blocks along
// if something else has driven it.
//
// Blocks that are merely ahead of the ledger stay until the set has agreed on their height. They may be agreed ones that
// this operator has yet to hear of, or the last ones of the sequencer that the set takes over from.
func (p *Position) dropUnagreed(ctx context.Context, logged eth.BlockID) error {
	missed := p.missed.Load()
	mayHaveForked := missed != 0 || logged.Hash != p.Head.Hash
	if p.guarded() && p.Driver.parts.upstream != nil && mayHaveForked {
		parent, err := p.findFork(ctx, cmp.Or(missed, logged.Number+1))
		if err == nil && parent != (eth.BlockID{}) {
			err = p.backTo(ctx, parent)
		}
		if err != nil {
			return fmt.Errorf("comparing its blocks with the agreed ones: %w", p.orLost(ctx, err))
		}
	}
	p.missed.CompareAndSwap(missed, 0)
	return nil
}

// findFork walks down the unsafe blocks from a height to the first on whose parent the set has agreed on a block. It
// returns the parent if that is another block, else zero.
func (p *Position) findFork(ctx context.Context, from uint64) (eth.BlockID, error) {
	if p.fork.head == p.Head.Hash {
		from = p.fork.number
	}
	p.fork = fork{}
	for n := min(from, p.Head.Number); n > p.Driver.LocalSafe().Number; n-- {
		at, err := p.BlockAt(ctx, n)
		if err != nil {
			return eth.BlockID{}, err
		}
		if _, err := p.env.Ledger.Payload(p.ID, at.Hash); !errors.Is(err, ledger.ErrNotFound) {
			return eth.BlockID{}, err // it was agreed on: only L1 takes it back
		}
		if !p.env.Ledger.Builds(p.ID, at.ParentHash) {
			continue
		}
		if r, err := p.displaced(ctx, p.Driver, at.ParentHash, at.Hash); r == nil || err != nil {
			return eth.BlockID{}, err
		}
		p.fork = fork{p.Head.Hash, n}
		return eth.BlockID{Hash: at.ParentHash, Number: n - 1}, nil
	}
	return eth.BlockID{}, nil
}

// backTo makes an ancestor the head, unless derivation has made the block on it.
func (p *Position) backTo(ctx context.Context, ancestor eth.BlockID) error {
	blocks := p.Head.Number - ancestor.Number
	if blocks > maxUnagreed {
		return fmt.Errorf("its engine has %d blocks on %s that the set has not agreed on, too many to drop: unless they become safe, replace its data by a copy of another operator's", blocks, ancestor)
	}
	env, err := p.Engine.Payload(ctx, ancestor.Hash)
	if err != nil {
		return err
	}
	ref, err := derive.PayloadToBlockRef(p.Rollup, env.ExecutionPayload)
	if err != nil {
		return err
	}
	if moved, err := p.Driver.parts.upstream.RewindUnsafe(p.Head, ref); !moved || err != nil {
		return err
	}
	p.env.Log.Warn("Dropping blocks that the set has not agreed on", "chain", p.ID, "blocks", blocks, "head", p.Head, "kept", ref)
	p.Head = ref
	return nil
}
