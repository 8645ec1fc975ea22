package service

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const (
	upgradesEvery   = time.Minute // a client that was restarted with another schedule is noticed soon
	upgradesTimeout = 10 * time.Second
)

// upgradeWatch announces upgrades at which the operator would leave a chain. L1 and the execution clients
// learn of them through their own releases.
type upgradeWatch struct {
	cfg       *config.Config
	l1        func(context.Context) string // its URL
	troubles  *trouble.Book
	log       log.Logger
	said      map[string]string        // by source
	unread    atomic.Pointer[[]string] // what the last comparison has left out
	gasTokens sync.Map                 // *bool by chain: whether it is a custom one
}

func newUpgradeWatch(cfg *config.Config, l1 func(context.Context) string, troubles *trouble.Book, l log.Logger) *upgradeWatch {
	w := &upgradeWatch{cfg: cfg, l1: l1, troubles: troubles, log: l, said: map[string]string{}}
	w.troubles.Foresaw("settings", grave(cfg.Risks)) // New has logged them
	return w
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

// compare asks each client. While one does not answer, its last answer counts.
func (w *upgradeWatch) compare(ctx context.Context, now time.Time) {
	s := &w.cfg.SharedSequencer
	var unread []string
	l1 := w.ask(ctx, upgrades.Endpoint{URL: w.l1(ctx)})
	if l1 == nil {
		unread = append(unread, "the forks of L1")
	}
	for _, id := range s.Chains {
		n := w.cfg.Nodes[id.ID()]
		if l1 != nil {
			w.announce("l1 of "+id.String(), l1.OfL1(id, n.L1ChainConfig, now))
		}
		if at, ok := s.Scheduler(id); ok {
			if client := w.ask(ctx, at); client != nil {
				w.announce("client of "+id.String(), client.OfClient(&n.Rollup, now))
			} else {
				unread = append(unread, "the forks of chain "+id.String()+"'s client")
			}
			w.readGasToken(ctx, id, at)
			if !w.checkVaults(ctx, id.String(), at) {
				unread = append(unread, "the fee vaults of chain "+id.String())
			}
		}
	}
	for _, client := range w.cfg.Clients() {
		if !w.checkRelease(ctx, client) {
			unread = append(unread, "the release of "+client.String())
		}
	}
	w.unread.Store(&unread)
}

func (w *upgradeWatch) checkRelease(ctx context.Context, client upgrades.Client) (read bool) {
	ctx, cancel := context.WithTimeout(ctx, upgradesTimeout)
	defer cancel()
	risks, err := client.OfRelease(ctx)
	if answered := err == nil || errors.Is(err, upgrades.ErrNoRelease); answered {
		w.announce("release of "+client.String(), risks)
	}
	return err == nil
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
		if r.Level == upgrades.Ahead || r.Level == upgrades.Certain {
			texts = append(texts, r.Text)
		}
	}
	return strings.Join(texts, "; ")
}

func (w *upgradeWatch) announce(source string, risks []upgrades.Risk) {
	text := grave(risks)
	if text != "" && text != w.said[source] {
		w.log.Warn("This operator may diverge from a chain", "reason", text)
	}
	w.said[source] = text
	w.troubles.Foresaw(source, text)
}
