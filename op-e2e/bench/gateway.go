package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/math"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// Of the wallets, every twentieth calls the other chain.
const callerEvery = 20

// Each write and each remote swap brings the sink about a unit of the base token. That shows a remote call that has reverted,
// whose transaction succeeds.
const unit = 1e9

var sink = recipient(-1)

// gateway measures chains that have opted in to remote calls.
func (c *Config) gateway(ctx context.Context, r *Report) {
	for round := range cmp.Or(c.Rounds, c.pick(1, 3)) {
		for _, engines := range []devnet.EngineMode{devnet.Process, c.unpatched()} {
			p := c.sharedOn(engines)[0]
			p.gateway = true
			c.onLargeState(ctx, r, fmt.Sprintf("%s, gateway, round %d", p.name(), round+1), engines, func(ctx context.Context, state largeState) error {
				return c.deploy(ctx, p, state.dir, func(s *system) error { return c.gatewayLoads(ctx, r, s, state) })
			})
		}
	}
}

func (c *Config) gatewayLoads(ctx context.Context, r *Report, s *system, state largeState) error {
	all := newSenders(wallets)
	var callers []*sender
	for i := 0; i < wallets; i += callerEvery {
		callers = append(callers, all[i])
	}
	there := func(w workload) workload {
		return func(home uint64, by common.Address, i int) devnet.Tx {
			return devnet.There(home, w(s.chains[0]+s.chains[1]-home, by, i))
		}
	}
	m, plain := state.market, realWorkload(state.market, state.holders, 1)
	approve := func(chain uint64, _ common.Address, _ int) devnet.Tx {
		return m.Approve(chain, m.Quote, math.MaxBig256)
	}
	write := func(chain uint64, _ common.Address, _ int) devnet.Tx {
		return devnet.MintToken(chain, 0, m.Base, sink, big.NewInt(unit))
	}
	swap := func(chain uint64, _ common.Address, _ int) devnet.Tx { return m.Buy(chain, big.NewInt(unit), sink) }
	mix := func(chain uint64, by common.Address, i int) devnet.Tx {
		if i%callerEvery == 0 {
			return there(swap)(chain, by, i)
		}
		return plain(chain, by, i)
	}
	if err := s.renumber(ctx, all); err != nil {
		return err
	}
	if _, err := s.transact(ctx, callers, there(approve), func(i int) bool { return i < len(callers) }); err != nil {
		return fmt.Errorf("approvals: %w", err)
	}
	got, had := figures{}, int64(0)
	for _, l := range []struct {
		figure  Figure
		senders []*sender
		work    workload
		paying  float64 // the share of its transactions that pay the sink
		remote  float64 // likewise
	}{
		{GatewayRate, all, realWorkload(m, state.holders, 0), 0, 0},
		{RemoteMixRate, all, mix, 1.0 / callerEvery, 1.0 / callerEvery},
		{LocalWriteRate, all, write, 1, 0},
		{RemoteWriteRate, callers, there(write), 1, 1},
	} {
		var sent int
		var unsent error // also after the window
		w, err := s.under(ctx, string(l.figure), c.pick(4, 8), []func(context.Context) error{func(window context.Context) error {
			sent, unsent = s.transact(ctx, l.senders, l.work, func(int) bool { return window.Err() == nil })
			return unsent
		}})
		first, err1 := s.balance(ctx, s.chains[0], m.Base, sink)
		second, err2 := s.balance(ctx, s.chains[1], m.Base, sink)
		if err := cmp.Or(err, unsent, err1, err2); err != nil {
			return err
		}
		if paid, owed := float64(first+second-had)/unit, l.paying*float64(sent); paid < 0.99*owed {
			return fmt.Errorf("%s: only %.0f of %.0f calls have had their effect", l.figure, paid, owed)
		}
		had = first + second
		got[l.figure] = w.rate / (1 + 3*l.remote) // a remote call has three carriers
	}
	r.add(s.name, got)
	fmt.Fprintf(c.Out, "  %v\n", got)
	return nil
}

// transact has the senders send to each chain's gateway in turn, while there is more. Each waits for the block of its last
// transaction. It returns how many were sent, when all are in blocks.
func (s *system) transact(ctx context.Context, senders []*sender, work workload, more func(i int) bool) (int, error) {
	var sent atomic.Int64
	var group errgroup.Group
	for _, chain := range s.chains {
		conn, err := ethrpc.Dial(fmt.Sprint(s.shared, gateway.Path, chain))
		if err != nil {
			return 0, errors.Join(err, group.Wait())
		}
		group.Go(func() error {
			requests, sending := errgroup.WithContext(ctx)
			requests.SetLimit(sendersAtOnce)
			var last []common.Hash
			for i := 0; more(i) && sending.Err() == nil; i++ {
				if len(last) == len(senders) {
					_, _ = s.heads.await(sending, last[0]) // an error comes again below
					last = last[1:]
				}
				tx, err := senders[i%len(senders)].next(work, chain, i)
				if err != nil {
					return errors.Join(err, requests.Wait())
				}
				last = append(last, tx.Hash())
				sent.Add(1)
				requests.Go(func() error { return ethclient.NewClient(conn).SendTransaction(sending, tx) })
			}
			err := requests.Wait()
			for i := 0; i < len(last) && err == nil; i++ {
				_, err = s.heads.await(ctx, last[i])
			}
			return err
		})
	}
	err := group.Wait()
	return int(sent.Load()), err
}
