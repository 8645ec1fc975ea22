package service

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

const balancesEvery = 30 * time.Second

// watchBalances reads the ether of the node's accounts for the metrics, so that an empty one is known before it is needed.
func (sh *shared) watchBalances() {
	if key := sh.cfg.Relayer(); key != nil {
		for chain, e := range sh.engines {
			sh.watchBalance(func(ctx context.Context) error {
				looked, err := e.Look(ctx, []engine.Sent{{Sender: key.Address()}})
				if err == nil && len(looked.Transactions) == 1 && looked.Transactions[0].Balance != nil {
					sh.metrics.RelayerBalance(chain, looked.Transactions[0].Balance)
				}
				return err
			})
		}
	}
	if key := sh.cfg.Agreement.Prover(); key != nil {
		sh.watchBalance(func(ctx context.Context) error {
			var wei hexutil.Big
			err := sh.l1.rpc.Client().Client().CallContext(ctx, &wei, "eth_getBalance", key.Address(), "latest")
			if err == nil {
				sh.metrics.ProverBalance(wei.ToInt())
			}
			return err
		})
	}
}

func (sh *shared) watchBalance(read func(context.Context) error) {
	sh.background.Go(func() {
		for wait := time.Duration(0); sh.clock.SleepCtx(sh.running, wait) == nil; wait = balancesEvery {
			ctx, cancel := context.WithTimeout(sh.running, balancesEvery)
			if err := read(ctx); err != nil {
				sh.log.Debug("Balance cannot be read", "err", err) // engines and L1 have alerts of their own
			}
			cancel()
		}
	})
}
