package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
)

// The two rollups of the demo.
const (
	chainA = 901
	chainB = 902
)

// defaultLoad is how many transfers a second each rollup gets during the demo.
const defaultLoad = 50

// stepTime bounds each step of the demo: many times what it takes on a machine with nothing else to do.
const stepTime = 3 * time.Minute

func demo(c *cli.Context) error {
	begin := time.Now()
	cfg, logFile, err := baseConfig(c)
	if err != nil {
		return err
	}
	defer logFile.Close()
	cfg.Chains = []uint64{chainA, chainB}
	cfg.Relays, cfg.Encrypted = relay.All, true
	s := &show{out: c.App.Writer, begin: begin, rep: report{Bundles: []bundleReport{}, Timings: map[string]int64{}, Failures: []string{}}}
	s.rate, s.blockTime = defaultLoad, cfg.L2BlockTime
	if c.IsSet(loadFlag.Name) {
		s.rate = c.Int(loadFlag.Name)
	}
	s.say("starting L1, two rollups, op-node with the shared sequencer, batchers and proposer")
	s.say("log of all services: %s", logFile.Name())
	path := c.String(reportFlag.Name)
	if !c.IsSet(reportFlag.Name) && !inRepository() {
		path = ""
	}
	err = devnet.Run(c.Context, cfg, func(ctx context.Context, d *devnet.Devnet) error {
		s.d = d
		s.took("start", begin)
		err := s.all(ctx)
		// Written before the stop: it is true also if the stop fails.
		return errors.Join(err, s.finish(path))
	})
	if s.d == nil && err != nil {
		s.fail("start", err)
		err = errors.Join(err, s.finish(path))
	}
	if err != nil && path != "" {
		// The log of all services is needed to understand it.
		return fmt.Errorf("%w (report: %s)", err, path)
	}
	return err
}

// show runs the demo.
type show struct {
	out   io.Writer
	begin time.Time
	d     *devnet.Devnet
	rep   report
	rate  int
	// blockTime of the rollups, in seconds
	blockTime uint64
	user      devnet.Account // 0: bridges
	shy       devnet.Account // 1: its bundle reverts
	trader    devnet.Account // 2: buys on one rollup and sells on the other
	maker     devnet.Account // 3: gives both rollups something to trade
	market    *devnet.Market
}

func (s *show) say(format string, args ...any) {
	fmt.Fprintf(s.out, "%6.1fs  %s\n", time.Since(s.begin).Seconds(), fmt.Sprintf(format, args...))
}

func (s *show) took(what string, since time.Time) {
	s.rep.Timings[what] = time.Since(since).Milliseconds()
}

func (s *show) fail(what string, err error) {
	s.rep.Failures = append(s.rep.Failures, what+": "+oneLine(err))
}

// all runs every step it can, also after one has failed.
func (s *show) all(ctx context.Context) error {
	var errs []error
	step := func(what string, f func(context.Context) error) bool {
		start := time.Now()
		err := devnet.Within(ctx, stepTime, f)
		s.took(what, start)
		if err != nil {
			s.say("FAILED %s: %s", what, oneLine(err))
			s.fail(what, err)
			errs = append(errs, fmt.Errorf("%s: %w", what, err))
		}
		return err == nil
	}
	if !step("first slots", s.firstSlots) {
		return errors.Join(errs...)
	}
	watch := s.d.Watch()
	defer watch.Stop()
	var load *devnet.Load
	if s.rate > 0 {
		var err error
		if load, err = s.d.StartLoad(s.rate); err != nil {
			return errors.Join(append(errs, err)...)
		}
		defer load.Stop()
		s.say("loading both rollups with %d transfers a second each", s.rate)
	}
	if !step("lagoon", s.lagoon) {
		return errors.Join(errs...)
	}
	bridged := step("eth bundle", s.ethBundle)
	step("token bundle", s.tokenBundle)
	step("reverting bundle", s.revertingBundle)
	if step("arbitrage", s.arbitrage) {
		step("encrypted arbitrage", s.encrypted)
		step("flash loan", s.flashLoan)
	}
	step("gas refund", s.refund)
	step("privacy", s.privacy)
	step("relay", s.relay)
	if bridged {
		step("safe on L1", s.safe)
		step("cross-verified", s.crossVerified)
	}
	if s.rep.FlashLoan != nil {
		step("flash loan cross-verified", s.flashLoanSafe)
	}
	step("load", func(context.Context) error { return s.loaded(load, watch) })
	if bridged {
		step("certificate", s.certificate)
	}
	return errors.Join(errs...)
}

func (s *show) firstSlots(ctx context.Context) error {
	for i, a := range []*devnet.Account{&s.user, &s.shy, &s.trader, &s.maker} {
		*a = devnet.MustUser(uint64(i))
	}
	if err := s.d.AwaitOnTime(ctx); err != nil {
		return err
	}
	s.say("both rollups make blocks, a slot every %d s", s.blockTime)
	return nil
}

// lagoon waits until the rollups have the upgrade, if they began without it. Messages can be executed a block after the
// one that brings its contracts.
func (s *show) lagoon(ctx context.Context) error {
	for _, chain := range []uint64{chainA, chainB} {
		cfg := s.d.Genesis().Rollup[chain]
		if cfg.IsLagoon(cfg.Genesis.L2Time) {
			return nil
		}
		number, err := cfg.TargetBlockNumber(*cfg.LagoonTime)
		if err != nil {
			return err
		}
		if chain == chainA {
			s.say("waiting for Lagoon, %v after the genesis", time.Duration(*cfg.LagoonTime-cfg.Genesis.L2Time)*time.Second)
		}
		txs, err := s.d.AwaitUpgrade(ctx, chain, number)
		if err != nil {
			return err
		}
		s.say("%d has Lagoon from block %d on, which has the upgrade's %d transactions", chain, number, len(txs)-1)
	}
	return nil
}
