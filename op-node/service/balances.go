package service

import (
	"context"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const balancesEvery = 30 * time.Second

// watchBalances reads the ether of the node's accounts for the metrics, so that an empty one is known before it is needed.
func watchBalances(ctx context.Context, e *env, engines map[sequence.ChainID]engine.Engine, l1 *l1Access) {
	var readers sync.WaitGroup
	defer readers.Wait()
	watch := func(read func(context.Context) error) {
		readers.Go(func() {
			for wait := time.Duration(0); e.clock.SleepCtx(ctx, wait) == nil; wait = balancesEvery {
				call, cancel := context.WithTimeout(ctx, balancesEvery)
				if err := read(call); err != nil {
					e.log.Debug("Balance cannot be read", "err", err) // engines and L1 have alerts of their own
				}
				cancel()
			}
		})
	}
	if key := e.cfg.Relayer(); key != nil {
		for chain, client := range engines {
			watch(func(ctx context.Context) error {
				looked, err := client.Look(ctx, []engine.Sent{{Sender: key.Address()}})
				if err == nil && len(looked.Transactions) == 1 && looked.Transactions[0].Balance != nil {
					e.metrics.RelayerBalance(chain, looked.Transactions[0].Balance)
				}
				return err
			})
		}
	}
	if key := e.cfg.Agreement.Prover(); key != nil {
		watch(func(ctx context.Context) error {
			var wei hexutil.Big
			err := l1.rpc.Client().Client().CallContext(ctx, &wei, "eth_getBalance", key.Address(), "latest")
			if err == nil {
				e.metrics.ProverBalance(wei.ToInt())
			}
			return err
		})
	}
}
