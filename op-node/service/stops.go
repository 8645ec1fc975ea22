package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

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

// chainStop learns a chain's risks before the chain's node uses its client: at the start, and when the client returns.
type chainStop struct {
	upgrades.Stop
	asking *sync.WaitGroup
	// ask sets the risks that follow from answers. It is set before the virtual nodes start.
	ask func()

	mu    sync.Mutex
	asked chan struct{} // closed once ask has returned; nil until it is called
}

func newStops(cfg *config.Config) *stops {
	s := &stops{byChain: map[sequence.ChainID]*chainStop{}}
	for _, id := range cfg.Host.Chains {
		stop := &chainStop{asking: &s.asking, ask: func() {}}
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
func (s *stops) guard(nodes map[eth.ChainID]*opnodeconfig.Config) map[eth.ChainID]*opnodeconfig.Config {
	out := maps.Clone(nodes)
	for id, stop := range s.byChain {
		node := *nodes[id.ID()]
		if dialed, ok := node.L2.(*opnodeconfig.L2EndpointConfig); ok { // else the client is part of this program
			guarded := *dialed
			guarded.Wrap = func(rpc client.RPC) client.RPC { return guardedRPC{rpc, stop} }
			node.L2 = &guarded
			out[id.ID()] = &node
		}
	}
	return out
}

// answers asks unless that has been done. A caller's deadline does not end the questions, or none might ever be answered.
func (c *chainStop) answers() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.asked == nil {
		asked := make(chan struct{})
		c.asked = asked
		c.asking.Go(func() {
			defer close(asked)
			c.ask()
		})
	}
	return c.asked
}

// forget has the client asked again, unless that has happened since these answers.
func (c *chainStop) forget(answers <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.asked == answers {
		c.asked = nil
	}
}

type guardedRPC struct {
	client.RPC
	stop *chainStop
}

func (r guardedRPC) CallContext(ctx context.Context, result any, method string, args ...any) error {
	answers := r.stop.answers()
	select {
	case <-answers:
	case <-ctx.Done():
		return ctx.Err()
	}
	if timestamp, ok := newBlockIn(args); ok {
		if why := r.stop.Deriving(timestamp); why != "" {
			return fmt.Errorf("the chain is stopped: %s", why)
		}
	}
	err := r.RPC.CallContext(ctx, result, method, args...)
	if isUnreachable(err) { // it may return as another release, or with other flags
		r.stop.forget(answers)
	}
	return err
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

func isUnreachable(err error) bool {
	_, answered := errors.AsType[gethrpc.Error](err)
	slow := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	return err != nil && !answered && !slow
}
