package chains

import (
	"context"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fullpool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// confirmation says how far the pool's executed bundles were found in the chain that ends in head.
type confirmation struct {
	head common.Hash
	upTo uint64 // those of all blocks up to this one
	from uint64 // and those from this block to the head
	safe uint64 // the safe head of that chain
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
// the pool is compared with the engine's blocks first. The newest come first in that, and the pool reports their bundles as
// latest without waiting for the older ones.
func (p *Position) Confirm(ctx context.Context, block *eth.ExecutionPayload) (latest, safe uint64) {
	safe = p.Driver.Safe().Number // before the head: then it is on the head's branch
	if p.Driver.Head().Hash != block.BlockHash {
		return 0, 0
	}
	p.missed.Store(0)
	if p.confirmed.head != block.ParentHash {
		p.confirmed = confirmation{from: uint64(block.BlockNumber) + 1}
	}
	p.confirmed.head = block.BlockHash
	p.confirmed.safe = safe
	latest = p.confirmBundles(ctx, block)
	p.confirmed.upTo = latest
	return latest, min(safe, latest)
}

// confirmBundles goes on to compare the pool with the chain, and returns up to which block nothing is left.
func (p *Position) confirmBundles(ctx context.Context, block *eth.ExecutionPayload) uint64 {
	head, state := uint64(block.BlockNumber), &p.confirmed
	pool := fullpool.ForChains(p.env.Bundles)
	left := pool.Unconfirmed(p.ID, state.upTo, func(id eth.BlockID) bool { return p.descends(block.ID(), id) })
	if slices.Contains(left, head) && !p.confirmDelivered(ctx, pool, block) {
		state.from = head + 1
		return left[0] - 1
	}
	state.from = min(state.from, head)
	left = slices.DeleteFunc(left, func(n uint64) bool { return n >= state.from })
	for read := 0; len(left) > 0; read++ {
		// The oldest blocks get every other read, while their bundles wait to become safe.
		next := len(left) - 1
		if read%2 == 1 && left[0] <= state.safe {
			next = 0
		}
		if read == confirmBatch || !p.confirmStored(ctx, pool, left[next]) {
			return left[0] - 1
		}
		if next > 0 {
			state.from = left[next]
		}
		left = slices.Delete(left, next, next+1)
	}
	pool.ConfirmedIn(p.ID, block.ID())
	return head
}

// descends says whether the ledger shows that a block is, or descends from, another.
func (p *Position) descends(block, ancestor eth.BlockID) bool {
	logged := func(id eth.BlockID) bool {
		at, ok := p.env.Ledger.Ancestor(p.ID, id.Number)
		return ok && at == id
	}
	return ancestor.Number <= block.Number && logged(block) && logged(ancestor)
}

// confirmDelivered is confirmStored for the block of this slot.
func (p *Position) confirmDelivered(ctx context.Context, pool fullpool.Chains, block *eth.ExecutionPayload) bool {
	number := uint64(block.BlockNumber)
	if number == p.overruled.Load() {
		return p.confirmStored(ctx, pool, number)
	}
	statuses := make(map[common.Hash]uint64, len(block.Transactions))
	for _, raw := range block.Transactions { // the votes have ruled out reverts that bundles do not allow
		statuses[crypto.Keccak256Hash(raw)] = types.ReceiptStatusSuccessful
	}
	pool.Confirm(p.ID, number, statuses)
	return true
}

// confirmStored compares the pool with a block of the engine, and says whether it could.
func (p *Position) confirmStored(ctx context.Context, pool fullpool.Chains, number uint64) bool {
	statuses, err := p.statusesAt(ctx, number)
	if err != nil {
		p.env.Log.Warn("Bundles cannot be compared with their block, and do not become safe yet", "chain", p.ID, "block", number, "err", err)
		return false
	}
	pool.Confirm(p.ID, number, statuses)
	return true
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
