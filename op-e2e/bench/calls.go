package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum"
	"golang.org/x/sync/errgroup"
)

// These are of calls that each read a value which nobody has read before.
const (
	coldCallRate       Figure = "coldCallsPerSecond"
	directColdCallRate Figure = "directColdCallsPerSecond"
)

// calls returns the next eth_call of a load.
type calls func() ethereum.CallMsg

// workloadCalls are the transactions of the real workload, again and again.
func (g *gatewayRun) workloadCalls() (calls, error) {
	txs, err := sign(g.wallets, realWorkload(g.state.market, g.state.holders, 0), g.chains[0], len(g.wallets))
	asked := 0
	return func() ethereum.CallMsg {
		asked = (asked + 1) % len(txs)
		return callOf(g.wallets[asked].Address, txs[asked])
	}, err
}

// coldCalls ask for the balance of one holder after the other, and go on beyond the last.
func coldCalls() calls {
	asked := 0
	return func() ethereum.CallMsg {
		asked++
		return balanceOf(heldToken, holder(asked))
	}
}

// read measures calls where users go, and behind a gateway also at the client.
func (g *gatewayRun) read(ctx context.Context, rate, directRate Figure, next calls) error {
	if err := g.readAt(ctx, rate, false, next); err != nil || g.shared == "" {
		return err
	}
	return g.readAt(ctx, directRate, true, next)
}

func (g *gatewayRun) readAt(ctx context.Context, rate Figure, direct bool, next calls) error {
	conn, err := g.dial(g.chains[0], direct)
	if err != nil {
		return err
	}
	requests, asking := errgroup.WithContext(ctx)
	requests.SetLimit(sendersAtOnce)
	asked, began := 0, time.Now()
	for ; time.Since(began).Seconds() < float64(g.seconds) && asking.Err() == nil; asked++ {
		call := next()
		requests.Go(func() error {
			_, err := conn.CallContract(asking, call, nil)
			return err
		})
	}
	if err := requests.Wait(); err != nil {
		return fmt.Errorf("%s: %w", rate, err)
	}
	g.got[rate] = float64(asked) / time.Since(began).Seconds()
	return nil
}
