// Package abuse measures what honest senders wait for while strangers send work that costs them nothing.
// It sends each kind alone to a devnet, and then all at once to real processes, whose growth it measures too. The last row
// has no strangers, but too many users (package overload).
package abuse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/netip"
	"runtime"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/relayer"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	benchmarks "github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/bench"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/caller"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/target"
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
	// These are the usual lengths of the rows. Together with the starts, they take eight minutes or more.
	aloneTime, atOnceTime, overloadTime = 8 * time.Second, round, time.Minute
	// baseFee is of a live chain's order. At a new chain's 1 gwei, the honest users alone spend the default subsidy in a minute.
	baseFee = params.GWei / 100

	pause   = 750 * time.Millisecond // with it, a payer sends about one bundle a slot
	agePoll = 137 * time.Millisecond // no multiple of a subblock's length
)

// Config says what is measured.
type Config struct {
	Devnet devnet.Config
	Each   time.Duration // how long each row lasts; 0: its usual time
	Only   []string      // parts of the names of the rows to measure; empty: all
	// Capacity is the transactions a second that one core sustains. 0: the row of honest overload finds it.
	Capacity float64
	// Programs get all abuses at once, and the honest overload. Logs is the directory for their logs and heap profiles.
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
	unfunded                       []devnet.Account // until prepare has ended
	plain, encrypting              []user
	returning, optedOut            []user // wallets that have paid before
	burner, spinner, catcher, sink common.Address
}

// row is the abuses that are sent at the same time.
type row struct {
	name   string
	lasts  time.Duration
	crowds []crowd

	newcomers, newWallets []user
}

// crowd is the strangers of one abuse. Abuses at the same time need their own, or they would replace each other's transactions.
type crowd struct {
	abuse
	accounts []devnet.Account
	number   int // decides its addresses
}

// Run measures the chosen rows. Each network of strangers has a row without abuse first.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	chosen, err := choose(cfg.Only)
	if err != nil {
		return nil, err
	}
	if cfg.Devnet.Operators > 1 {
		cfg.Devnet.Followers = 1
	}
	rep := &Report{
		Operators: max(1, cfg.Devnet.Operators), Followers: cfg.Devnet.Followers, Engines: string(cfg.Programs.Engines), BlockTime: cfg.Devnet.L2BlockTime,
		Strangers: strangers, CPUs: runtime.NumCPU(),
	}
	if len(chosen.alone) > 0 {
		rep.Engines = string(cfg.Devnet.Engines)
		err = (&bench{Config: cfg, report: rep}).onDevnet(ctx, chosen.alone)
	}
	if chosen.atOnce {
		err = errors.Join(err, (&bench{Config: cfg, report: rep}).onProcesses(ctx))
	}
	if chosen.overload {
		err = errors.Join(err, cfg.overload(ctx, rep))
	}
	if err != nil { // the other rows have taken minutes, and still say something
		rep.Broken = err.Error()
	}
	return rep, ctx.Err()
}

func (c Config) overload(ctx context.Context, rep *Report) error {
	fmt.Fprintln(c.Out, "measuring:", honestOverload)
	node := target.Config{Devnet: c.Devnet, Node: c.Programs.Node, Engine: c.Programs.Engine, Engines: c.Programs.Engines, Traders: overload.Traders}
	return benchmarks.OnOneCore(ctx, node, func(n *target.Node) error {
		rep.Overload = overload.Run(ctx, n, overload.Config{Capacity: c.Capacity, Lasts: cmp.Or(c.Each, overloadTime), Out: c.Out})
		return nil
	})
}

