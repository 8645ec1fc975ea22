package chains

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// confirmer is a bundle pool that can be compared with a chain's blocks; *bundlepool.Pool is one.
type confirmer interface {
	Unsettled(chain sequence.ChainID) []uint64
	Confirm(chain sequence.ChainID, number uint64, statuses map[common.Hash]uint64)
}

// confirmation says how far the pool's executed bundles were found in the chain that ends in head.
type confirmation struct {
	head common.Hash
	upTo uint64
}

// confirmBatch bounds the older blocks that are read for one slot.
const confirmBatch = 16

// Missed says that the chain did not get its block of a slot when that was stored.
func (c *Chain) Missed(slot []*sequence.Subblock) {
	if c.contradictions != nil {
		c.journalled(c.contradictions.Missed(c.ID, slot))
	}
	if c.guarded() {
		c.missed.Store(slot[0].Opening(c.ID).ParentNumber + 1)
		c.wake()
	}
}

// Confirm takes the block that was just agreed on and delivered on the position's head. It returns up to which numbers
// bundles may be reported as latest and as safe. Only whoever commits slots calls it.
//
// The pool knows blocks by number, and a number says nothing about the branch. So both results only count blocks that
// this one descends from by hash. Where the delivered blocks do not link up, after a restart, a reorg or a missed slot,
// the pool is compared with the engine's blocks first.
func (p *Position) Confirm(ctx context.Context, block *eth.ExecutionPayload) (latest, safe uint64) {
	safe = p.Driver.Safe().Number // before the head: then it is on the head's branch
	if p.Driver.Head().Hash != block.BlockHash {
		return 0, 0
	}
	p.missed.Store(0)
	if p.confirmed.head != block.ParentHash {
		p.confirmed.upTo = 0
	}
	latest = p.confirmBundles(ctx, block)
	p.confirmed = confirmation{block.BlockHash, latest}
	return latest, min(safe, latest)
}

// confirmBundles goes on to compare the pool with the chain, and returns how far it has come.
func (p *Position) confirmBundles(ctx context.Context, block *eth.ExecutionPayload) uint64 {
	head := uint64(block.BlockNumber)
	pool, ok := p.env.Bundles.(confirmer)
	if !ok {
		return head
	}
	read := 0
	for _, n := range pool.Unsettled(p.ID) {
		switch {
		case n <= p.confirmed.upTo || n > head:
		case n == head && n != p.overruled.Load():
			statuses := make(map[common.Hash]uint64, len(block.Transactions))
			for _, raw := range block.Transactions { // the votes have ruled out reverts that bundles do not allow
				statuses[crypto.Keccak256Hash(raw)] = types.ReceiptStatusSuccessful
			}
			pool.Confirm(p.ID, n, statuses)
		case read == confirmBatch:
			return n - 1
		default:
			read++
			statuses, err := p.statusesAt(ctx, n)
			if err != nil {
				p.env.Log.Warn("Bundles cannot be compared with their block, and do not become safe yet", "chain", p.ID, "block", n, "err", err)
				return n - 1
			}
			pool.Confirm(p.ID, n, statuses)
		}
	}
	return head
}

// statusesAt returns the status of each transaction in a block of the chain.
func (p *Position) statusesAt(ctx context.Context, number uint64) (map[common.Hash]uint64, error) {
	at, err := p.BlockAt(ctx, number)
	if err != nil {
		return nil, err
	}
	receipts, err := p.Engine.Receipts(ctx, at.Hash)
	statuses := make(map[common.Hash]uint64, len(receipts))
	for _, r := range receipts {
		statuses[r.TxHash] = r.Status
	}
	return statuses, err
}
