package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
)

// The scenario set keeps one chain's mempools full. Each operator has one core for its op-node and its client, whether it is
// stock's sequencer, ours alone, or one of a set. So two cores hold a set of two, in which both must vote.
const (
	setSize     = 2
	setDistance = 25 * time.Millisecond // one way
	// mostPerCore is more transactions than one core includes in a second.
	mostPerCore = 5000
	// backlogSlots is for how many blocks of that size a mempool has transactions, if no block takes any.
	backlogSlots = 3
	// feeders send to each mempool at once. A single one gets too little of a busy core, and blocks would empty the mempool.
	feeders = 4
	// fullShare of the median block's gas makes a block count as full.
	fullShare = 0.8
)

// BacklogName is the key in Report.Figures of a system under a backlog.
func BacklogName(system string, operators int, blockTime uint64) string {
	if operators == 1 {
		return fmt.Sprintf("%s, alone, %d s", system, blockTime)
	}
	return fmt.Sprintf("%s, a set of two, %d s", system, blockTime)
}

// backlogRow is a system under a backlog.
type backlogRow struct {
	programs
	operators int
}

func (b backlogRow) nameAt(blockTime uint64) string {
	return BacklogName(b.name(), b.operators, blockTime)
}

// isInHeadline says that the README compares it: our set with stock, at blocks of one second.
func (b backlogRow) isInHeadline(blockTime uint64) bool {
	ourSet := b.sequencer == Ours && b.operators == setSize && b.partner == nil
	return blockTime == 1 && (ourSet || b.sequencer == Stock)
}

// backlogRows are those of one block time that Config.Rows selects.
func (c *Config) backlogRows(blockTime uint64) (rows []backlogRow) {
	for _, engines := range []devnet.EngineMode{devnet.Process, c.unpatched()} {
		shared := c.sharedOn(engines)
		for _, p := range shared {
			rows = append(rows, backlogRow{p, setSize}, backlogRow{p, 1})
		}
		if c.Previous != "" {
			mixed := shared[0]
			mixed.partner = &shared[1]
			rows = append(rows, backlogRow{mixed, setSize})
		}
	}
	rows = append(rows, backlogRow{c.stockOn(c.unpatched()), 1})
	return slices.DeleteFunc(rows, func(b backlogRow) bool { return c.Rows != nil && !c.Rows.MatchString(b.nameAt(blockTime)) })
}

// set reverses the order of the rows after each round, so that a machine that slows down favours none.
func (c *Config) set(ctx context.Context, r *Report) {
	selected := 0
	for _, seconds := range []uint64{1, 2} {
		own, rows := *c, c.backlogRows(seconds)
		own.oneChain = true
		own.Devnet.L2BlockTime = seconds
		own.large.of = map[devnet.EngineMode]largeState{}
		for round := range cmp.Or(c.Rounds, c.pick(1, headlineRounds)) {
			for _, row := range rows {
				if round > 0 && c.Rounds == 0 && !row.isInHeadline(seconds) {
					continue
				}
				own.onOwnCores(ctx, r, row, seconds, func(ctx context.Context, d *deployment, state largeState) error { return own.burst(ctx, r, d, state) })
			}
			slices.Reverse(rows)
		}
		selected += len(rows)
	}
	if selected == 0 {
		r.Failed["set"] = fmt.Sprintf("no row matches %q", c.Rows)
	}
}

// onOwnCores runs f on a system whose operators have a core each.
func (c *Config) onOwnCores(ctx context.Context, r *Report, row backlogRow, blockTime uint64, f func(context.Context, *deployment, largeState) error) {
	name := row.nameAt(blockTime)
	c.onLargeState(ctx, r, name, row.engines, func(ctx context.Context, state largeState) error {
		return c.onL1(ctx, row.programs, state.dir, func(d *deployment) (err error) {
			d.system.name = name
			if d.cores, err = ownCores(row.operators); err != nil {
				return err
			}
			if row.operators == setSize {
				d.links = faultnet.New()
				defer d.links.Close()
				if err := d.copyState(ctx); err != nil {
					return err
				}
			}
			return d.run(ctx, func(*system) error { return f(ctx, d, state) })
		})
	})
}

// copyState gives the second operator the first one's chains.
func (d *deployment) copyState(ctx context.Context) error {
	for _, chain := range d.system.chains {
		from, to := d.EngineDir(0, chain), d.EngineDir(1, chain)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		if err := copyDir(ctx, from, to); err != nil {
			return err
		}
	}
	return uncache(d.Dir())
}

// moveApart delays a set's messages. It is not part of the start, so that the set catches up quickly.
func (d *deployment) moveApart() {
	if d.links == nil {
		return
	}
	for i := range d.homes {
		d.links.Delay(i, setDistance)
	}
}

