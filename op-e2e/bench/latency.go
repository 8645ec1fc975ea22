package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/latency"
)

// distance is the one-way delays within a set.
type distance struct {
	name               string
	operators, clients time.Duration
}

// latency measures what users of four operators wait for, on both kinds of client and at several distances.
func (c *Config) latency(ctx context.Context, r *Report) {
	for _, engines := range []devnet.EngineMode{c.unpatched(), devnet.Process} {
		for i, d := range []distance{
			{name: "none"},
			{name: "25 ms between operators", operators: 25 * time.Millisecond},
			{name: "1 ms to the clients", clients: time.Millisecond},
		} {
			seconds := c.pick(5, 20)
			if i == 0 && engines != devnet.Process {
				seconds *= 3 // for the tail on the client that chains run
			}
			what := fmt.Sprintf("latency on %s, delay %s", engineNames[engines], d.name)
			c.attempt(ctx, r, what, roundTime, func(ctx context.Context) error {
				return c.profileSelf(what, func() error { return c.latencyAt(ctx, r, engines, d, seconds) })
			})
		}
	}
}

func (c *Config) latencyAt(ctx context.Context, r *Report, engines devnet.EngineMode, d distance, seconds int) error {
	cfg := latency.DefaultConfig(io.Discard, c.Log)
	dc := c.on(engines, cfg.Devnet.Chains)
	dc.Operators, dc.Subblocks = cfg.Devnet.Operators, cfg.Devnet.Subblocks
	dc.LeanGenesis = true // eight clients start sooner
	network := faultnet.New()
	defer network.Close()
	d.apply(&dc, network)
	cfg.Devnet, cfg.Duration = dc, time.Duration(seconds)*time.Second
	cfg.WarmUp = warmUp * time.Second
	cfg.Senders *= 2 // a p99 takes many bundles
	got, err := latency.Run(ctx, cfg)
	if err := errors.Join(err, network.Err()); err != nil {
		return err
	}
	if got.Failed+got.FailedIntents > 0 {
		return fmt.Errorf("%d bundles and %d intents were not executed", got.Failed, got.FailedIntents)
	}
	out := Latency{
		Engines: engineNames[engines], Distance: d.name, Bundles: got.Bundles.Samples, BundleP50: got.Bundles.P50, BundleP99: got.Bundles.P99,
		CallP50: got.Intents.P50, CallP99: got.Intents.P99, RemoteP50: got.Calls.P50, RemoteP99: got.Calls.P99,
		TransactionP50: got.Transactions.P50, TransactionP99: got.Transactions.P99,
	}
	r.Latency = append(r.Latency, out)
	fmt.Fprintf(c.Out, "  %+v\n", out)
	return nil
}

// apply routes the connections that have a delay through a network.
func (d distance) apply(dc *devnet.Config, network *faultnet.Network) {
	if d.operators > 0 {
		for i := range dc.Operators {
			network.Delay(i, d.operators)
		}
		dc.ConsensusDial = network.Link
		dc.MempoolDial = network.Link
	}
	if d.clients > 0 {
		const end = -1 // both ends of such a link: no operator has that index
		network.Delay(end, d.clients)
		dc.ClientDial = func(addr string) string { return network.Link(end, end, addr) }
	}
}
