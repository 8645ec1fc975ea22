package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

const (
	traders = 500
	// mixedGasLimit is five times a devnet's, so that the machine ends the ramp, and not the size of a block.
	mixedGasLimit = 300_000_000
	// batchesPerSecond is in how many requests a chain gets its load.
	batchesPerSecond = 20
)

// RampName is the key of a system's ramp in Report.Failed.
func RampName(system string) string { return system + ", real workload" }

// largeState is chains that issue has made.
type largeState struct {
	dir     string
	holders int // on each chain
	market  *devnet.Market
}

// mixed finds the highest rate of the real workload for three systems. Those on one client get copies of one state.
func (c *Config) mixed(ctx context.Context, r *Report) {
	client := c.unpatched()
	c.mixedOn(ctx, r, c.sharedOn(client)[0], c.stockOn(client))
	c.mixedOn(ctx, r, c.sharedOn(devnet.Process)[0])
}

func (c *Config) mixedOn(ctx context.Context, r *Report, systems ...programs) {
	state := largeState{holders: c.pick(50_000, 5_000_000) / Chains}
	var root string
	defer func() { _ = os.RemoveAll(root) }()
	dc := c.on(systems[0].engines, chainIDs(Chains))
	if !c.attempt(ctx, r, "a large state on "+engineNames[dc.Engines], 4*roundTime, func(ctx context.Context) error {
		senders, err := newSenders(traders)
		if err != nil {
			return err
		}
		if root, err = os.MkdirTemp("", "devnet-"); err != nil {
			return err
		}
		state.dir = filepath.Join(root, "state")
		dc.Dir = state.dir
		state.market, err = issue(ctx, dc, state.holders, senders)
		return err
	}) {
		return
	}
	for _, p := range systems {
		c.attempt(ctx, r, RampName(p.name()), 2*roundTime, func(ctx context.Context) error {
			dir := filepath.Join(root, "copy")
			defer os.RemoveAll(dir)
			// The original too, or the kernel would write it during the measurement.
			if err := errors.Join(copyDir(ctx, state.dir, dir), uncache(root)); err != nil {
				return err
			}
			return c.deploy(ctx, p, dir, func(s *system) error { return c.climb(ctx, r, s, state) })
		})
	}
}

func (c *Config) climb(ctx context.Context, r *Report, s *system, state largeState) error {
	senders, err := newSenders(traders)
	if err != nil {
		return err
	}
	if err := errors.Join(s.checkHolders(ctx, state.holders), s.renumber(ctx, senders)); err != nil {
		return err
	}
	plan := ramp{first: 1000, finest: 1.05, steps: 20}
	if c.Quick {
		plan.first = 200
		plan.finest = firstRise
	}
	delete(r.Ramps, s.name)
	fullest := 0.0
	best, err := plan.climb(func(rate float64) (Step, error) {
		step, err := s.step(ctx, senders, realWorkload(state.market, state.holders, uint64(len(r.Ramps[s.name]))), rate, c.pick(4, 8))
		if err == nil {
			r.Ramps[s.name] = append(r.Ramps[s.name], step)
			fullest = max(fullest, step.Full)
			fmt.Fprintf(c.Out, "  %+v sustained: %v\n", step, step.Sustained())
		}
		return step, err
	})
	if best.Included > 0 { // after an error it is a lower bound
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
