package service

import (
	"context"
	"fmt"
	"math"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/throttle"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/gossipkey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/metrics"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// openThrottling connects batchers with leaders: a follower sends its chains' limits, and any other node of a set
// applies those of the followers among its peers.
func (sh *shared) openThrottling(ctx context.Context, cfg *config.Config) error {
	if sh.comet == nil {
		return nil
	}
	set := sh.cfg.Agreement.Operators.ID()
	if !sh.cfg.Agreement.Follower {
		sh.throttles = &throttle.Receiver{
			Set: set, Chains: sh.cfg.Chains, Clock: sh.clock, Log: sh.log,
			Owner: func(ctx context.Context, chain sequence.ChainID) (common.Address, error) {
				return gossipkey.OnL1(ctx, sh.l1.rpc.Client(), cfg.Nodes[chain.ID()].Rollup.L1SystemConfigAddress)
			},
			Former: func(ctx context.Context, chain sequence.ChainID, since time.Time) (common.Address, time.Time, error) {
				return gossipkey.Former(ctx, sh.l1.rpc.Client(), cfg.Nodes[chain.ID()].Rollup.L1SystemConfigAddress, since)
			},
			Apply: sh.applyThrottle,
		}
		return nil
	}
	sh.builders.owned = map[sequence.ChainID]*throttle.Sender{}
	for _, id := range cfg.Signs() {
		key, err := cfg.Nodes[id.ID()].P2PSigner.SetupSigner(ctx)
		if err != nil {
			return fmt.Errorf("the gossip key of chain %s: %w", id, err)
		}
		sh.builders.owned[id] = &throttle.Sender{
			Set: set, Node: sh.comet.Status().NodeID, Chain: id, Key: key, Send: sh.comet.SendThrottle, Clock: sh.clock, Log: sh.log,
			Apply: func(ctx context.Context, l throttle.Limits) {
				_ = sh.applyThrottle(ctx, id, l) // it is repeated, and no block depends on it
			},
		}
	}
	return nil
}

// applyThrottle has an engine keep to a follower's limits until they lapse.
func (sh *shared) applyThrottle(ctx context.Context, chain sequence.ChainID, l throttle.Limits) error {
	if err := engine.Throttle(ctx, sh.engines[chain], l.Tx, l.Block, throttle.Lasts); err != nil {
		return err
	}
	at := sh.clock.Now()
	sh.metrics.Throttled(chain, metrics.Throttle{Tx: l.Tx, Block: l.Block, Lapsed: func() bool { return sh.clock.Since(at) > throttle.Lasts }})
	return nil
}

func (sh *shared) startThrottling() {
	if sh.throttles != nil {
		sh.background.Go(func() { sh.throttles.Run(sh.running) })
	}
	for _, s := range sh.builders.owned {
		sh.background.Go(func() { s.Run(sh.running) })
	}
}

// takeThrottle accepts a follower's limits.
func (sh *shared) takeThrottle(node string, data []byte) error {
	if sh.throttles == nil {
		return nil
	}
	return sh.throttles.Take(node, data)
}

// passOn is miner_setMaxDASize at a follower, which builds no blocks itself.
func (b *blockBuilders) passOn(chain sequence.ChainID, tx, block *big.Int) error {
	s := b.owned[chain]
	if s == nil {
		return fmt.Errorf("this follower cannot throttle chain %s: it does not have the chain's gossip key", chain)
	}
	s.Limit(throttle.Limits{Tx: daSize(tx), Block: daSize(block)})
	return nil
}

func daSize(n *big.Int) uint64 {
	if n.IsUint64() {
		return n.Uint64()
	}
	return math.MaxUint64
}
