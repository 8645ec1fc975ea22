package service

import (
	"context"
	"fmt"
	"math"
	"math/big"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/throttle"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/gossipkey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/metrics"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// throttling connects batchers with leaders: a follower sends its chains' limits, and any other node of a set applies those of
// the followers among its peers.
type throttling struct {
	*env
	engines  *engineSet
	receiver *throttle.Receiver // nil at a follower, and if the operator is alone
}

func (t *throttling) open(ctx context.Context, comet *cometbft.Rotation, l1 *l1Access) error {
	set := t.cfg.Agreement.Operators.ID()
	if !t.cfg.Agreement.Follower {
		t.receiver = &throttle.Receiver{
			Set: set, Chains: t.cfg.Chains, Clock: t.clock, Log: t.log,
			Owner: func(ctx context.Context, chain sequence.ChainID) (common.Address, error) {
				return gossipkey.OnL1(ctx, l1.rpc.Client(), t.all.Nodes[chain.ID()].Rollup.L1SystemConfigAddress)
			},
			Former: func(ctx context.Context, chain sequence.ChainID, since time.Time) (common.Address, time.Time, error) {
				return gossipkey.Former(ctx, l1.rpc.Client(), t.all.Nodes[chain.ID()].Rollup.L1SystemConfigAddress, since)
			},
			Apply: t.applyThrottle,
		}
		return nil
	}
	t.engines.builders.owned = map[sequence.ChainID]*throttle.Sender{}
	for _, id := range t.all.Signs() {
		key, err := t.all.Nodes[id.ID()].P2PSigner.SetupSigner(ctx)
		if err != nil {
			return fmt.Errorf("the gossip key of chain %s: %w", id, err)
		}
		t.engines.builders.owned[id] = &throttle.Sender{
			Set: set, Node: comet.Status().NodeID, Chain: id, Key: key, Send: comet.SendThrottle, Clock: t.clock, Log: t.log,
			Apply: func(ctx context.Context, l throttle.Limits) {
				_ = t.applyThrottle(ctx, id, l) // it is repeated, and no block depends on it
			},
		}
	}
	return nil
}

// applyThrottle has an engine keep to a follower's limits until they lapse.
func (t *throttling) applyThrottle(ctx context.Context, chain sequence.ChainID, l throttle.Limits) error {
	if err := engine.Throttle(ctx, t.engines.byChain[chain], l.Tx, l.Block, throttle.Lasts); err != nil {
		return err
	}
	at := t.clock.Now()
	t.metrics.Throttled(chain, metrics.Throttle{Tx: l.Tx, Block: l.Block, Lapsed: func() bool { return t.clock.Since(at) > throttle.Lasts }})
	return nil
}

func (t *throttling) run(ctx context.Context) {
	var running sync.WaitGroup
	if t.receiver != nil {
		running.Go(func() { t.receiver.Run(ctx) })
	}
	for _, s := range t.engines.builders.owned {
		running.Go(func() { s.Run(ctx) })
	}
	running.Wait()
}

// takeThrottle accepts a follower's limits.
func (t *throttling) takeThrottle(node string, data []byte) error {
	if t.receiver == nil {
		return nil
	}
	return t.receiver.Take(node, data)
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
