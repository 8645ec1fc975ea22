package service

import (
	"context"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/gossipkey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	gossipEvery   = 10 * time.Minute // L1 changes the signer rarely
	gossipAgain   = time.Minute      // while something is wrong, or L1 does not answer
	gossipTimeout = 20 * time.Second
)

// gossipWatch knows the chains whose gossiped blocks replicas refuse, as their key is not the one that L1
// names. Its answers do not wait for L1.
type gossipWatch struct {
	log log.Logger
	cfg *config.Config

	mu    sync.Mutex
	wrong map[sequence.ChainID]string
}

func newGossipWatch(cfg *config.Config, l log.Logger) *gossipWatch {
	return &gossipWatch{log: l, cfg: cfg, wrong: map[sequence.ChainID]string{}}
}

// run compares until ctx ends.
func (g *gossipWatch) run(ctx context.Context, l1 gossipkey.L1) {
	for ctx.Err() == nil {
		wait := gossipEvery
		if !g.compare(ctx, l1) {
			wait = gossipAgain
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
}

// compare says whether L1 agrees with all keys. While L1 does not answer, its last answer counts.
func (g *gossipWatch) compare(ctx context.Context, l1 gossipkey.L1) bool {
	ctx, cancel := context.WithTimeout(ctx, gossipTimeout)
	defer cancel()
	good := true
	for _, id := range g.cfg.SharedSequencer.Chains {
		m, err := g.cfg.CheckGossipKey(ctx, l1, id)
		if err != nil {
			g.log.Debug("The key of gossiped blocks is not compared with L1", "err", err)
			good = false
			continue
		}
		now := ""
		if m != nil {
			now, good = m.String(), false
		}
		g.mu.Lock()
		before := g.wrong[id]
		g.wrong[id] = now
		g.mu.Unlock()
		switch {
		case now != "" && now != before:
			g.log.Error("Gossip fails: " + now)
		case now == "" && before != "":
			g.log.Info("Replicas take gossiped blocks again", "chain", id)
		}
	}
	return good
}

// of returns why replicas refuse a chain's gossiped blocks, empty if they do not or if that is not known.
func (g *gossipWatch) of(id sequence.ChainID) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.wrong[id]
}
