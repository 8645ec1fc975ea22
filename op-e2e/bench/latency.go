package bench

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/latency"
)

// latency measures what users of four operators wait for, on both kinds of engine.
func (c *Config) latency(ctx context.Context, r *Report) error {
	for _, engines := range []devnet.EngineMode{devnet.Process, c.unpatched()} {
		cfg := latency.DefaultConfig(io.Discard, c.Log)
		dc := c.on(engines, cfg.Devnet.Chains)
		dc.Operators, dc.Subblocks = cfg.Devnet.Operators, cfg.Devnet.Subblocks
		cfg.Devnet, cfg.Duration = dc, time.Duration(c.pick(10, 60))*time.Second
		cfg.Senders *= 2 // a p99 takes hundreds of bundles
		got, err := latency.Run(ctx, cfg)
		if err == nil && got.Failed+got.FailedIntents > 0 {
			err = fmt.Errorf("%d bundles and %d intents were not executed", got.Failed, got.FailedIntents)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", engineNames[engines], err)
		}
		r.Latency = append(r.Latency, Latency{
			Engines: engineNames[engines], Bundles: got.Bundles.Samples, BundleP50: got.Bundles.P50, BundleP99: got.Bundles.P99,
			CallP50: got.Intents.P50, TransactionP50: got.Transactions.P50, TransactionP99: got.Transactions.P99,
		})
		fmt.Fprintf(c.Out, "  %s: %d bundles  p50 %.0f ms  p99 %.0f ms\n", engineNames[engines], got.Bundles.Samples, got.Bundles.P50, got.Bundles.P99)
	}
	return nil
}
