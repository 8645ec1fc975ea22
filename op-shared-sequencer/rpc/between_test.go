package rpc

import (
	"context"
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/cadence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// noSlot has the simulator try again once next is closed.
type noSlot struct {
	next   chan struct{}
	period uint64
	sim    Simulator
}

func (noSlot) Error() string    { return "no slot" }
func (n noSlot) Period() uint64 { return n.period }

func (n noSlot) Await(ctx context.Context) func(context.Context) (*bundlepool.BundleResult, error) {
	select {
	case <-n.next:
		return func(ctx context.Context) (*bundlepool.BundleResult, error) { return n.sim.Simulate(ctx, nil) }
	case <-ctx.Done():
		return nil
	}
}

type simulatorFunc func() error

func (f simulatorFunc) Simulate(context.Context, *sequence.Bundle) (*bundlepool.BundleResult, error) {
	return new(bundlepool.BundleResult), f()
}

func TestSimulationWaitsForAPeriod(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		period      uint64
		comes, ends time.Duration
	}{
		"in time":       {10, 11 * time.Second, 11 * time.Second},
		"overdue":       {10, never, 12 * time.Second},
		"a long period": {math.MaxUint64, never, 22 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				between := noSlot{make(chan struct{}), c.period, simulatorFunc(func() error { return nil })}
				defer time.AfterFunc(c.comes, func() { close(between.next) }).Stop()
				pool := bundlepool.New(bundlepool.DefaultConfig(chainA), log.NewLogger(log.DiscardHandler()))
				api, err := NewAPI(Config{SlotSeconds: 2}, pool, simulatorFunc(func() error { return between }), nil, nil, nil)
				require.NoError(t, err)
				began := time.Now()
				_, err = api.simulate(t.Context(), &sequence.Bundle{Expiry: 10, Items: []sequence.BundleItem{{Chain: chainA, Transaction: signed(t, chainA, 0)}}})
				require.Equal(t, c.ends, time.Since(began))
				if c.comes != never {
					require.NoError(t, err)
					return
				}
				require.Equal(t, CodeUnavailable, client.ErrorCode(err))
				require.ErrorContains(t, err, fmt.Sprintf("a common slot every %d s", c.period))
			})
		})
	}
}

func TestSimulationWaitsForTheNextSlot(t *testing.T) {
	e := serve(t, Config{SlotSeconds: 1, MaxSimulations: 1, SimulationTime: time.Hour}, bundlepool.DefaultConfig(chainA, chainB))
	e.sim.entered, e.sim.release, e.sim.result = make(chan struct{}), make(chan struct{}), new(bundlepool.BundleResult)
	in, next, done := args(Transaction(chainA, signed(t, chainA, 0))), noSlot{make(chan struct{}), 1, e.sim}, make(chan error)
	simulate := func() {
		_, err := e.client.SimulateBundle(t.Context(), in)
		done <- err
	}
	answer := func(err error) {
		<-e.sim.entered
		e.sim.err = err
		e.sim.release <- struct{}{}
	}
	go simulate()
	answer(next)
	go simulate()
	answer(nil)
	require.NoError(t, <-done, "another has its place meanwhile")
	close(next.next)
	answer(nil)
	require.NoError(t, <-done)

	go simulate()
	for range slotTries {
		answer(next)
	}
	require.ErrorContains(t, <-done, "no slot")
}

func TestBundleOverChainsThatNeverMeet(t *testing.T) {
	limits := bundlepool.DefaultConfig(chainA, chainB)
	limits.Cadences = cadence.Chains{chainA: {Genesis: 0, BlockTime: 2}, chainB: {Genesis: 1, BlockTime: 4}}
	e := serve(t, Config{SlotSeconds: 2}, limits)
	onA, onB := Transaction(chainA, signed(t, chainA, 0)), Transaction(chainB, signed(t, chainB, 0))
	_, err := e.client.SendBundle(t.Context(), args(onA, onB))
	require.ErrorContains(t, err, "never have a block in the same slot")
	_, err = e.client.SimulateBundle(t.Context(), args(onA, onB))
	require.ErrorContains(t, err, "never have a block in the same slot")
	_, err = e.client.SendBundle(t.Context(), args(onB))
	require.NoError(t, err)
}
