package builder_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// slowSession needs more time for each transaction that the operator has chosen than there is.
type slowSession struct {
	engine.Session
	late bool
}

func (s *slowSession) Include(ctx context.Context, tx []byte) (engine.TxResult, error) {
	s.late = true
	if engine.IsLate(ctx) {
		return engine.TxResult{Raw: tx, Err: engine.ErrCold}, nil
	}
	return s.Session.Include(ctx, tx)
}

// A bundle whose state is not read in time is rolled back on all chains, and waits without blame. One that has to run does.
func TestColdBundleWaits(t *testing.T) {
	t.Parallel()
	w := newWorld(t, chainA, chainB)
	slow := &slowSession{Session: w.block(chainB).Session}
	w.block(chainB).Session = slow
	b := bundle(item(chainA, log1(0, chainA, 0)), item(chainB, log1(0, chainB, 0)))

	at := w.attempt()
	at.Fair = true
	at.OutOfTime = func() bool { return slow.late }
	outcome, steps, err := at.Run(bg, b, nil)
	require.NoError(t, err)
	require.Empty(t, steps)
	require.Equal(t, bundlepool.Retry, outcome.Kind)
	require.Contains(t, outcome.Result.Failed.Reason, engine.ErrCold.Error())
	require.False(t, outcome.Result.Failed.Timeout, "which would end it at the third time")

	at = w.attempt()
	at.Obliged = true
	outcome, _, err = at.Run(bg, b, nil)
	require.NoError(t, err)
	require.Equal(t, bundlepool.Execute, outcome.Kind)
}
