package builder_test

import (
	"context"
	"math/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

const ms = time.Millisecond

// shortTimes are those of a fifth of a slot.
func shortTimes(untilCut time.Duration) builder.Times {
	cut := time.Now().Add(untilCut)
	return builder.Times{Fill: cut.Add(-100 * ms), Cut: cut, Rest: 33 * ms, MinFill: 50 * ms}
}

func bundleOfSize(user, n int) *sequence.Bundle {
	var items []sequence.BundleItem
	for nonce := range uint64(n) {
		items = append(items, item(chainA, log1(user, chainA, nonce)))
	}
	return bundle(items...)
}

// Each transaction takes 10 ms, as with a distant client.
func TestBundleLongerThanItsSubblock(t *testing.T) {
	t.Parallel()
	for _, untilCut := range []time.Duration{200 * ms, 120 * ms, 30 * ms, -time.Minute} {
		bubble.Test(t, func(t *testing.T) {
			w := newWorld(t, chainA)
			w.slow(10 * ms)
			require.NoError(t, w.buildBy(bg, new(list).add(bundleOfSize(0, 16)), clock.SystemClock, shortTimes(untilCut)))
			require.True(t, w.order.Executed(), "%v before the cut", untilCut)

			b := w.builder(new(list).add(bundleOfSize(1, 17)), clock.SystemClock)
			tried := func(in sequence.Slot) []builder.Tried {
				task := w.task(shortTimes(untilCut))
				task.Slot = in
				order, err := b.Build(bg, task)
				require.NoError(t, err)
				return order.Bundles
			}
			require.Equal(t, untilCut > 100*ms, tried(slot)[0].Outcome.Result.Failed.Timeout, "a late leader blames nobody")
			require.Empty(t, tried(slot), "the slot's other subblocks are spared")
			require.Len(t, tried(slot+1), 1)
		})
	}
}

func TestInterruptedBundleGoesFirstInTheNextSubblock(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, chainA)
		w.slow(10 * ms)
		quick := bundleOfSize(0, 6)
		b := w.builder(new(list).add(quick, bundleOfSize(1, 14)), clock.SystemClock)
		order, err := b.Build(bg, w.task(shortTimes(0)))
		require.NoError(t, err)
		require.Equal(t, bundlepool.Retry, order.Bundles[1].Outcome.Kind)
		require.True(t, order.Bundles[1].Outcome.Result.Failed.Blameless)

		w.ahead = append(w.ahead, quick.Hash())
		order, err = b.Build(bg, w.task(shortTimes(0)))
		require.NoError(t, err)
		require.True(t, order.Executed())
	})
}

func TestOvertimeIsBounded(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewSource(testflags.Seed(t, 1)))
	for range 60 {
		bubble.Test(t, func(t *testing.T) {
			const each = 7 * ms
			w, bundles := newWorld(t, chainA), new(list)
			takes := map[string]time.Duration{"execute": each, "fill": time.Duration(rng.Intn(3)) * 25 * ms}
			w.engines[chainA].SetHook(func(_ context.Context, call string) error {
				time.Sleep(takes[call])
				return nil
			})
			for user := range 4 {
				bundles.add(bundleOfSize(user, 1+rng.Intn(25)))
			}
			untilCut, began := time.Duration(rng.Intn(400)-100)*ms, time.Now()
			require.NoError(t, w.buildBy(bg, bundles, clock.SystemClock, shortTimes(untilCut)))
			require.LessOrEqual(t, time.Since(began), max(untilCut+100*ms, 200*ms)+2*each, "%v before the cut", untilCut)
		})
	}
}

func TestBuildingAheadTakesNoTimeFromBundles(t *testing.T) {
	t.Parallel()
	for size, want := range map[int]struct{ fill, end time.Duration }{1: {400 * ms, 600 * ms}, 13: {650 * ms, 650 * ms}} {
		bubble.Test(t, func(t *testing.T) {
			w, began := newWorld(t, chainA), time.Now()
			w.slow(50 * ms)
			times := slotTimes(began)
			times.Ahead = 300 * ms
			require.NoError(t, w.buildBy(bg, new(list).add(bundleOfSize(0, size)), clock.SystemClock, times))
			require.True(t, w.order.Executed())
			require.Equal(t, want.fill, w.order.FillBegan.Sub(began))
			require.Equal(t, want.end, time.Since(began))
		})
	}
}

func TestLongBundleBehindOthersTakesOvertimeOnce(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, chainA)
		w.slow(10 * ms)
		failing := bundle(item(chainA, log1(0, chainA, 0)), item(chainA, log1(0, chainA, 1)), item(chainA, log1(0, chainA, 7)))
		b := w.builder(new(list).add(failing, bundleOfSize(1, 30)), clock.SystemClock)
		for _, takes := range []time.Duration{160 * ms, 40 * ms} {
			began := time.Now()
			order, err := b.Build(bg, w.task(shortTimes(0)))
			require.NoError(t, err)
			require.Equal(t, takes, time.Since(began))
			require.True(t, order.Bundles[1].Outcome.Result.Failed.Blameless)
		}
	})
}

func TestAuctionLeavesItsWinnerAllOvertime(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, chainA)
		w.slow(10 * ms)
		b := w.builder(new(list).add(bundleOfSize(0, 16), bundleOfSize(1, 16)), clock.SystemClock)
		b.BundleOrder = builder.Auction
		order, err := b.Build(bg, w.task(shortTimes(200*ms)))
		require.NoError(t, err)
		require.True(t, order.Executed())
	})
}

func TestOvertimeLeavesTimeForRelays(t *testing.T) {
	t.Parallel()
	for relays, want := range map[int]time.Duration{0: 75 * ms, 2: 95 * ms, 9: 125 * ms} {
		bubble.Test(t, func(t *testing.T) {
			w, bundles := newWorld(t, chainA, chainB), new(list)
			w.policy = all()
			w.slow(10 * ms)
			for nonce := range uint64(relays) {
				w.engines[chainA].AddToPool(enginefake.Tx(users[1], chainA, nonce, enginefake.Send(chainB)))
			}
			b := w.builder(bundles, clock.SystemClock)
			order, err := b.Build(bg, w.task(slotTimes(time.Now())))
			require.NoError(t, err)
			require.Equal(t, relays, order.Relayed.Executed)

			bundles.add(bundleOfSize(0, 10))
			task, left := w.task(shortTimes(0)), time.Duration(0)
			task.Pressed = func(rest time.Duration) bool {
				left = rest
				return true
			}
			order, err = b.Build(bg, task)
			require.NoError(t, err)
			require.False(t, order.Executed())
			require.Equal(t, want, left, "after %d relays", relays)
		})
	}
}
