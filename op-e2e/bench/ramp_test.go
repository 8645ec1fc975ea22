package bench

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

// Whether overload shows as late blocks or as small ones, the ramp ends within a step of the capacity, and never above it.
func TestRampFindsCapacity(t *testing.T) {
	for capacity := 200.0; capacity < 6000; capacity += 37 {
		for _, late := range []bool{false, true} {
			for stall := range 3 { // the step at which the machine stalls; 0: none
				steps := 0
				best, err := ramp{first: 800, rise: firstRise, finest: 1.05, steps: 20}.climb(func(rate float64) (Step, error) {
					steps++
					if steps == stall || late && rate > capacity {
						return Step{Offered: rate, Included: rate, Missed: 1}, nil
					}
					return Step{Offered: rate, Included: min(rate, capacity)}, nil
				})
				require.NoError(t, err)
				require.LessOrEqual(t, best.rate(), capacity)
				require.Greater(t, best.rate(), capacity/1.05)
			}
		}
	}
	_, err := ramp{first: 800, rise: firstRise, steps: 5}.climb(func(rate float64) (Step, error) { return Step{Offered: rate}, nil })
	require.ErrorContains(t, err, "no highest rate")
}

func TestTally(t *testing.T) {
	block := func(chain, timestamp uint64, seenMs int64) history.Head {
		header := &types.Header{GasLimit: 100, GasUsed: 20, BlobGasUsed: new(uint64(40))}
		return history.Head{Header: header, Chain: chain, Time: timestamp, Seen: time.UnixMilli(seenMs)}
	}
	// Chain 1 falls behind, and chain 2 catches up.
	w := tally(history.Heads{block(1, 1, 1000), block(2, 1, 2900)}, history.Heads{block(1, 2, 3000), block(1, 3, 5000), block(2, 2, 3001), block(2, 3, 3100)}, []int{100, 100, 100, 100})
	require.Equal(t, 50.0+100, w.rate)
	require.Equal(t, 2, w.missed)
	require.Equal(t, 40.0, w.full)
}

func TestFailureIsSavedAndTheRunGoesOn(t *testing.T) {
	var saved []int
	c := Config{Out: io.Discard, Save: func(r *Report) error {
		saved = append(saved, len(r.Failed))
		return nil
	}}
	r := &Report{Failed: map[string]string{}}
	require.False(t, c.attempt(t.Context(), r, "hangs", time.Millisecond, func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}))
	require.True(t, c.attempt(t.Context(), r, "next", time.Hour, context.Context.Err))
	require.Equal(t, []int{1, 1}, saved)
	require.Contains(t, r.Failed, "hangs")
}

func TestBacklogFigures(t *testing.T) {
	w := &window{sizes: []float64{100, 5, 80, 100, 100, 100, 100, 120, 195, 100}, mgas: 1000, txs: 20_000, rate: 1000}
	got := backlogFigures(w, []float64{20, 79, 80, 10})
	require.Equal(t, figures{BacklogGas: 50, BacklogRate: 1000, BacklogSpread: 1.5, BacklogRamp: 2, BacklogFull: 0}, got)
}
