package service

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const (
	upgradesEvery   = time.Minute
	returnEvery     = time.Second / 2 // while a client is away, so that its answers come before its next blocks
	unfitEvery      = 5 * time.Second // while a chain is stopped. The client logs each question about conditions
	upgradesTimeout = 10 * time.Second
)

// upgradeWatch finds the risks that follow from answers, announces them, and has them stop their chains. L1 and the execution
// clients learn of upgrades through their own releases. While one does not answer, its last answer counts.
type upgradeWatch struct {
	cfg       *config.Config
	l1        func(context.Context) string // its URL
	stops     *stops
	troubles  *trouble.Book
	log       log.Logger
	unread    atomic.Pointer[[]string] // what the last comparison has left out
	gasTokens sync.Map                 // *bool by chain: whether it is a custom one
	unpatched sync.Map                 // its keys are the chains whose blocks op-node builds
}

func newUpgradeWatch(cfg *config.Config, l1 func(context.Context) string, s *stops, troubles *trouble.Book, l log.Logger) *upgradeWatch {
	w := &upgradeWatch{cfg: cfg, l1: l1, stops: s, troubles: troubles, log: l}
	w.troubles.Foresaw("settings", grave(cfg.Risks)) // New has logged them
	return w
}

// askFirst has each chain's node wait for the answers about its chain, until ctx ends. L1 is asked once, since slots go on without it.
func (w *upgradeWatch) askFirst(ctx context.Context) {
	compareL1 := sync.OnceValue(func() []string { return w.compareL1(ctx, time.Now()) })
	for id, stop := range w.stops.byChain {
		stop.ask = func() {
			compareL1()
			w.compareClient(ctx, id, time.Now())
		}
	}
}

// run compares until ctx ends.
func (w *upgradeWatch) run(ctx context.Context) {
	for ctx.Err() == nil {
		w.compare(ctx, time.Now())
		select {
		case <-ctx.Done():
		case <-time.After(upgradesEvery):
		}
	}
}

// askAgain follows the clients that have failed or do not fit, until ctx ends. One may return as another release, or with other flags.
func (w *upgradeWatch) askAgain(ctx context.Context, id sequence.ChainID, status func() []chains.Status) {
	for pause, failed := returnEvery, false; clock.SystemClock.SleepCtx(ctx, pause) == nil; {
		all := status()
		cause := all[slices.IndexFunc(all, func(c chains.Status) bool { return c.Chain == id })].Reason.Cause
		if failed || cause == chains.EngineFault || cause == chains.Unfit {
			w.compareClient(ctx, id, time.Now())
		}
		failed = cause == chains.EngineFault
		pause = returnEvery
		if cause == chains.Unfit {
			pause = unfitEvery
		}
	}
}

// compare asks L1 and every client.
func (w *upgradeWatch) compare(ctx context.Context, now time.Time) {
	unread := w.compareL1(ctx, now)
	for _, hosted := range w.cfg.Host.Chains {
		unread = append(unread, w.compareClient(ctx, sequence.ChainID(hosted), now)...)
	}
	for _, client := range w.cfg.Clients() {
		if client.Second {
			unread = append(unread, w.checkRelease(ctx, client)...)
		}
	}
	for _, id := range w.cfg.SharedSequencer.Chains {
		if at, ok := w.cfg.SharedSequencer.Scheduler(id); ok {
			w.readGasToken(ctx, id, at)
			if !w.checkVaults(ctx, id.String(), at) {
				unread = append(unread, "the fee vaults of chain "+id.String())
			}
		}
	}
	w.unread.Store(&unread)
}

// compareL1 and the other comparisons return what they could not read.
func (w *upgradeWatch) compareL1(ctx context.Context, now time.Time) (unread []string) {
	l1 := w.ask(ctx, upgrades.Endpoint{URL: w.l1(ctx)})
	if l1 == nil {
		return []string{"the forks of L1"}
	}
	for id := range w.stops.byChain {
		w.announce(id, "l1 of "+id.String(), l1.OfL1(id, w.cfg.Nodes[id.ID()].L1ChainConfig, now))
	}
	return nil
}

// compareClient asks the client that a chain's node uses.
func (w *upgradeWatch) compareClient(ctx context.Context, id sequence.ChainID, now time.Time) (unread []string) {
	if at, ok := w.cfg.SharedSequencer.Scheduler(id); ok {
		if client := w.ask(ctx, at); client != nil {
			w.announce(id, "client of "+id.String(), client.OfClient(&w.cfg.Nodes[id.ID()].Rollup, now))
		} else {
			unread = append(unread, "the forks of chain "+id.String()+"'s client")
		}
	}
	unread = append(unread, w.checkConditions(ctx, id)...)
	for _, client := range w.cfg.Clients() {
		if !client.Second && chainOf(client) == id {
			unread = append(unread, w.checkRelease(ctx, client)...)
			w.checkCrossing(ctx, client)
		}
	}
	return unread
}

