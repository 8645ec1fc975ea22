package service

import (
	"context"
	"fmt"
	"sync"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-service/client"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// stops keep each hosted chain from the blocks that its risks would make wrong. Older blocks are still served, so that a
// challenger can play its games.
type stops struct {
	byChain map[sequence.ChainID]*chainStop
	asking  sync.WaitGroup
}

// chainStop learns a chain's risks before the chain's node first uses its client. So a restart does not resume the chain.
type chainStop struct {
	upgrades.Stop
	// ask sets the risks that follow from answers. It is set before the virtual nodes start.
	ask func()
	// asked begins that at its first call, and the channel is closed afterwards. No caller's deadline ends the questions.
	asked func() <-chan struct{}
}

func newStops(cfg *config.Config) *stops {
	s := &stops{byChain: map[sequence.ChainID]*chainStop{}}
	for _, id := range cfg.Host.Chains {
		stop := &chainStop{ask: func() {}}
		stop.asked = sync.OnceValue(func() <-chan struct{} {
			done := make(chan struct{})
			s.asking.Go(func() {
				defer close(done)
				stop.ask()
			})
			return done
		})
		stop.Set("settings", cfg.RisksOf(id))
		s.byChain[sequence.ChainID(id)] = stop
	}
	return s
}

// wait returns when nobody is asked any more. The virtual nodes must have ended.
func (s *stops) wait() error {
	s.asking.Wait()
	return nil
}

// guard returns copies of the nodes' configurations, whose calls to their clients pass the stops.
func (s *stops) guard(nodes nodeConfigs) nodeConfigs {
	return changed(nodes, func(id eth.ChainID, c *opnodeconfig.Config) {
		stop := s.byChain[sequence.ChainID(id.ToBig().Uint64())]
		dialed, isDialed := c.L2.(*opnodeconfig.L2EndpointConfig) // else the client is part of this program
		if stop != nil && isDialed {
			dialed.Wrap = func(rpc client.RPC) client.RPC { return guardedRPC{rpc, stop} }
		}
	})
}

type guardedRPC struct {
	client.RPC
	stop *chainStop
}

func (r guardedRPC) CallContext(ctx context.Context, result any, method string, args ...any) error {
	select {
	case <-r.stop.asked():
	case <-ctx.Done():
		return ctx.Err()
	}
	if timestamp, ok := newBlockIn(args); ok {
		if why := r.stop.Deriving(timestamp); why != "" {
			return fmt.Errorf("the chain is stopped: %s", why)
		}
	}
	return r.RPC.CallContext(ctx, result, method, args...)
}

// newBlockIn returns the timestamp of the block that a call of the Engine API builds or imports.
func newBlockIn(args []any) (timestamp uint64, _ bool) {
	for _, arg := range args {
		if attributes, _ := arg.(*eth.PayloadAttributes); attributes != nil {
			return uint64(attributes.Timestamp), true
		}
		if payload, _ := arg.(*eth.ExecutionPayload); payload != nil {
			return uint64(payload.Timestamp), true
		}
	}
	return 0, false
}
