package sequencer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// next is a bundle that an account can send once its transactions before a nonce have run, on both chains.
func (w *world) next(user int, nonce uint64) *sequence.Bundle {
	return &sequence.Bundle{Expiry: w.now() + 20, Items: []sequence.BundleItem{
		item(w.a(), enginefake.Tx(accounts[user], chainA, nonce, enginefake.Send(chainB))), relayOn(w.b()),
		item(w.b(), enginefake.Tx(accounts[user], chainB, nonce)),
	}}
}

func TestSimulate(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.startSequencer()
		good := &sequence.Bundle{Expiry: w.now() + 20, Items: []sequence.BundleItem{
			item(w.a(), enginefake.Tx(accounts[0], chainA, 0, enginefake.Send(chainB))), relayOn(w.b()),
		}}
		_, err := w.seq.Simulate(bg, good)
		require.ErrorIs(t, err, dryrun.ErrNoSlot)
		for _, c := range w.chains {
			c.startNode()
		}
		w.run(5 * time.Second)
		w.runTo(300 * time.Millisecond)
		bad := &sequence.Bundle{Expiry: w.now() + 20, Items: []sequence.BundleItem{
			item(w.a(), enginefake.Tx(accounts[0], chainA, 0)), item(w.b(), enginefake.Tx(accounts[0], chainB, 0, enginefake.Revert("why"))),
		}}
		before := w.a().engine.Sessions() + w.b().engine.Sessions()
		res, err := w.seq.Simulate(bg, good)
		require.NoError(t, err)
		require.Nil(t, res.Failed)
		require.Len(t, res.Items, 2)
		require.NotEmpty(t, res.Items[1].Logs)
		res, err = w.seq.Simulate(bg, bad)
		require.NoError(t, err)
		require.Equal(t, 1, res.Failed.Item)
		require.Contains(t, res.Failed.Reason, "reverted")
		w.b().engine.SetHook(func(_ context.Context, call string) error {
			if call == "execute" {
				return engine.ErrUnavailable
			}
			return nil
		})
		_, err = w.seq.Simulate(bg, bad)
		require.ErrorIs(t, err, engine.ErrUnavailable)
		w.b().engine.SetHook(nil)
		require.Equal(t, before, w.a().engine.Sessions()+w.b().engine.Sessions())
		w.run(2 * time.Second)
		w.lockstep()
		require.Zero(t, w.a().includes(good.Items[0].Transaction))
		require.Zero(t, w.a().includes(bad.Items[0].Transaction))
	})
}

// A simulation sees a bundle from the moment in which it is executed. When its status says that the latest blocks have
// it, the engines have those blocks.
func TestSimulateOnTheNewestState(t *testing.T) {
	for _, subblocks := range []int{1, 4} {
		t.Run(fmt.Sprint(subblocks, " subblocks"), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.cfg.Subblocks = subblocks
				w.start()
				w.run(5 * time.Second)
				for _, c := range w.chains { // storing a block takes a while
					c.engine.SetHook(func(_ context.Context, call string) error {
						if call == "insert" {
							time.Sleep(20 * time.Millisecond)
						}
						return nil
					})
				}
				early := 0
				for nonce := range uint64(8) {
					w.run(130 * time.Millisecond) // at other times of a slot
					hash := w.goodBundle(0, nonce)
					for step := 0; ; step++ {
						w.run(5 * time.Millisecond)
						st := w.status(hash)
						if st.State == bundlepool.Pending {
							require.Less(t, step, 1000)
							continue
						}
						require.Equal(t, bundlepool.Executed, st.State, "%+v", st.Failure)
						res, err := w.seq.Simulate(bg, w.next(0, nonce+1))
						require.NoError(t, err)
						require.Nil(t, res.Failed, "%+v, latest %t", res.Failed, st.Latest)
						if !st.Latest {
							early++
							continue
						}
						for i, c := range w.chains {
							head, err := c.engine.Head(bg)
							require.NoError(t, err)
							require.GreaterOrEqual(t, head.Number, st.Items[i*2].BlockNumber)
						}
						break
					}
				}
				require.Positive(t, early, "it was reported before the engines had it")
				w.run(2 * time.Second)
				w.lockstep()
			})
		})
	}
}

