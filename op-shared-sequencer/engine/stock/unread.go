package stock

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
)

// readAfter is how long a few light transactions may stay unread. A call costs the client more than what it answers, so
// they are left to the block that takes them.
const readAfter = 2 * time.Second

// unread are transactions of the pool, until what they need is read.
type unread struct {
	mu  sync.Mutex
	txs []*types.Transaction
	due chan struct{} // full if they may be worth reading
}

func newUnread() *unread { return &unread{due: make(chan struct{}, 1)} }

// mostReads is how many values transactions can read for their gas, up to manyValues or a little more.
func mostReads(txs []*types.Transaction) (n uint64) {
	for _, tx := range txs {
		if n += 2 + (max(tx.Gas(), params.TxGas)-params.TxGas)/params.ColdSloadCostEIP2929; n >= manyValues {
			break
		}
	}
	return n
}

// worthReading says whether transactions should be read before a block takes them.
func worthReading(txs []*types.Transaction) bool {
	return mostReads(txs) >= manyValues || len(txs) > 0 && time.Since(txs[0].Time()) > readAfter
}

func (u *unread) add(txs []*types.Transaction) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.txs = append(u.txs, txs...)
}

func (u *unread) wakeIfDue() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if worthReading(u.txs) {
		nudge(u.due)
	}
}

// list returns them in their order of arrival.
func (u *unread) list() []*types.Transaction {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.txs)
}

// drop removes the first n.
func (u *unread) drop(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.txs = slices.Clone(u.txs[n:])
}

// watchUnread reads until ctx ends.
func (e *Engine) watchUnread(ctx context.Context) {
	for {
		select {
		case <-e.unread.due:
			if txs := e.unread.list(); worthReading(txs) {
				e.ReadAhead(ctx, txs)
				e.unread.drop(len(txs))
			}
		case <-ctx.Done():
			return
		}
	}
}
