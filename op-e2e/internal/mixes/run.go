package mixes

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/bench"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/target"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/wallet"
)

const (
	// mostGrowth is in MB, for each process.
	mostGrowth = 500
	// honestWallets take turns, one every walletEvery.
	honestWallets, walletEvery = 200, 730 * time.Millisecond
	// lastWrites is for how long the wallets may still wait once the load has ended.
	lastWrites = 30 * time.Second
	// baseFee is of a live chain's order.
	baseFee   = params.GWei / 100
	startTime = 3 * time.Minute
	// progressEvery is the time between two lines of Config.Details.
	progressEvery = 5 * time.Second
)

// Config says where and for how long a mix runs.
type Config struct {
	Target target.Config
	Lasts  time.Duration
	// Details gets the node's health every few seconds, and each flow's tally.
	Details io.Writer
}

// Result is that of one seed.
type Result struct {
	Mix
	Seconds float64       `json:"seconds"`
	Tallies []Tally       `json:"tallies"` // of the flows, in their order
	Health  target.Health `json:"health"`
	// Transfers and Remote are the honest wallets' writes, on both chains.
	Transfers wallet.Waits `json:"transfers"`
	Remote    wallet.Waits `json:"remote"`
	BlockTime uint64       `json:"blockTime"` // in seconds
	// Broken is why the run has not begun, or has ended early.
	Broken string `json:"broken,omitempty"`
}

// Run sends a mix to a new network, so that no earlier one has left anything in its processes or its pools.
func Run(ctx context.Context, cfg Config, m Mix) *Result {
	all, dc := newAccounts(), &cfg.Target.Devnet
	dc.BaseFee, dc.State = baseFee, map[uint64]types.GenesisAlloc{}
	for _, chain := range dc.Chains {
		dc.State[chain] = all.genesis()
	}
	r := &Result{Mix: m, Seconds: cfg.Lasts.Seconds(), Tallies: make([]Tally, len(m.Flows)), BlockTime: dc.L2BlockTime}
	err := bench.OnOneCore(ctx, cfg.Target, func(n *target.Node) error {
		starting, cancel := context.WithTimeout(ctx, startTime)
		defer cancel()
		w, err := newWorld(starting, n, all)
		if err != nil {
			return err
		}
		r.measure(ctx, cfg, n, w)
		return ctx.Err()
	})
	if err != nil {
		r.Broken = err.Error()
	}
	for i, f := range m.Flows {
		fmt.Fprintf(cfg.Details, "  %s: %s\n", f, r.Tallies[i])
	}
	return r
}

func (r *Result) measure(ctx context.Context, cfg Config, n *target.Node, w *world) {
	watch, began := n.Watch(ctx), time.Now()
	defer watch.Stop()
	w.included = func(tx common.Hash) bool {
		_, ok := watch.Included(tx)
		return ok
	}
	part := func(share float64) time.Duration { return time.Duration(share * float64(cfg.Lasts)) }
	var all sync.WaitGroup
	for i, f := range r.Flows {
		s := newSender(f, w, n.Public, rand.New(rand.NewPCG(r.Seed, uint64(1+i))))
		all.Go(func() {
			generator.Sleep(ctx, part(f.From))
			r.Tallies[i] = s.run(ctx, part(f.To-f.From))
		})
	}
	all.Go(func() {
		for from := began; time.Since(began) < cfg.Lasts && generator.Sleep(ctx, min(progressEvery, cfg.Lasts-time.Since(began))); from = time.Now() {
			fmt.Fprintf(cfg.Details, "%4.0f s  %s\n", time.Since(began).Seconds(), watch.Since(from))
		}
	})
	r.Transfers, r.Remote = useWallets(ctx, cfg, n, w.wallets)
	all.Wait()
	r.Health = watch.Since(began)
}

// useWallets has transfers and remote writes take turns, on both chains.
func useWallets(ctx context.Context, cfg Config, n *target.Node, accounts []devnet.Account) (transfers, remote wallet.Waits) {
	ctx, cancel := context.WithTimeout(ctx, cfg.Lasts+lastWrites)
	defer cancel()
	users := [2]wallet.Users{{Log: cfg.Target.Devnet.Log}, {Log: cfg.Target.Devnet.Log}}
	_ = generator.Run(ctx, generator.Flow{Open: true, Every: walletEvery, Count: 1 + int(cfg.Lasts/walletEvery), Send: func(ctx context.Context, i int) error {
		// The user's library goes by its number modulo four, so these periods are others.
		number, kind, side := i%len(accounts), i/5%2, i/3%2
		from, home, other := accounts[number], n.Chains[side], n.Chains[1-side]
		tx := devnet.Transfer(home, 0, from.Address, common.Big1)
		if kind == 1 {
			tx = devnet.There(home, devnet.Transfer(other, 0, from.Address, common.Big1))
		}
		users[kind].Write(ctx, n.Gateway(home), number, from, tx)
		return nil
	}})
	return users[0].Waits(), users[1].Waits()
}

// Failures leave out refusals and times, which depend on the machine.
func (r *Result) Failures() []string {
	why := r.Health.Failures()
	if r.Broken != "" {
		why = append(why, r.Broken)
	}
	for _, g := range r.Health.Growth {
		if g.MB > mostGrowth {
			why = append(why, fmt.Sprintf("%s has grown by %.0f MB: expected at most %d", g.Process, g.MB, mostGrowth))
		}
	}
	return why
}

// String is one line.
func (r *Result) String() string {
	verdict := "ok"
	if why := r.Failures(); len(why) > 0 {
		verdict = "FAILS (" + strings.Join(why, "; ") + ")"
	}
	var sent, refused, mb float64
	for _, t := range r.Tallies {
		sent += float64(t.Sent)
		refused += float64(t.Refused)
		mb += t.MB
	}
	return fmt.Sprintf("seed %d: %s | %s | wallets' median / p99 in blocks: transfers %s; remote %s | %.0f requests/s, %.0f MB/s, %.0f %% refused | %s",
		r.Seed, verdict, r.Health, r.Transfers.InBlocks(r.BlockTime), r.Remote.InBlocks(r.BlockTime),
		sent/r.Seconds, mb/r.Seconds, 100*refused/max(1, sent), r.Brief())
}

// Report has the results of some seeds.
type Report []*Result

// Failed names the seeds that have failed, and why.
func (rep Report) Failed() string {
	var why []string
	for _, r := range rep {
		for _, failure := range r.Failures() {
			why = append(why, fmt.Sprintf("seed %d: %s", r.Seed, failure))
		}
	}
	return strings.Join(why, "; ")
}

// Print sums up. Each seed has had its line when it ended.
func (rep Report) Print(out io.Writer) error {
	var failed int
	var latest, grown float64
	var wallets wallet.Waits
	for _, r := range rep {
		if len(r.Failures()) > 0 {
			failed++
		}
		latest = max(latest, r.Health.Latest)
		for _, g := range r.Health.Growth {
			grown = max(grown, g.MB)
		}
		wallets.Samples += r.Transfers.Samples + r.Remote.Samples
		wallets.Refused += r.Transfers.Refused + r.Remote.Refused
		wallets.Lost += r.Transfers.Lost + r.Remote.Lost
	}
	_, err := fmt.Fprintf(out, "%d of %d seeds have failed. The latest block: %.1f s. The most growth: %.0f MB. Wallets' writes: %d done%s.\n",
		failed, len(rep), latest, grown, wallets.Samples, wallets.Mishaps())
	return err
}
