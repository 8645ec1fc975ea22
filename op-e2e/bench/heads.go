package bench

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// head is a block, and when its client announced it.
type head struct {
	*types.Header
	chain uint64
	seen  time.Time
	txs   int // without the L1 attributes; known once it is read
}

// late is how long after its timestamp it was announced.
func (h *head) late() time.Duration { return h.seen.Sub(time.Unix(int64(h.Time), 0)) }

// heads follows the chains of a system. It reads blocks only on demand, as that costs the measured processes time.
type heads struct {
	clients map[uint64]*rpc.Client
	running context.Context
	stop    func()

	mu      sync.Mutex
	all     []*head       // in the order of their announcements
	changed chan struct{} // closed and replaced at each

	reading  sync.Mutex
	done     int // so many of all were read
	included map[common.Hash]time.Time
}

func watchHeads(ctx context.Context, s *system) *heads {
	ctx, fail := context.WithCancelCause(ctx)
	h := &heads{clients: s.clients, running: ctx, changed: make(chan struct{}), included: map[common.Hash]time.Time{}}
	var group sync.WaitGroup
	for chain, url := range s.ws {
		group.Go(func() {
			err := devnet.FollowHeads(ctx, url, func(_ context.Context, _ *ethclient.Client, header *types.Header) error {
				h.mu.Lock()
				defer h.mu.Unlock()
				h.all = append(h.all, &head{Header: header, chain: chain, seen: time.Now()})
				close(h.changed)
				h.changed = make(chan struct{})
				return nil
			})
			fail(fmt.Errorf("heads of chain %d: %w", chain, err))
		})
	}
	h.stop = func() {
		fail(nil)
		group.Wait()
	}
	return h
}

// until checks a condition now, and after each new head.
func (h *heads) until(ctx context.Context, holds func(all []*head) (bool, error)) error {
	for {
		h.mu.Lock()
		all, changed := h.all, h.changed
		h.mu.Unlock()
		if ok, err := holds(all); ok || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("waiting for a block: %w", context.Cause(ctx))
		case <-h.running.Done():
			return fmt.Errorf("waiting for a block: %w", context.Cause(h.running))
		}
	}
}

// after waits until each chain has announced a block after a moment, and returns all heads so far.
func (h *heads) after(ctx context.Context, moment time.Time) (out []*head, _ error) {
	err := h.until(ctx, func(all []*head) (bool, error) {
		chains := map[uint64]bool{}
		for _, b := range all {
			if b.seen.After(moment) {
				chains[b.chain] = true
			}
		}
		out = all
		return len(chains) == len(h.clients), nil
	})
	return out, err
}

// read learns the transactions of the heads so far.
func (h *heads) read(ctx context.Context, all []*head) error {
	h.reading.Lock()
	defer h.reading.Unlock()
	for ; h.done < len(all); h.done++ {
		b := all[h.done]
		var body struct{ Transactions []common.Hash }
		if err := h.clients[b.chain].CallContext(ctx, &body, "eth_getBlockByHash", b.Hash(), false); err != nil || len(body.Transactions) == 0 {
			return fmt.Errorf("block %d of chain %d: %w", b.Number, b.chain, cmp.Or(err, ethereum.NotFound))
		}
		b.txs = len(body.Transactions) - 1
		for _, tx := range body.Transactions {
			h.included[tx] = b.seen
		}
	}
	return nil
}

// await waits for a transaction, and returns when its block was announced.
func (h *heads) await(ctx context.Context, tx common.Hash) (at time.Time, _ error) {
	err := h.until(ctx, func(all []*head) (bool, error) {
		err := h.read(ctx, all)
		h.reading.Lock()
		defer h.reading.Unlock()
		at = h.included[tx]
		return !at.IsZero(), err
	})
	if err != nil {
		return at, fmt.Errorf("transaction %s: %w", tx, err)
	}
	return at, nil
}
