package bench

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// backlog is for how many full blocks transactions wait in a pool. op-geth's has room for 5,120.
const backlog = 3

// fullBlock is how many transfers a block takes: each has the least DA footprint, 100 bytes of 400 gas.
const fullBlock = genesis.DefaultGasLimit / 40_000

// saturate offers more transfers than the chains take.
func (c *Config) saturate(ctx context.Context, s *system, senders []*sender) (figures, error) {
	seconds := c.windowSeconds()
	txs, err := signLoad(senders, s.chains, fullBlock*(warmUp+seconds+backlog+2), transfers)
	if err != nil {
		return nil, err
	}
	var feeds []func(context.Context) error
	for chain, list := range txs {
		feeds = append(feeds, func(ctx context.Context) error { return feed(ctx, s.clients[chain], list) })
	}
	w, err := s.under(ctx, "transfers", seconds, feeds)
	if err != nil {
		return nil, err
	}
	got := figures{TransferRate: w.rate, TransferGasPerCPU: w.mgasPerCPU(), TransferFull: w.full}
	if seal, ok := w.stages[string(slots.StageSeal)]; ok {
		got[TransferSeal] = seal * w.blocks / max(1, w.txs)
	}
	return got, nil
}

// poolTick is how often a pool's size is read. Transactions for several seconds wait there, and each answer costs
// the process that is measured time.
const poolTick = 250 * time.Millisecond

// feed keeps a pool filled, until the context ends or all is sent.
func feed(ctx context.Context, c *rpc.Client, txs []*types.Transaction) error {
	for len(txs) > 0 && generator.Sleep(ctx, poolTick) {
		pool, err := readPool(ctx, c)
		if err != nil {
			return err
		}
		n := min(max(0, backlog*fullBlock-int(pool.Pending)), len(txs))
		if err := send(ctx, c, txs[:n]); err != nil {
			return err
		}
		txs = txs[n:]
	}
	return nil
}
