package longtask

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
)

func TestLogsAndStops(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var out strings.Builder
		ctx, stop := context.WithCancel(t.Context())
		step := Begin(ctx, log.NewLogger(log.LogfmtHandler(&out)), "Reading")
		for done := range 8 {
			require.NoError(t, step(done, 9))
			time.Sleep(time.Second)
		}
		require.Equal(t, 2, strings.Count(out.String(), "\n"))
		require.Contains(t, out.String(), "msg=Reading done=6 total=9")
		stop()
		require.ErrorIs(t, step(8, 9), context.Canceled)
	})
}
