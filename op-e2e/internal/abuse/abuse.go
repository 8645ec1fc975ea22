// Package abuse measures what honest senders wait for while strangers send work that costs them nothing.
// It sends each kind alone to a devnet, and then all at once to real processes, whose growth it measures too.
package abuse

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"runtime"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/relayer"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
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
	strangers = 200 // of each kind of abuse
	payers    = 4   // of plain bundles, and as many of encrypted ones
	startTime = 10 * time.Minute
	// round is the time in which each stranger acts once. A longer abuse has more rounds, so that what is kept of it adds up.
	round = 30 * time.Second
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
	// Programs get all abuses at once. Logs is the directory for their logs and heap profiles.
	Programs cluster.Programs
	Logs     string
	Out      io.Writer
}

// bench measures one network, which it knows only by its addresses.
type bench struct {
	Config
	report           *Report
	nodes, followers []history.Node // nodes are the operators
	processes        []process      // none in a devnet
	chain, other     uint64

	seen                           *recorder.Recorder
	first                          devnet.Remote // the first operator
	operators                      []*rpc.Client
	plain, encrypting              []devnet.Account
	returning                      []devnet.Account  // wallets that have paid before
	front                          *ethclient.Client // the wallets' gateway
	burner, spinner, catcher, sink common.Address
}

// row is the abuses that are sent at the same time.
type row struct {
	name   string
	crowds []crowd
}

// crowd is the strangers of one abuse. Abuses at the same time need their own, or they would replace each other's transactions.
type crowd struct {
	abuse
	accounts []devnet.Account
}

// Run measures the chosen abuses. Each network has a row without abuse first.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	alone, atOnce, err := choose(cfg.Only)
	if err != nil {
		return nil, err
	}
	if cfg.Devnet.Operators > 1 {
		cfg.Devnet.Followers = 1
	}
	rep := &Report{
		Operators: max(1, cfg.Devnet.Operators), Followers: cfg.Devnet.Followers, Engines: string(cfg.Devnet.Engines), BlockTime: cfg.Devnet.L2BlockTime,
		Strangers: strangers, Seconds: int(cfg.Each.Seconds()), CPUs: runtime.NumCPU(),
	}
	if len(alone) == 0 {
		rep.Engines = string(cfg.Programs.Engines)
	} else if err := (&bench{Config: cfg, report: rep}).onDevnet(ctx, alone); err != nil {
		return nil, err
	}
	if !atOnce {
		return rep, nil
	}
	return rep, (&bench{Config: cfg, report: rep}).onProcesses(ctx)
}

// onDevnet measures one abuse after the other.
func (b *bench) onDevnet(ctx context.Context, chosen []abuse) error {
	dc := b.Devnet
	b.chain, b.other = dc.Chains[0], dc.Chains[1]
	dc.Encrypted = true
	dc.BaseFee = baseFee
	dc.Sequencer = func(s *config.SharedSequencer) {
		s.RelayBudget = config.DefaultSharedSequencer().RelayBudget
		if tuned := b.Devnet.Sequencer; tuned != nil {
			tuned(s)
		}
	}
	// A devnet's directory may have its genesis already, so transactions fund these.
	accounts := newAccounts(strangers)
	rows := []row{{name: quiet}}
	for _, a := range chosen {
		rows = append(rows, row{a.name, []crowd{{a, accounts}}})
	}
	fmt.Fprintln(b.Out, "starting", dc.Operators, "operators")
	return devnet.Run(ctx, dc, func(ctx context.Context, d *devnet.Devnet) error {
		b.nodes = recorder.Nodes(d)
		for _, f := range d.Followers() {
			b.followers = append(b.followers, history.Node{Sequencer: f.SharedSequencerURL()})
		}
		return b.run(ctx, rows, func(ctx context.Context) error { return b.fund(ctx, accounts) })
	})
}

