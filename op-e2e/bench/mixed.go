package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

const (
	// traders send a ramp's load. They are the first of the wallets, which all use the gateway.
	traders, wallets = 500, 2000
	// mixedGasLimit is five times a devnet's, so that the machine ends the ramp, and not the size of a block.
	mixedGasLimit = 300_000_000
	// batchesPerSecond is in how many requests a chain gets its load.
	batchesPerSecond = 20
)

// RampName begins the keys of a system's ramps in Report.Failed.
func RampName(system string) string { return system + ", real workload" }

// largeState is chains that issue has made.
type largeState struct {
	dir     string
	holders int // on each chain
	market  *devnet.Market
}

// onLargeState makes one measurement on a copy of a client's large state, which is made at the first.
func (c *Config) onLargeState(ctx context.Context, r *Report, what string, engines devnet.EngineMode, f func(context.Context, largeState) error) {
	c.attempt(ctx, r, what, 4*roundTime, func(ctx context.Context) error {
		state, made := c.large.of[engines]
		if !made {
			state.holders = c.pick(50_000, 5_000_000) / Chains
			var err error
			dc := c.on(engines, c.deployedChains())
			if dc.Dir, err = os.MkdirTemp(c.large.root, ""); err != nil {
				return err
			}
			if state.market, err = issue(ctx, dc, state.holders, newSenders(wallets)); err != nil {
				return fmt.Errorf("a large state: %w", err)
			}
			state.dir = dc.Dir
			c.large.of[engines] = state
		}
		dir := filepath.Join(c.large.root, "copy")
		defer os.RemoveAll(dir)
		// The original too, or the kernel would write it during the measurement.
		if err := errors.Join(copyDir(ctx, state.dir, dir), uncache(c.large.root)); err != nil {
			return err
		}
		state.dir = dir
		return f(ctx, state)
	})
}

// mixed finds the highest rate of the real workload. The systems take turns.
func (c *Config) mixed(ctx context.Context, r *Report) {
	systems := slices.Concat(c.sharedOn(devnet.Process), c.sharedOn(c.unpatched()), []programs{c.stockOn(c.unpatched())})
	for round := range cmp.Or(c.Rounds, c.pick(1, headlineRounds)) {
		for _, p := range systems {
			c.onLargeState(ctx, r, fmt.Sprintf("%s, round %d", RampName(p.name()), round+1), p.engines, func(ctx context.Context, state largeState) error {
				return c.deploy(ctx, p, state.dir, func(s *system) error { return c.climb(ctx, r, s, state) })
			})
		}
	}
}

func (c *Config) climb(ctx context.Context, r *Report, s *system, state largeState) error {
	senders := newSenders(traders)
	if err := errors.Join(s.checkHolders(ctx, state.holders), s.renumber(ctx, senders)); err != nil {
		return err
	}
	plan := ramp{first: 2000, rise: firstRise, finest: 1.05, steps: 20}
	if earlier := r.Figures[s.name][MixedRate]; len(earlier) > 0 {
		plan.rise = math.Pow(firstRise, 0.25)
		plan.first = earlier.Median() / plan.rise
	}
	if c.Quick {
		plan.finest = firstRise
	}
	fullest := 0.0
	best, err := plan.climb(func(rate float64) (Step, error) {
		step, err := s.step(ctx, senders, realWorkload(state.market, state.holders, uint64(len(r.Ramps[s.name]))), rate, c.windowSeconds())
		if err == nil {
			r.Ramps[s.name] = append(r.Ramps[s.name], step)
			fullest = max(fullest, step.Full)
			fmt.Fprintf(c.Out, "  %+v sustained: %v\n", step, step.Sustained())
		}
		return step, err
	})
	if err == nil {
		r.add(s.name, figures{MixedRate: best.rate(), MixedGas: best.Gas * best.rate() / best.Included, MixedGasPerCPU: best.GasPerCPU, MixedFull: fullest})
	}
	return err
}

// step sends a workload at a rate, whatever becomes of it, and then waits until all of it is in blocks.
func (s *system) step(ctx context.Context, senders []*sender, work workload, rate float64, seconds int) (Step, error) {
	lasts := warmUp + seconds + 1 // a late block moves the window
	n, batches := int(rate/Chains*float64(lasts)), batchesPerSecond*lasts
	txs, err := signLoad(senders, s.chains, n, work)
	if err := errors.Join(err, s.awaitOnTime(ctx)); err != nil {
		return Step{}, err
	}
	var flows []generator.Flow
	for chain, list := range txs {
		flows = append(flows, generator.Flow{Open: true, Count: batches, Every: time.Second / batchesPerSecond, Send: func(ctx context.Context, i int) error {
			return send(ctx, s.clients[chain], list[i*n/batches:(i+1)*n/batches])
		}})
	}
	w, err := s.underAll(ctx, fmt.Sprintf("mixed %.0f", rate), seconds, func() error { return generator.Run(ctx, flows...) })
	if err != nil {
		return Step{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	if err := s.flush(ctx, senders, txs); err != nil {
		return Step{}, err
	}
	for chain, list := range txs {
		for _, tx := range list {
			if _, err := s.heads.await(ctx, tx.Hash()); err != nil {
				return Step{}, err
			}
		}
		if err := s.checkReceipts(ctx, w.last[chain]); err != nil {
			return Step{}, err
		}
	}
	return Step{
		Offered: sig(rate), Included: sig(w.rate), Missed: w.missed, Full: sig(w.full), Gas: sig(w.rate * w.mgas / max(1, w.txs)), GasPerCPU: sig(w.mgasPerCPU()),
	}, nil
}

// checkReceipts fails if a transaction of a block has reverted: that is less work than the workload's.
func (s *system) checkReceipts(ctx context.Context, b history.Head) error {
	var receipts []struct{ Status hexutil.Uint64 }
	if err := s.clients[b.Chain].CallContext(ctx, &receipts, "eth_getBlockReceipts", b.Hash); err != nil {
		return fmt.Errorf("receipts of block %d of chain %d: %w", b.Number, b.Chain, err)
	}
	for i, r := range receipts {
		if r.Status == 0 {
			return fmt.Errorf("transaction %d of block %d of chain %d has reverted", i, b.Number, b.Chain)
		}
	}
	return nil
}
