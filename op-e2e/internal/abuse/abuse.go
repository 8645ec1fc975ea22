// Package abuse measures what honest senders wait for while strangers send work that costs them nothing.
package abuse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"runtime"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/slowness"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/workload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const (
	strangers = 200
	payers    = 4 // of plain bundles, and as many of encrypted ones
	startTime = 10 * time.Minute
	// baseFee is of a live chain's order. At a new chain's 1 gwei, the honest users alone spend the default subsidy in a minute.
	baseFee = params.GWei / 100

	pause   = 750 * time.Millisecond // with it, a payer sends about one bundle a slot
	poll    = 20 * time.Millisecond
	agePoll = 137 * time.Millisecond // no multiple of a subblock's length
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
	d                        *devnet.Devnet
	seen                     *recorder.Recorder
	operators                []*rpc.Client
	chain, other             uint64
	plain, encrypting        []devnet.Account
	strangers                []devnet.Account
	returning                []devnet.Account  // wallets that have paid before
	gateway                  *ethclient.Client // of the wallets
	burner, spinner, catcher common.Address
}

// Run starts a devnet, and measures without abuse and then with each.
func Run(ctx context.Context, cfg Config) (rep *Report, err error) {
	chosen, err := choose(cfg.Only)
	if err != nil {
		return nil, err
	}
	cfg.Devnet.Encrypted = true
	cfg.Devnet.BaseFee = baseFee
	if cfg.Devnet.Operators > 1 {
		cfg.Devnet.Followers = 1
	}
	tuned, daily := cfg.Devnet.Sequencer, config.DefaultSharedSequencer().RelayBudget
	cfg.Devnet.Sequencer = func(s *config.SharedSequencer) {
		s.RelayBudget = daily
		if tuned != nil {
			tuned(s)
		}
	}
	fmt.Fprintln(cfg.Out, "starting", cfg.Devnet.Operators, "operators")
	err = devnet.Run(ctx, cfg.Devnet, func(ctx context.Context, d *devnet.Devnet) error {
		rep, err = (&bench{Config: cfg, d: d, chain: d.Chains()[0], other: d.Chains()[1]}).run(ctx, chosen, daily)
		return err
	})
	return rep, err
}

func (b *bench) run(ctx context.Context, chosen []abuse, daily float64) (*Report, error) {
	b.seen = recorder.Start(ctx, recorder.Config{Nodes: recorder.Nodes(b.d), Steady: true})
	defer b.seen.Stop()
	if err := devnet.Within(ctx, startTime, b.prepare); err != nil {
		return nil, err
	}
	rep := &Report{Operators: len(b.operators), Strangers: strangers, Seconds: int(b.Each.Seconds()), CPUs: runtime.NumCPU()}
	rep.Followers, rep.Engines, rep.BlockTime = len(b.d.Followers()), string(b.Devnet.Engines), b.Devnet.L2BlockTime
	began := time.Now()
	had, err := b.relayersEther(ctx)
	if err != nil {
		return nil, err
	}
	for _, a := range chosen {
		fmt.Fprintln(b.Out, "measuring:", a.name)
		row, err := b.measure(ctx, a)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", a.name, err)
		}
		rep.Rows = append(rep.Rows, row)
	}
	has, err := b.relayersEther(ctx)
	if err != nil {
		return nil, err
	}
	rep.Loss, _ = new(big.Rat).SetFrac(had.Sub(had, has), big.NewInt(params.Ether)).Float64()
	rep.Budget = daily * (1 + time.Since(began).Hours()) / 24
	return rep, nil
}

// relayersEther is what the operators' one relayer has on both chains.
func (b *bench) relayersEther(ctx context.Context) (*big.Int, error) {
	key := must.Get(b.d.Keys().Relayer())
	home, err := b.d.Balance(ctx, b.chain, crypto.PubkeyToAddress(key.PublicKey))
	there, err2 := b.d.Balance(ctx, b.other, crypto.PubkeyToAddress(key.PublicKey))
	if err := cmp.Or(err, err2); err != nil {
		return nil, err
	}
	return home.Add(home, there), nil
}

func (b *bench) prepare(ctx context.Context) (err error) {
	if err := b.d.AwaitOnTime(ctx); err != nil {
		return err
	}
	for _, o := range b.d.Operators() {
		c := o.RPC()
		if _, err := devnet.AwaitKey(ctx, c); err != nil {
			return err
		}
		b.operators = append(b.operators, c)
	}
	if err := b.deployContracts(ctx); err != nil {
		return err
	}
	all, err := b.funded(ctx, strangers+2*payers)
	if err != nil {
		return err
	}
	b.plain, b.encrypting, b.strangers = all[:payers], all[payers:2*payers], all[2*payers:]
	return b.prepareWallets(ctx)
}

// funded returns new accounts with ten ether each.
func (b *bench) funded(ctx context.Context, n int) ([]devnet.Account, error) {
	rich := devnet.NewAccount(must.Get(b.d.Keys().Funder()))
	all := make([]devnet.Account, n)
	for some := range slices.Chunk(all, 32) {
		bundle := b.d.NewBundle()
		for i := range some {
			some[i] = devnet.MustFresh()
			bundle.Tx(rich, devnet.Transfer(b.chain, 0, some[i].Address, new(big.Int).Mul(big.NewInt(10), big.NewInt(params.Ether))))
		}
		if _, err := bundle.Execute(ctx); err != nil {
			return nil, fmt.Errorf("funding accounts: %w", err)
		}
	}
	return all, nil
}