func chainOf(c upgrades.Client) sequence.ChainID { return sequence.ChainID(c.Chain.L2ChainID.Uint64()) }

func (w *upgradeWatch) checkRelease(ctx context.Context, client upgrades.Client) (unread []string) {
	ctx, cancel := context.WithTimeout(ctx, upgradesTimeout)
	defer cancel()
	source := "release of " + client.String()
	risks, err := client.OfRelease(ctx)
	if answered := err == nil || errors.Is(err, upgrades.ErrNoRelease); answered {
		w.announce(chainOf(client), source, risks)
	}
	if err != nil {
		return []string{"the " + source}
	}
	return nil
}

// checkCrossing reports no failure: a young chain has no finalized block, and a client that is down shows in other ways.
func (w *upgradeWatch) checkCrossing(ctx context.Context, client upgrades.Client) {
	ctx, cancel := context.WithTimeout(ctx, upgradesTimeout)
	defer cancel()
	id := chainOf(client)
	set := w.cfg.Nodes[id.ID()].DependencySet
	if set == nil {
		return
	}
	if risks, err := client.OfCrossing(ctx, len(set.Chains())); err == nil {
		w.announce(id, "crossing of "+id.String(), risks)
	}
}

// watchConditions is for an unpatched client. A follower's mempool reaches no block of its own.
func (w *upgradeWatch) watchConditions(ctx context.Context, id sequence.ChainID) {
	if !w.cfg.SharedSequencer.Agreement.Follower {
		w.unpatched.Store(id, true)
		w.checkConditions(ctx, id)
	}
}

func (w *upgradeWatch) checkConditions(ctx context.Context, id sequence.ChainID) (unread []string) {
	if _, watched := w.unpatched.Load(id); !watched {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, upgradesTimeout)
	defer cancel()
	source, client := "conditions of "+id.String(), upgrades.Endpoint{URL: w.cfg.SharedSequencer.Engines[id].Public}
	switch err := upgrades.RefusesConditions(ctx, client.Call); {
	case err == nil:
		w.announce(id, source, nil)
	case errors.Is(err, upgrades.ErrConditions):
		w.announce(id, source, []upgrades.Risk{upgrades.Riskf(upgrades.Unfit, id, "%s", err)})
	default:
		return []string{"whether chain " + id.String() + "'s client takes conditional transactions"}
	}
	return nil
}

// unchecked is for the status, which is public: the reasons, which may name addresses, are left to check-config.
func (w *upgradeWatch) unchecked() []string {
	switch unread := w.unread.Load(); {
	case unread == nil:
		return []string{"the forks of L1 and the clients, which op-node is still asking for: ask again"}
	case len(*unread) > 0:
		return []string{strings.Join(*unread, ", ") + ", which op-node could not read: check-config --online says why"}
	}
	return nil
}

func (w *upgradeWatch) checkVaults(ctx context.Context, chain string, client upgrades.Endpoint) (read bool) {
	ctx, cancel := context.WithTimeout(ctx, upgradesTimeout)
	defer cancel()
	text, err := stake.VaultsAtRisk(ctx, chain, client, upgrades.Endpoint{URL: w.l1(ctx)})
	if err == nil || text != "" {
		w.troubles.Foresaw("fee vaults of "+chain, text)
	}
	return err == nil
}

func (w *upgradeWatch) ask(ctx context.Context, at upgrades.Endpoint) *upgrades.Schedule {
	ctx, cancel := context.WithTimeout(ctx, upgradesTimeout)
	defer cancel()
	s, err := at.Schedule(ctx)
	if err != nil {
		w.log.Debug("A client does not report its fork schedule", "host", hostOf(at.URL), "err", err)
	}
	return s
}

// grave joins the risks that the operator cannot have meant.
func grave(risks []upgrades.Risk) string {
	var texts []string
	for _, r := range risks {
		if r.Level != upgrades.Possible {
			texts = append(texts, r.Text)
		}
	}
	return strings.Join(texts, "; ")
}

func (w *upgradeWatch) announce(id sequence.ChainID, source string, risks []upgrades.Risk) {
	w.stops.byChain[id].Set(source, risks)
	if text := grave(risks); w.troubles.Report(trouble.Upgrade, source, text) && text != "" {
		w.log.Warn("This operator does not fit a chain, and stops it when that matters", "reason", text)
	}
}
