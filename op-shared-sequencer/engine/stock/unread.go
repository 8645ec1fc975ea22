package stock

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
)

// readEvery is how often it is read what new transactions need: for many at once, as a call costs the client more than
// what it answers.
const readEvery = 100 * time.Millisecond

// unread are transactions of the pool, until what they need is read.
type unread struct {
	mu   sync.Mutex
	txs  []*types.Transaction
	some chan struct{} // full if there are new ones
}

func newUnread() *unread { return &unread{some: make(chan struct{}, 1)} }

func (u *unread) add(txs []*types.Transaction) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.txs = append(u.txs, txs...)
	select {
	case u.some <- struct{}{}:
	default:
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
		case <-e.unread.some:
			sleep(ctx, readEvery)
			txs := e.unread.list()
			e.ReadAhead(ctx, txs)
			e.unread.drop(len(txs))
		case <-ctx.Done():
			return
		}
	}
}
