package bench

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

const (
	mixedOperators = 4
	// tenfold is by how much the state, or what waits, is multiplied.
	tenfold = 10
	// At first there are so many of each.
	baseWaiting = 1000
	baseUnsafe  = 300
)

// mixed measures four operators under the workload of a real chain, on both kinds of engine: as it is, with ten times
// the waiting transactions and unsafe bundles, and with ten times the state. A quick run of everything has no time for it.
func (c *Config) mixed(ctx context.Context, r *Report) error {
	if c.Quick && len(c.Only) == 0 {
		return nil
	}
	state := c.pick(50_000, 500_000)
	for _, engines := range []devnet.EngineMode{devnet.Process, c.unpatched()} {
		err := c.mixedOn(ctx, r, engines, state, 1, tenfold)
		if err == nil {
			err = c.mixedOn(ctx, r, engines, tenfold*state, 1)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", engineNames[engines], err)
		}
	}
	return nil
}

// mixedOn makes a state, and measures on it with each multiple of what waits.
func (c *Config) mixedOn(ctx context.Context, r *Report, engines devnet.EngineMode, state int, multiples ...int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*roundTime)
	defer cancel()
	dc := c.on(engines, chainIDs(stockChains))
	dc.Operators, dc.Separate, dc.LogLevel = mixedOperators, true, "warn"
	if dc.Dir, err = os.MkdirTemp("", "devnet-"); err != nil {
		return err
	}
	defer os.RemoveAll(dc.Dir)
	senders, err := newSenders(trafficSenders)
	if err != nil {
		return err
	}
	began, holders := time.Now(), state/len(dc.Chains)
	if err := issue(ctx, dc, holders, senders); err != nil {
		return err
	}
	fmt.Fprintf(c.Out, "  %s: %d slots made in %.0f s\n", engineNames[engines], state, time.Since(began).Seconds())
	s, err := startDevnet(ctx, dc)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close(context.WithoutCancel(ctx))) }()
	t, err := newTraffic(ctx, s, senders, holders, rand.NewChaCha8([32]byte{}))
	if err != nil {
		return err
	}
	defer t.heads.stop()
	if engines != devnet.Process {
		t.rate = clientRate
	}
	for _, m := range multiples {
		out := Mixed{Engines: engineNames[engines], State: state, Waiting: m * baseWaiting, Unsafe: m * baseUnsafe, Seconds: c.pick(8, 30)}
		if err := t.pileUp(ctx, engines, out.Waiting, out.Unsafe); err != nil {
			return err
		}
		if err := t.measure(ctx, &out); err != nil {
			return err
		}
		r.Mixed = append(r.Mixed, out)
		fmt.Fprintf(c.Out, "  %+v\n", out)
	}
	return nil
}

// measure sends the workload for out.Seconds.
func (t *traffic) measure(ctx context.Context, out *Mixed) error {
	txs, err := t.sign(out.Seconds)
	if err != nil {
		return err
	}
	if err := t.awaitOnTime(ctx); err != nil {
		return err
	}
	before, err := stages(ctx, t.metrics)
	if err != nil {
		return err
	}
	var sent *offered
	w, err := t.during(ctx, "mixed", out.Seconds, func(ctx context.Context) (err error) {
		sent, err = t.offer(ctx, txs, out.Seconds)
		return err
	})
	if err != nil {
		return err
	}
	after, err := stages(ctx, t.metrics)
	if err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, bundleTime)
	defer cancel()
	if err := t.heads.wait(waiting, slices.Collect(maps.Keys(sent.at))); err != nil {
		return err
	}
	var latency []time.Duration
	for tx, at := range sent.at {
		in, _, _ := t.heads.seen(tx)
		latency = append(latency, in.Sub(at))
	}
	reverted, err := t.reverted(ctx, w)
	if err != nil {
		return err
	}
	work := 0.0
	for stage, sum := range after.seconds {
		if stage != string(slots.StageAgree) {
			work += sum - before.seconds[stage]
		}
	}
	perSlot := func(cpu time.Duration) float64 {
		return sig(float64(cpu.Milliseconds()) / float64(max(1, len(w.blocks[t.chains[0]]))) / mixedOperators)
	}
	out.Transactions, out.Gas, out.Missed = sig(w.txs/w.took.Seconds()), sig(w.gas/w.took.Seconds()), w.missed
	out.Bundles, out.Calls, out.Failed = sent.bundles, sent.calls, sent.failed+reverted
	out.Slot = sig(1000 * work / max(1, after.slots-before.slots))
	out.NodeCPU, out.EngineCPU = perSlot(w.used.OwnCPU), perSlot(w.used.CPU-w.used.OwnCPU)
	out.NodeMemory = sig(w.used.OwnMemory / mixedOperators)
	out.LatencyP50, out.LatencyP99 = percentile(latency, 50), percentile(latency, 99)
	return nil
}
