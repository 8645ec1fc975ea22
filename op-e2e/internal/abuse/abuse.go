// Package abuse measures what honest senders wait for while strangers send work that costs them nothing.
package abuse

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/params"
	"golang.org/x/sync/errgroup"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

const (
	strangers = 200
	payers    = 4 // of plain bundles, and as many of encrypted ones
	startTime = 10 * time.Minute
)

// Config says what is measured.
type Config struct {
	Devnet devnet.Config
	Each   time.Duration // how long an abuse lasts, and the run without one
	Only   string        // a part of the names of the abuses to measure
	Out    io.Writer
}

type bench struct {
	Config
	d                 *devnet.Devnet
	operators         []*rpc.Client
	chain, other      uint64
	plain, encrypting []devnet.Account
	strangers         []devnet.Account
}

// Run starts a devnet, and measures without abuse and then with each.
func Run(ctx context.Context, cfg Config) (_ *Report, err error) {
	chosen, err := choose(cfg.Only)
	if err != nil {
		return nil, err
	}
	start, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	cfg.Devnet.Encrypted = true
	fmt.Fprintln(cfg.Out, "starting", cfg.Devnet.Operators, "operators")
	d, err := devnet.Start(start, cfg.Devnet)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, d.Stop(context.WithoutCancel(ctx))) }()
	b := &bench{Config: cfg, d: d, chain: d.Chains()[0], other: d.Chains()[1]}
	if err := b.prepare(start); err != nil {
		return nil, err
	}
	rep := &Report{Operators: len(b.operators), Strangers: strangers, Seconds: int(cfg.Each.Seconds()), CPUs: runtime.NumCPU()}
	for _, a := range chosen {
		fmt.Fprintln(cfg.Out, "measuring:", a.name)
		row, err := b.measure(ctx, a)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", a.name, err)
		}
		rep.Rows = append(rep.Rows, row)
	}
	return rep, nil
}

func (b *bench) prepare(ctx context.Context) (err error) {
	if err := b.d.AwaitOnTime(ctx); err != nil {
		return err
	}
	for _, o := range b.d.Operators() {
		c, err := o.Sequencer(ctx)
		if err != nil {
			return err
		}
		b.operators = append(b.operators, c)
	}
	all, err := b.funded(ctx, strangers+2*payers)
	if err != nil {
		return err
	}
	b.plain, b.encrypting, b.strangers = all[:payers], all[payers:2*payers], all[2*payers:]
	return nil
}

// funded returns new accounts with ten ether each.
func (b *bench) funded(ctx context.Context, n int) ([]devnet.Account, error) {
	rich, err := devnet.User(0)
	if err != nil {
		return nil, err
	}
	all := make([]devnet.Account, n)
	for some := range slices.Chunk(all, 32) {
		bundle := b.d.NewBundle()
		for i := range some {
			if some[i], err = devnet.FreshAccount(); err != nil {
				return nil, err
			}
			bundle.Tx(rich, devnet.Transfer(b.chain, 0, some[i].Address, new(big.Int).Mul(big.NewInt(10), big.NewInt(params.Ether))))
		}
		st, err := bundle.Run(ctx)
		if err != nil {
			return nil, err
		}
		if err := devnet.CheckExecuted(st); err != nil {
			return nil, fmt.Errorf("funding accounts: %w", err)
		}
	}
	return all, nil
}

// measure lets honest senders and strangers work side by side. The payers' first run earns them their credit.
func (b *bench) measure(ctx context.Context, a abuse) (Row, error) {
	newcomers, err := b.funded(ctx, 1+int(b.Each/(2*time.Second)))
	if err != nil {
		return Row{}, err
	}
	if err := b.d.AwaitOnTime(ctx); err != nil {
		return Row{}, err
	}
	end := time.Now().Add(b.Each)
	var plain, encrypted, simulated, newcomer, late samples
	g, ctx := errgroup.WithContext(ctx)
	for i := range payers {
		g.Go(func() error {
			return repeat(ctx, end, func() error { return b.pay(ctx, i, b.plain[i], false, &plain, &simulated) })
		})
		g.Go(func() error {
			return repeat(ctx, end, func() error { return b.pay(ctx, i, b.encrypting[i], true, &encrypted, nil) })
		})
	}
	g.Go(func() error { return repeat(ctx, end, func() error { return b.sampleHead(ctx, &late) }) })
	spread(ctx, g, b.Each, newcomers, func(i int, from devnet.Account) error { return b.pay(ctx, i, from, false, &newcomer, nil) })
	if a.do != nil {
		spread(ctx, g, b.Each, b.strangers, func(i int, from devnet.Account) error {
			return a.do(ctx, stranger{b, from, b.operators[i%len(b.operators)], uint64(end.Unix()) + lingers})
		})
	}
	if err := g.Wait(); err != nil {
		return Row{}, err
	}
	row := Row{a.name, plain.result(), encrypted.result(), simulated.result(), newcomer.result(), late.result()}
	time.Sleep(time.Until(end.Add((lingers + 1) * time.Second)))
	return row, nil
}

// repeat calls f until a time, with pauses that are no multiple of a subblock's length.
func repeat(ctx context.Context, end time.Time, f func() error) error {
	for time.Now().Before(end) {
		if err := f(); err != nil {
			return err
		}
		if err := clock.SystemClock.SleepCtx(ctx, 137*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// spread calls f for each account, at even intervals.
func spread(ctx context.Context, g *errgroup.Group, over time.Duration, accounts []devnet.Account, f func(int, devnet.Account) error) {
	for i, a := range accounts {
		g.Go(func() error {
			if err := clock.SystemClock.SleepCtx(ctx, over*time.Duration(i)/time.Duration(len(accounts))); err != nil {
				return err
			}
			return f(i, a)
		})
	}
}

// samples are waits that ended well, and a count of the others.
type samples struct {
	mu    sync.Mutex
	waits []time.Duration
	lost  int
}

func (s *samples) add(since time.Time, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ok {
		s.waits = append(s.waits, time.Since(since))
	} else {
		s.lost++
	}
}