// Transactions that an account has in the pool run before its bundle, as their nonces are lower.
func TestSimulateAfterThePool(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(5 * time.Second)
		w.runTo(300 * time.Millisecond)
		positions := func(b *sequence.Bundle) (out []uint64) {
			t.Helper()
			res, err := w.seq.Simulate(bg, b)
			require.NoError(t, err)
			require.Nil(t, res.Failed, "%+v", res.Failed)
			for _, it := range res.Items {
				out = append(out, it.Position)
			}
			return out
		}
		one := func(user int, nonce uint64) *sequence.Bundle {
			return &sequence.Bundle{Expiry: w.now() + 20, Items: []sequence.BundleItem{item(w.a(), enginefake.Tx(accounts[user], chainA, nonce))}}
		}
		first := positions(one(1, 0))[0]
		for _, nonce := range []uint64{0, 1, 3} {
			w.a().engine.AddToPool(enginefake.Tx(accounts[0], chainA, nonce))
			w.a().engine.AddToPool(enginefake.Tx(accounts[2], chainA, nonce))
		}
		require.Equal(t, []uint64{first + 2}, positions(one(0, 2)))
		require.Equal(t, []uint64{first}, positions(one(0, 0)), "it would take the place of the one in the pool")
		both := one(0, 2)
		both.Items = append(both.Items, item(w.a(), enginefake.Tx(accounts[2], chainA, 1)))
		require.Equal(t, []uint64{first + 3, first + 4}, positions(both))

		res, err := w.seq.Simulate(bg, one(0, 4)) // 2 is missing
		require.NoError(t, err)
		require.Contains(t, res.Failed.Reason, "nonce too high")
	})
}

// Simulations begin throughout the period of blocks of 2 s and 5 s. Each runs in its chains' next slot, even if it gets its turn late.
func TestSimulationWaitsForItsChains(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.a().rollup.BlockTime, w.b().rollup.BlockTime = 2, 5
		w.start()
		w.run(10*time.Second + 100*time.Millisecond)
		onA, onB := item(w.a(), enginefake.Tx(accounts[0], chainA, 0)), item(w.b(), enginefake.Tx(accounts[0], chainB, 0))
		for period, items := range map[uint64][]sequence.BundleItem{2: {onA}, 5: {onB}, 10: {onA, onB}} {
			waited := 0
			for i := range 20 {
				w.run(time.Duration(i) * 500 * time.Millisecond)
				began := time.Now()
				res, err := w.seq.Simulate(bg, &sequence.Bundle{Expiry: w.now() + 40, Items: items})
				var between interface {
					Period() uint64
					Await(context.Context) func(context.Context) (*bundlepool.BundleResult, error)
				}
				if errors.As(err, &between) {
					waited++
					require.ErrorIs(t, err, dryrun.ErrNoSlot)
					require.Equal(t, period, between.Period())
					run := between.Await(bg)
					require.LessOrEqual(t, time.Since(began), time.Duration(period)*time.Second)
					w.run(time.Duration(i%3) * time.Second)
					res, err = run(bg)
				}
				require.NoError(t, err)
				require.Nil(t, res.Failed)
				require.Zero(t, (uint64(res.Slot)-w.genesis)%period)
			}
			require.True(t, waited > 0 || period == 2)
		}
	})
}

// op-geth ends its oldest session for one too many, and that is the leader's.
func TestRehearsalsShareOneSession(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(5 * time.Second)
		w.runTo(100 * time.Millisecond)
		e, head := w.a().engine, w.a().head().Number
		before := e.Sessions()
		var opened atomic.Int32
		e.SetHook(func(_ context.Context, call string) error {
			if call == "open" {
				opened.Add(1)
				time.Sleep(10 * time.Millisecond)
			}
			return nil
		})
		var all sync.WaitGroup
		for range 50 {
			all.Go(func() {
				_, err := w.seq.Rehearse(bg, chainA, head+1, nil)
				assert.ErrorContains(t, err, "another head")
			})
		}
		all.Wait()
		require.EqualValues(t, 1, opened.Load())
		_, err := w.seq.Rehearse(bg, chainA, head, nil)
		require.ErrorIs(t, err, engine.ErrCannotProbe)
		require.Equal(t, before, e.Sessions())
	})
}
