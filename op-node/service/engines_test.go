package service

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestStartDoesNotWaitForADeadNeighbour(t *testing.T) {
	const s, never = time.Second, time.Hour
	for _, tc := range []struct {
		answerAfter []time.Duration
		waits       time.Duration
		stragglers  int
	}{
		{[]time.Duration{0, never}, 2 * s, 1},
		{[]time.Duration{6 * s, 7 * s, 8 * s, 9 * s}, 9 * s, 0},
		{[]time.Duration{never, never}, 10 * s, 2},
	} {
		bubble.Test(t, func(t *testing.T) {
			dialed, began := map[sequence.ChainID]*engine.Later{}, time.Now()
			for i, after := range tc.answerAfter {
				id := sequence.ChainID(901 + i)
				dialed[id] = engine.Connect(id, func(ctx context.Context, _ func(error)) (engine.Engine, error) {
					return enginefake.New(id, 1), clock.SystemClock.SleepCtx(ctx, after)
				}, func(error) {})
				defer dialed[id].Close()
			}
			stragglers, err := awaitEngines(t.Context(), dialed)
			require.NoError(t, err)
			require.Len(t, stragglers, tc.stragglers)
			require.Equal(t, tc.waits, time.Since(began))
		})
	}
}