// route is network.Manifest.Route. The mempools do not reach each other: each gets the whole load, as a lone operator's does.
func (d *deployment) route(from int, to network.Listener, addr string) string {
	const unreachable = setSize
	switch to.Port {
	case network.Consensus:
		return d.links.Link(from, to.Node, addr)
	case network.Pool:
		d.links.Set(unreachable, true)
		return d.links.Link(from, unreachable, addr)
	}
	return addr
}

// burst fills the mempools of an idle system, and keeps them full.
func (c *Config) burst(ctx context.Context, r *Report, d *deployment, state largeState) error {
	s, senders, slot := d.system, newSenders(traders), int(c.Devnet.L2BlockTime)
	chain, rise, seconds := s.chains[0], 6*slot, c.pick(2, 6)*reth.WritesEvery
	if err := s.renumber(ctx, senders); err != nil {
		return err
	}
	txs, err := sign(senders, realWorkload(state.market, state.holders, 0), chain, mostPerCore*(backlogSlots*slot+rise+seconds))
	if err := errors.Join(err, s.awaitOnTime(ctx)); err != nil {
		return err
	}
	var dealt [feeders][]*types.Transaction
	for i, tx := range txs {
		feeder := i % traders % feeders // a sender's transactions stay in order
		dealt[feeder] = append(dealt[feeder], tx)
	}
	var feeds []func(context.Context) error
	d.moveApart()
	for _, home := range d.homes {
		client := must.Get(ethrpc.Dial(home.URL(network.Public, chain)))
		for _, own := range dealt {
			feeds = append(feeds, func(ctx context.Context) error { return feedSteadily(ctx, client, own, slot) })
		}
	}
	idle, err := stages(ctx, s.metrics)
	if err != nil {
		return err
	}
	w, err := s.underAfter(ctx, time.Duration(rise)*time.Second, "backlog", seconds, feeds)
	if err != nil {
		return err
	}
	if err := s.checkReceipts(ctx, w.last[chain]); err != nil {
		return err
	}
	all, err := s.heads.after(ctx, time.Time{})
	if err != nil {
		return err
	}
	sizes := sizesOfBurst(all)
	got := backlogFigures(w, sizes)
	if d.links != nil {
		got[BacklogLost] = w.lostSoFar - idle.lostRounds
	}
	fmt.Fprintf(c.Out, "  %.1f Mgas/s, %.0f lost rounds; the blocks' Mgas: %.0f\n", got[BacklogGas], got[BacklogLost], sizes)
	r.add(s.name, got)
	return nil
}

// feedSteadily is one of the feeders. They replace a block's transactions over the next two block times, as users would:
// all at once, they would take the core from the next block. A client that answers late gets more in the next request.
func feedSteadily(ctx context.Context, client *rpc.Client, txs []*types.Transaction, slotSeconds int) error {
	const tick, refillSlots = 100 * time.Millisecond, 2
	included := func(err error) bool { return strings.Contains(err.Error(), "nonce too low") } // by the other operator
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for last := time.Now().Add(-tick); len(txs) > 0; <-ticker.C {
		pool, err := readPool(ctx, client)
		if err != nil {
			return err
		}
		lack := max(0, backlogSlots*mostPerCore*slotSeconds-int(pool.Pending))
		part := min(1, time.Since(last).Seconds()/float64(refillSlots*slotSeconds))
		n := min(int(part*float64(lack)/feeders), len(txs))
		last = time.Now()
		if err := sendUnless(ctx, client, txs[:n], included); err != nil {
			return err
		}
		txs = txs[n:]
	}
	return errors.New("the signed transactions ran out: this machine needs a higher mostPerCore")
}

// sizesOfBurst returns the Mgas of each block from the first one on that has some of the load.
func sizesOfBurst(all history.Heads) (sizes []float64) {
	const idle = 0.2 // more than the L1 attributes use
	for _, b := range all {
		if mgas := float64(b.Header.GasUsed) / 1e6; mgas > idle || len(sizes) > 0 {
			sizes = append(sizes, mgas)
		}
	}
	return sizes
}

func backlogFigures(w *window, sinceBurst []float64) figures {
	sorted := slices.Sorted(slices.Values(w.sizes))
	tenth := len(sorted) / 10
	full := fullShare * Values(w.sizes).Median()
	return figures{
		BacklogGas:    w.rate * w.mgas / max(1, w.txs),
		BacklogRate:   w.rate,
		BacklogSpread: sorted[len(sorted)-1-tenth] / sorted[tenth],
		BacklogRamp:   float64(slices.IndexFunc(sinceBurst, func(mgas float64) bool { return mgas >= full })),
		BacklogFull:   w.full,
	}
}
