package pulse

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

func TestOnlyASilentServerIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sleep := func(ctx context.Context, d time.Duration) error { return clock.SystemClock.SleepCtx(ctx, d) }
		long := func(ctx context.Context) error { return sleep(ctx, time.Minute) }
		began := time.Now()
		back := began.Add(25 * time.Second)
		w := New(t.Context(), clock.SystemClock, time.Second, func(ctx context.Context) { sleep(ctx, time.Until(back)) })

		require.ErrorIs(t, w.Do(t.Context(), long), ErrSilent)
		require.Equal(t, time.Second, time.Since(began))
		time.Sleep(2 * pingTime)
		require.ErrorIs(t, w.Do(t.Context(), nil), ErrSilent, "without a call")

		time.Sleep(time.Until(back))
		synctest.Wait()
		require.NoError(t, w.Do(t.Context(), long), "it answers pings meanwhile")
	})
}