// measure lets honest senders and strangers work side by side. The payers' first run earns them their credit.
func (b *bench) measure(ctx context.Context, a abuse) (Row, error) {
	newcomers, err := b.funded(ctx, 3*(1+int(b.Each/(2*time.Second))))
	if err != nil {
		return Row{}, err
	}
	newWallets, err := b.funded(ctx, b.walletsOfAKind())
	if err != nil {
		return Row{}, err
	}
	if err := errors.Join(b.awaitFunds(ctx, newWallets), b.d.AwaitOnTime(ctx), b.seen.Settle(ctx)); err != nil {
		return Row{}, err
	}
	cfg := workload.Config{Nodes: recorder.Nodes(b.d), Steady: true, Poll: poll, Log: b.Devnet.Log}
	for i := range payers {
		cfg.Users = append(cfg.Users,
			workload.User{Kind: history.Simulation, Then: []history.Kind{history.Transfers}, Own: &b.plain[i], From: b.chain, Pause: pause / 2},
			workload.User{Kind: history.Encrypted, Own: &b.encrypting[i], From: b.chain, Pause: pause})
	}
	for i := range newcomers {
		u := []workload.User{{Kind: history.Transfers}, {Kind: history.Remote, To: b.other}, {Kind: history.Transaction}}[i%3]
		u.Own, u.From, u.Pause, u.Count = &newcomers[i], b.chain, b.Each/2, 1
		cfg.Users = append(cfg.Users, u)
	}
	end := time.Now().Add(b.Each)
	var ages []time.Duration
	flows := []generator.Flow{{Every: agePoll, Count: 1 + int(b.Each/agePoll), Send: func(context.Context, int) error {
		ages = append(ages, time.Since(time.Unix(int64(b.seen.Heads().Latest(0, b.chain).Time), 0)))
		return nil
	}}}
	fresh := &walletUsers{bench: b, accounts: newWallets}
	returning := &walletUsers{bench: b, accounts: b.returning[:len(newWallets)]}
	optedOut := &walletUsers{bench: b, accounts: b.returning[len(newWallets):], optOut: true}
	var setAside bool
	flows = append(flows, fresh.flow(), returning.flow(), optedOut.flow(), b.watchSlowChains(&setAside))
	if a.do != nil {
		flows = append(flows, generator.Flow{Open: true, Every: b.Each / strangers, Count: strangers, Send: func(ctx context.Context, i int) error {
			return a.do(ctx, stranger{b, b.strangers[i], b.operators[i%len(b.operators)], uint64(end.Unix()) + lingers})
		}})
	}
	var beside errgroup.Group
	beside.Go(func() error { return generator.Run(ctx, flows...) })
	requests, err := workload.Run(ctx, cfg, b.Each)
	if err := errors.Join(err, beside.Wait()); err != nil {
		return Row{}, err
	}
	generator.Sleep(ctx, time.Until(end.Add((lingers+1)*time.Second)))
	return Row{
		Abuse: a.name, Plain: waits(requests, history.Transfers, b.plain), Encrypted: waits(requests, history.Encrypted, b.encrypting),
		Simulated: waits(requests, history.Simulation, b.plain), Newcomer: waits(requests, history.Transfers, newcomers),
		Remote: waits(requests, history.Remote, newcomers), Transaction: waits(requests, history.Transaction, newcomers),
		HeadAge:   Waits{Spread: report.SpreadOf(ages), Samples: len(ages)},
		NewWallet: fresh.waits(), Returning: returning.waits(), OptedOut: optedOut.waits(), SetAside: setAside,
	}, b.seen.Judge(ctx, requests)
}

// watchSlowChains notes whether an operator sets a chain aside. That lasts for longer than it takes to ask all.
func (b *bench) watchSlowChains(setAside *bool) generator.Flow {
	every := slowness.FirstHold / time.Duration(len(b.operators)+1)
	return generator.Flow{Every: every, Count: len(b.operators) + int(b.Each/every), Send: func(ctx context.Context, i int) error {
		status, err := b.d.Operators()[i%len(b.operators)].Status(ctx)
		if err != nil {
			return err
		}
		for _, t := range status.Troubles {
			*setAside = *setAside || t.Kind == string(trouble.SlowChain)
		}
		return nil
	}}
}

// waits are from sending until the operator's confirmation, for some senders' requests of a kind. A refusal is a result.
func waits(requests []history.Request, kind history.Kind, senders []devnet.Account) (w Waits) {
	var took []time.Duration
	for _, r := range requests {
		if r.Kind != kind || !slices.ContainsFunc(senders, func(a devnet.Account) bool { return a.Address == r.Sender }) {
			continue
		}
		if told := r.Confirmation(); told != nil {
			took = append(took, told.At.Sub(r.Sent))
		} else {
			w.Lost++
		}
	}
	w.Spread, w.Samples = report.SpreadOf(took), len(took)
	return w
}
