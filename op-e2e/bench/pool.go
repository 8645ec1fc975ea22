package bench

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// poolSize counts the transactions that a client takes to be executable, and the others.
type poolSize struct{ Pending, Queued hexutil.Uint }

func readPool(ctx context.Context, c *rpc.Client) (size poolSize, _ error) {
	err := c.CallContext(ctx, &size, "txpool_status")
	return size, err
}

// drain waits until nothing is pending, and the chains are on time again.
func (s *system) drain(ctx context.Context) error {
	for _, chain := range s.chains {
		if _, err := s.drainChain(ctx, chain); err != nil {
			return err
		}
	}
	return s.awaitOnTime(ctx)
}

func (s *system) drainChain(ctx context.Context, chain uint64) (left poolSize, _ error) {
	err := devnet.WaitFor(ctx, fmt.Sprintf("the pool of chain %d of %s to be empty", chain, s.name), func(ctx context.Context) (_ bool, err error) {
		left, err = readPool(ctx, s.clients[chain])
		return left.Pending == 0, err
	})
	return left, err
}

// flush gets the rest of a load out of the pools. op-reth queues a transaction that it validates while its predecessor gets
// into a block, until the sender's next one comes: github.com/paradigmxyz/reth/issues/12287.
func (s *system) flush(ctx context.Context, senders []*sender, sent load) error {
	for chain := range sent {
		left, err := s.drainChain(ctx, chain)
		if err != nil {
			return err
		}
		if left.Queued == 0 {
			continue
		}
		next, err := sign(senders, transfers, chain, len(senders))
		if err != nil {
			return err
		}
		if err := send(ctx, s.clients[chain], next); err != nil {
			return fmt.Errorf("chain %d: release %d queued transactions: %w", chain, left.Queued, err)
		}
		if _, err := s.drainChain(ctx, chain); err != nil {
			return err
		}
	}
	return nil
}
