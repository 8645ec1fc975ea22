package generator

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// The second request takes three and a half turns.
func TestPace(t *testing.T) {
	for open, want := range map[bool][]int64{true: {0, 100, 200, 300}, false: {0, 100, 450, 550}} {
		synctest.Test(t, func(t *testing.T) {
			began, got := time.Now(), make([]int64, len(want))
			require.NoError(t, Run(t.Context(), Flow{Open: open, Count: len(want), Every: 100 * time.Millisecond, Send: func(ctx context.Context, i int) error {
				got[i] = time.Since(began).Milliseconds()
				if i == 1 {
					Sleep(ctx, 350*time.Millisecond)
				}
				return nil
			}}))
			require.Equal(t, want, got)
		})
	}
}

func TestErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("refused")
		failing := Flow{Every: time.Second, Send: func(context.Context, int) error { return refused }}
		hanging := Flow{Send: func(ctx context.Context, _ int) error { <-ctx.Done(); return ctx.Err() }}
		require.ErrorIs(t, Run(t.Context(), hanging, failing), refused)

		var mu sync.Mutex
		var failures []error
		g := Start(t.Context(), func(err error) {
			mu.Lock()
			defer mu.Unlock()
			failures = append(failures, err)
		}, hanging, failing)
		time.Sleep(2500 * time.Millisecond)
		g.Stop()
		require.Equal(t, []error{refused, refused, refused}, failures, "a flow goes on, and stopping is no error")
	})
}