// run adds rows to the report. It calls started once the operators make blocks.
func (b *bench) run(ctx context.Context, rows []row, started func(context.Context) error) error {
	if err := devnet.Within(ctx, startTime, b.connect); err != nil {
		return err
	}
	if err := started(ctx); err != nil {
		return err
	}
	b.seen = recorder.Start(ctx, recorder.Config{Nodes: b.nodes, Steady: true})
	defer b.seen.Stop()
	if err := devnet.Within(ctx, startTime, b.prepare); err != nil {
		return err
	}
	began := time.Now()
	had, err := b.relayersEther(ctx)
	if err != nil {
		return err
	}
	for _, r := range rows {
		fmt.Fprintln(b.Out, "measuring:", r.name)
		measured, err := b.measure(ctx, r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		b.report.Rows = append(b.report.Rows, measured)
	}
	has, err := b.relayersEther(ctx)
	if err != nil {
		return err
	}
	loss, _ := new(big.Rat).SetFrac(had.Sub(had, has), big.NewInt(params.Ether)).Float64()
	b.report.Loss += loss
	b.report.Budget += config.DefaultSharedSequencer().RelayBudget * (1 + time.Since(began).Hours()) / 24
	return nil
}

// dial connects over HTTP, so there is nothing to close.
func dial(url string) *ethclient.Client { return must.Get(ethclient.Dial(url)) }

func gatewayOf(n history.Node, chain uint64) *ethclient.Client {
	return dial(fmt.Sprint(n.Sequencer, gateway.Path, chain))
}

// engine is the first operator's client of a chain.
func (b *bench) engine(chain uint64) *ethclient.Client { return dial(b.nodes[0].Engines[chain]) }

// relayersEther is what the operators' one relayer has on both chains. A stored devnet has the former one.
func (b *bench) relayersEther(ctx context.Context) (*big.Int, error) {
	sum := new(big.Int)
	for _, account := range []devnet.Account{devnet.NewAccount(relayer.Key()), devnet.NewAccount(relayer.Former())} {
		for _, chain := range []uint64{b.chain, b.other} {
			wei, err := b.engine(chain).BalanceAt(ctx, account.Address, nil)
			if err != nil {
				return nil, fmt.Errorf("reading the relayer's balance: %w", err)
			}
			sum.Add(sum, wei)
		}
	}
	return sum, nil
}

// connect waits until every operator takes envelopes, and the chains are on time.
func (b *bench) connect(ctx context.Context) error {
	b.first = devnet.Remote{URL: b.nodes[0].Sequencer, Eth: func(chain uint64) (*ethclient.Client, error) { return b.engine(chain), nil }}
	for _, n := range b.nodes {
		c := must.Get(rpc.Dial(ctx, n.Sequencer))
		if _, err := devnet.AwaitKey(ctx, c); err != nil {
			return err
		}
		b.operators = append(b.operators, c)
	}
	return b.awaitOnTime(ctx)
}

// awaitOnTime waits until the first operator has caught up on both chains.
func (b *bench) awaitOnTime(ctx context.Context) error {
	for _, chain := range []uint64{b.chain, b.other} {
		if err := devnet.WaitFor(ctx, fmt.Sprintf("chain %d to be on time", chain), func(ctx context.Context) (bool, error) {
			head, err := b.engine(chain).HeaderByNumber(ctx, nil)
			return err == nil && head.Number.Sign() > 0 && int64(head.Time+b.Devnet.L2BlockTime) >= time.Now().Unix(), err
		}); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) prepare(ctx context.Context) (err error) {
	if err := b.deployContracts(ctx); err != nil {
		return err
	}
	all, err := b.funded(ctx, 2*payers)
	if err != nil {
		return err
	}
	b.plain, b.encrypting = all[:payers], all[payers:]
	return b.prepareWallets(ctx)
}

// wealth is what each account gets.
var wealth = new(big.Int).Mul(big.NewInt(10), big.NewInt(params.Ether))

func newAccounts(n int) []devnet.Account {
	all := make([]devnet.Account, n)
	for i := range all {
		all[i] = devnet.MustFresh()
	}
	return all
}

// newStrangers adds the accounts of a crowd to a genesis. Transactions would take minutes to fund all crowds.
func newStrangers(funds types.GenesisAlloc) []devnet.Account {
	all := newAccounts(strangers)
	for _, a := range all {
		funds[a.Address] = types.Account{Balance: wealth}
	}
	return all
}

// funded returns new accounts with ether.
func (b *bench) funded(ctx context.Context, n int) ([]devnet.Account, error) {
	all := newAccounts(n)
	return all, b.fund(ctx, all)
}

func (b *bench) fund(ctx context.Context, accounts []devnet.Account) error {
	rich := devnet.NewAccount(must.Get(must.Get(genesis.DevKeys()).Funder()))
	for some := range slices.Chunk(accounts, 32) {
		bundle := devnet.NewBundle(b.first)
		for _, a := range some {
			bundle.Tx(rich, devnet.Transfer(b.chain, 0, a.Address, wealth))
		}
		if _, err := bundle.Execute(ctx); err != nil {
			return fmt.Errorf("funding accounts: %w", err)
		}
	}
	return nil
}

// flow has the strangers of a crowd take turns until the end, each at one operator.
func (b *bench) flow(c crowd, end time.Time) generator.Flow {
	every := min(b.Each, round) / strangers
	return generator.Flow{Open: true, Every: every, Count: int(b.Each / every), Send: func(ctx context.Context, turn int) error {
		at := turn % strangers % len(b.nodes)
		return c.do(ctx, stranger{
			bench: b, Account: c.accounts[turn%strangers], regular: c.accounts[at], turn: uint64(turn), expiry: uint64(end.Unix()) + lingers,
			operator: b.operators[at], gateway: gatewayOf(b.nodes[at], b.chain), client: dial(b.nodes[at].Engines[b.chain]),
		})
	}}
}

// measure lets honest senders and strangers work side by side. The payers' first run earns them their credit.
func (b *bench) measure(ctx context.Context, r row) (Row, error) {
	newcomers, err := b.funded(ctx, 3*(1+int(b.Each/(2*time.Second))))
	if err != nil {
		return Row{}, err
	}
	newWallets, err := b.funded(ctx, b.walletsOfAKind())
	if err != nil {
		return Row{}, err
	}
	before, err := b.footprints(ctx, "before")
	if err != nil {
		return Row{}, err
	}
	if err := errors.Join(b.awaitFunds(ctx, newWallets), b.awaitOnTime(ctx), b.seen.Settle(ctx)); err != nil {
		return Row{}, err
	}
	cfg := workload.Config{Nodes: b.nodes, Steady: true, Poll: poll, Log: b.Devnet.Log}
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
	for _, c := range r.crowds {
		flows = append(flows, b.flow(c, end))
	}
	var beside errgroup.Group
	beside.Go(func() error { return generator.Run(ctx, flows...) })
	requests, err := workload.Run(ctx, cfg, b.Each)
	if err := errors.Join(err, beside.Wait()); err != nil {
		return Row{}, err
	}
	generator.Sleep(ctx, time.Until(end.Add((lingers+1)*time.Second)))
	after, err := b.footprints(ctx, "after")
	if err != nil {
		return Row{}, err
	}
	return Row{
		Abuse: r.name, Plain: waits(requests, history.Transfers, b.plain), Encrypted: waits(requests, history.Encrypted, b.encrypting),
		Simulated: waits(requests, history.Simulation, b.plain), Newcomer: waits(requests, history.Transfers, newcomers),
		Remote: waits(requests, history.Remote, newcomers), Transaction: waits(requests, history.Transaction, newcomers),
		HeadAge:   Waits{Spread: report.SpreadOf(ages), Samples: len(ages)},
		NewWallet: fresh.waits(), Returning: returning.waits(), OptedOut: optedOut.waits(), SetAside: setAside,
		Growth: growth(before, after),
	}, b.seen.Judge(ctx, requests)
}

// watchSlowChains notes whether an operator sets a chain aside. That lasts for longer than it takes to ask all.
func (b *bench) watchSlowChains(setAside *bool) generator.Flow {
	every := limits.FirstHold / time.Duration(len(b.operators)+1)
	return generator.Flow{Every: every, Count: len(b.operators) + int(b.Each/every), Send: func(ctx context.Context, i int) error {
		status, err := must.Get(client.Dial(ctx, b.nodes[i%len(b.nodes)].Sequencer)).Status(ctx)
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