// onDevnet measures one abuse after the other.
func (b *bench) onDevnet(ctx context.Context, chosen []abuse) error {
	dc := b.Devnet
	b.chain, b.other = dc.Chains[0], dc.Chains[1]
	dc.Encrypted = true
	dc.BaseFee = baseFee
	dc.Sequencer = func(s *config.SharedSequencer) {
		s.RelayBudget = config.DefaultSharedSequencer().RelayBudget
		s.RPCProxies = []netip.Prefix{caller.Proxy}
		if tuned := b.Devnet.Sequencer; tuned != nil {
			tuned(s)
		}
	}
	// A devnet's directory may have its genesis already, so transactions fund these.
	accounts, lasts := newAccounts(strangers), cmp.Or(b.Each, aloneTime)
	b.unfunded = slices.Clone(accounts)
	rows := []row{{name: quiet, lasts: lasts}}
	for i, a := range chosen {
		rows = append(rows, row{name: a.name, lasts: lasts, crowds: []crowd{{a, accounts, i}}})
	}
	fmt.Fprintln(b.Out, "starting", dc.Operators, "operators")
	return devnet.Run(ctx, dc, func(ctx context.Context, d *devnet.Devnet) error {
		b.nodes = recorder.Nodes(d)
		for _, f := range d.Followers() {
			b.followers = append(b.followers, history.Node{Sequencer: f.SharedSequencerURL()})
		}
		return b.run(ctx, rows, func(context.Context) error { return nil })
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
	if err := devnet.Within(ctx, startTime, func(ctx context.Context) error { return b.prepare(ctx, rows) }); err != nil {
		return err
	}
	began := time.Now()
	had, err := b.relayersEther(ctx)
	if err != nil {
		return err
	}
	var all []history.Request
	for _, r := range rows {
		fmt.Fprintln(b.Out, "measuring:", r.name)
		measured, requests, err := b.measure(ctx, r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		b.report.Rows = append(b.report.Rows, measured)
		all = append(all, requests...)
	}
	if err := b.seen.Judge(ctx, all); err != nil {
		return err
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

func gatewayOf(n history.Node, chain uint64) string {
	return fmt.Sprint(n.Sequencer, gateway.Path, chain)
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

// prepare makes the contracts and the users of all rows.
func (b *bench) prepare(ctx context.Context, rows []row) error {
	most := 0
	for i, r := range rows {
		rows[i].newcomers, rows[i].newWallets = b.newUsers(3*(1+int(r.lasts/(2*time.Second)))), b.newUsers(walletsOfAKind(r.lasts))
		most = max(most, walletsOfAKind(r.lasts))
	}
	b.plain, b.encrypting, b.returning, b.optedOut = b.newUsers(payers), b.newUsers(payers), b.newUsers(most), b.newUsers(most)
	if err := b.transact(ctx, slices.Concat(b.contracts(), b.funding())); err != nil {
		return fmt.Errorf("making contracts and funding accounts: %w", err)
	}
	return b.prepareWallets(ctx)
}

// flow has the strangers of a crowd take turns until the end, each at one operator.
func (b *bench) flow(c crowd, lasts time.Duration) generator.Flow {
	const every = round / strangers
	expiry := uint64(time.Now().Add(lasts).Unix()) + lingers
	return generator.Flow{Open: true, Every: every, Count: max(1, int(lasts/every)), Send: func(ctx context.Context, turn int) error {
		at, from := turn%strangers%len(b.nodes), caller.Caller{Address: caller.Stranger(c.number*strangers + turn%strangers)}
		return c.do(ctx, stranger{
			bench: b, Account: c.accounts[turn%strangers], caller: from, regular: c.accounts[at], turn: uint64(turn), expiry: expiry,
			node: b.nodes[at], operator: rpc.NewClient(from.Dial(b.nodes[at].Sequencer), rpc.DefaultPoll),
		})
	}}
}

// senders are the payers and a row's newcomers. Of each kind, one in two has our SDK or viem, and the other has our Go client.
func (b *bench) senders(r row) (all []workload.User) {
	add := func(i int, by *user, u workload.User) {
		u.Own, u.From = &by.Account, b.chain
		u.Caller = &caller.Caller{Address: caller.User(by.number), Library: []caller.Library{caller.SDK, caller.Go}[i%2]}
		all = append(all, u)
	}
	for i := range payers {
		add(i, &b.plain[i], workload.User{Kind: history.Simulation, Then: []history.Kind{history.Transfers}, Pause: pause / 2})
		add(i, &b.encrypting[i], workload.User{Kind: history.Encrypted, Pause: pause})
	}
	for i := range r.newcomers {
		u := []workload.User{{Kind: history.Transfers}, {Kind: history.Remote, To: b.other}, {Kind: history.Transaction}}[i%3]
		u.Pause, u.Count = r.lasts/2, 1
		add(i, &r.newcomers[i], u)
	}
	return all
}

// measure lets honest senders and strangers work side by side. The payers' first run earns them their credit.
func (b *bench) measure(ctx context.Context, r row) (Row, []history.Request, error) {
	before, err := b.footprints(ctx, "before")
	if err != nil {
		return Row{}, nil, err
	}
	if err := devnet.Within(ctx, startTime, b.awaitOnTime); err != nil {
		return Row{}, nil, err
	}
	end := time.Now().Add(r.lasts)
	var ages []time.Duration
	flows := []generator.Flow{{Every: agePoll, Count: 1 + int(r.lasts/agePoll), Send: func(context.Context, int) error {
		ages = append(ages, time.Since(time.Unix(int64(b.seen.Heads().Latest(0, b.chain).Time), 0)))
		return nil
	}}}
	n := len(r.newWallets)
	fresh, returning, optedOut := b.walletUsers(r.newWallets, false), b.walletUsers(b.returning[:n], false), b.walletUsers(b.optedOut[:n], true)
	var setAside bool
	flows = append(flows, fresh.flow(), returning.flow(), optedOut.flow(), b.watchSlowChains(r.lasts, &setAside))
	for _, c := range r.crowds {
		flows = append(flows, b.flow(c, r.lasts))
	}
	var beside errgroup.Group
	beside.Go(func() error { return generator.Run(ctx, flows...) })
	requests, err := workload.Run(ctx, workload.Config{Nodes: b.nodes, Users: b.senders(r), Steady: true, Log: b.Devnet.Log}, r.lasts)
	if err := errors.Join(err, beside.Wait()); err != nil {
		return Row{}, nil, err
	}
	if len(r.crowds) > 0 {
		generator.Sleep(ctx, time.Until(end.Add((lingers+1)*time.Second)))
	}
	after, err := b.footprints(ctx, "after")
	return Row{
		Abuse: r.name, Seconds: r.lasts.Seconds(), Plain: waits(requests, history.Transfers, b.plain), Encrypted: waits(requests, history.Encrypted, b.encrypting),
		Simulated: waits(requests, history.Simulation, b.plain), Newcomer: waits(requests, history.Transfers, r.newcomers),
		Remote: waits(requests, history.Remote, r.newcomers), Transaction: waits(requests, history.Transaction, r.newcomers),
		HeadAge:   Waits{Spread: report.SpreadOf(ages), Samples: len(ages)},
		NewWallet: fresh.Waits(), Returning: returning.Waits(), OptedOut: optedOut.Waits(), SetAside: setAside,
		Growth: growth(before, after),
	}, requests, err
}

// watchSlowChains notes whether an operator sets a chain aside. That lasts for longer than it takes to ask all.
func (b *bench) watchSlowChains(lasts time.Duration, setAside *bool) generator.Flow {
	every := limits.FirstHold / time.Duration(len(b.operators)+1)
	return generator.Flow{Every: every, Count: len(b.operators) + int(lasts/every), Send: func(ctx context.Context, i int) error {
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

// waits are from sending until the operator's confirmation, for some senders' requests of a kind.
func waits(requests []history.Request, kind history.Kind, senders []user) (w Waits) {
	var took []time.Duration
	for _, r := range requests {
		if r.Kind != kind || !slices.ContainsFunc(senders, func(u user) bool { return u.Address == r.Sender }) {
			continue
		}
		switch told := r.Confirmation(); {
		case told != nil:
			took = append(took, told.At.Sub(r.Sent))
		case mayBeAccepted(r):
			w.Lost++
			w.LastLoss = cmp.Or(lastHeard(r), w.LastLoss)
		default:
			w.Refused++
		}
	}
	w.Spread, w.Samples = report.SpreadOf(took), len(took)
	return w
}

func lastHeard(r history.Request) string {
	if len(r.Answers) == 0 {
		return ""
	}
	last := r.Answers[len(r.Answers)-1]
	return fmt.Sprintf("%s after %.0f s, %q", last.State, last.At.Sub(r.Sent).Seconds(), last.Reason)
}

// mayBeAccepted goes by a bundle's hash. A transaction counts unless its send was refused, or got no answer.
func mayBeAccepted(r history.Request) bool {
	if r.Kind == history.Remote || r.Kind == history.Transaction {
		return !r.Refused
	}
	return r.Bundle != common.Hash{}
}
