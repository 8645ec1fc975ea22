package bench

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
)

// heads follows the chains of a system. It reads blocks only on demand, as that costs the measured processes time.
type heads struct {
	*recorder.Recorder
	clients map[uint64]*rpc.Client

	mu       sync.Mutex
	txs      []int // of each head that was read, without the L1 attributes
	included map[common.Hash]time.Time
}

// after waits until each chain has announced a block after a moment, and returns all heads so far.
func (h *heads) after(ctx context.Context, moment time.Time) (history.Heads, error) {
	return h.Until(ctx, func(all history.Heads) bool {
		for chain := range h.clients {
			if !all.Latest(0, chain).Seen.After(moment) {
				return false
			}
		}
		return true
	})
}

// read learns the transactions of the heads so far, and returns how many each has.
func (h *heads) read(ctx context.Context, all history.Heads) ([]int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for len(h.txs) < len(all) {
		b := all[len(h.txs)]
		var body struct{ Transactions []common.Hash }
		if err := h.clients[b.Chain].CallContext(ctx, &body, "eth_getBlockByHash", b.Hash, false); err != nil || len(body.Transactions) == 0 {
			return nil, fmt.Errorf("block %d of chain %d: %w", b.Number, b.Chain, cmp.Or(err, ethereum.NotFound))
		}
		h.txs = append(h.txs, len(body.Transactions)-1)
		for _, tx := range body.Transactions {
			h.included[tx] = b.Seen
		}
	}
	return h.txs, nil
}

// await waits for a transaction, and returns when its block was announced.
func (h *heads) await(ctx context.Context, tx common.Hash) (at time.Time, unread error) {
	_, err := h.Until(ctx, func(all history.Heads) bool {
		_, unread = h.read(ctx, all)
		h.mu.Lock()
		defer h.mu.Unlock()
		at = h.included[tx]
		return !at.IsZero() || unread != nil
	})
	if err := cmp.Or(unread, err); err != nil {
		return at, fmt.Errorf("transaction %s: %w", tx, err)
	}
	return at, nil
}
