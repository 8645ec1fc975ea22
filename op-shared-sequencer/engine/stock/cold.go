package stock

import (
	"context"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/local"
)

// cold has the transactions that are read in the background, one after the other and however long it takes: those that were
// too cold for a block, and those that read much. Their keys may depend on the block, so they are read anew in each.
type cold struct {
	mu   sync.RWMutex
	txs  map[coldKey]*coldTx
	wake chan struct{} // full if there may be something to read
}

// coldKey keeps fills apart from other attempts: anybody can put a stranger's transaction into a bundle, after one that
// makes it cold.
type coldKey struct {
	hash common.Hash
	fill bool
}

type coldTx struct {
	key    coldKey
	tx     *types.Transaction
	putOff int    // how often it was too cold
	due    uint64 // the first block for which it is read, and that may take it
	read   uint64 // the last block for which it was read
}

const (
	maxCold = 1024
	// coldBlocks is for how many blocks a transaction is read. After them it waits no longer for that, so that others
	// cannot hold it up.
	coldBlocks = 4
	// maxPause is how many blocks a transaction waits at most. The pause doubles each time, because nobody pays for the
	// time that a block loses to a transaction that it leaves out.
	maxPause = 64
)

func newCold() *cold {
	return &cold{txs: map[coldKey]*coldTx{}, wake: make(chan struct{}, 1)}
}

// waits says whether a block should not try a transaction: it pauses, or is still to be read for that block. So a chain
// that is late, and fills its blocks as soon as it opens them, catches up first.
func (c *cold) waits(tx *types.Transaction, fill bool, block uint64) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	t := c.txs[coldKey{tx.Hash(), false}]
	watched := t.unread(block) && t.putOff == 0
	if fill {
		return watched || c.txs[coldKey{tx.Hash(), true}].unread(block)
	}
	return t.unread(block) && !watched // bundles run as soon as a block opens, and may expire with it
}

// unread says whether the transaction, which may be nil, is yet to be read for this block or a later one.
func (t *coldTx) unread(block uint64) bool {
	return t != nil && t.read < block && block < t.due+coldBlocks
}

// putOff notes that a transaction was too cold for a block.
func (c *cold) putOff(tx *types.Transaction, fill bool, block uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.add(tx, fill, block)
	t.due = block + min(uint64(1)<<min(t.putOff, 16)/2, maxPause)
	t.read = 0
	t.putOff++
	nudge(c.wake)
}

// watch notes that a transaction has read much in a block.
func (c *cold) watch(tx *types.Transaction, block uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.add(tx, false, block)
	nudge(c.wake) // the next block may have been opened meanwhile
}

// add needs the lock. It makes room by dropping the entry that was due first.
func (c *cold) add(tx *types.Transaction, fill bool, block uint64) *coldTx {
	key := coldKey{tx.Hash(), fill}
	if t := c.txs[key]; t != nil {
		return t
	}
	if len(c.txs) == maxCold {
		var oldest *coldTx
		for _, t := range c.txs {
			if oldest == nil || t.due < oldest.due {
				oldest = t
			}
		}
		delete(c.txs, oldest.key)
	}
	t := &coldTx{key: key, tx: tx, due: block, read: block}
	c.txs[key] = t
	return t
}

// readsBefore puts first what has gone unread the longest.
func (t *coldTx) readsBefore(other *coldTx) bool {
	if t.read != other.read {
		return t.read < other.read
	}
	return t.due < other.due
}

// next returns the transaction to read for a block, nil if there is none.
func (c *cold) next(block uint64) (next *coldTx) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, t := range c.txs {
		switch {
		case block > t.due+2*maxPause:
			delete(c.txs, key)
		case block < t.due || !t.unread(block):
		case next == nil || t.readsBefore(next):
			next = t
		}
	}
	return next
}

// done notes that a transaction was read for a block. One that was only watched, and has missed few values, has keys that
// stay the same, or is in a block.
func (c *cold) done(t *coldTx, block uint64, missed int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t.read = block
	if t.putOff == 0 && missed < manyValues {
		delete(c.txs, t.key)
	}
}

// watchCold reads until ctx ends.
func (e *Engine) watchCold(ctx context.Context) {
	for ctx.Err() == nil {
		block := e.chain.CurrentBlock().Number.Uint64() + 1
		if t := e.cold.next(block); t != nil {
			e.cold.done(t, block, e.runAhead(ctx, local.Obliged, []*types.Transaction{t.tx}))
			continue
		}
		select {
		case <-e.cold.wake:
		case <-ctx.Done():
		}
	}
}
