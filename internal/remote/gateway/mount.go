package gateway

import (
	"context"
	"errors"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Simulator is the rpc.Simulator of the API whose port the gateway shares. It converts the errors of simulations.
type Simulator struct {
	Core interface {
		rpc.Simulator
		synccall.Querier
	}
}

func (s Simulator) Simulate(ctx context.Context, b *sequence.Bundle) (*bundlepool.BundleResult, error) {
	return simulated(s.Core.Simulate(ctx, b))
}

func (s Simulator) Query(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	return simulated(s.Core.Query(ctx, q))
}

func simulated[T any](r *T, err error) (*T, error) {
	if errors.Is(err, dryrun.ErrNoSlot) || errors.Is(err, engine.ErrUnavailable) {
		return nil, fmt.Errorf("%w: %w", rpc.ErrUnavailable, err)
	}
	return r, err
}
