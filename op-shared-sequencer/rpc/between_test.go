package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

type noSlot chan struct{}

func (noSlot) Error() string               { return "no slot" }
func (noSlot) Unwrap() error               { return ErrUnavailable }
func (n noSlot) NextSlot() <-chan struct{} { return n }

func TestSimulationWaitsForTheNextSlot(t *testing.T) {
	e := serve(t, Config{SlotSeconds: 1, MaxSimulations: 1, SimulationTime: time.Hour}, bundlepool.DefaultConfig(chainA, chainB))
	e.sim.entered, e.sim.release, e.sim.result = make(chan struct{}), make(chan struct{}), new(bundlepool.BundleResult)
	in, next, done := args(Transaction(chainA, signed(t, chainA, 0))), make(noSlot), make(chan error)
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
	close(next)
	answer(nil)
	require.NoError(t, <-done)

	go simulate()
	for range slotTries {
		answer(next)
	}
	require.ErrorContains(t, <-done, "no slot")
}
