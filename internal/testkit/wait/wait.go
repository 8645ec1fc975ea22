// Package wait is how tests wait for an event on the real clock. No caller chooses a deadline, so the host's speed decides
// nothing: a wait fails only when the test has hung.
package wait

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

// longestPause keeps a long wait from taking the processor from what it waits for.
const longestPause = 10 * time.Millisecond

// Until polls a condition until it holds. The condition runs in the caller's goroutine, so it may fail the test.
func Until(t testing.TB, condition func() bool, msgAndArgs ...any) {
	t.Helper()
	end := time.Now().Add(pace.Hung())
	for pause := time.Millisecond; !condition(); pause = min(2*pause, longestPause) {
		if time.Now().After(end) {
			hung(t, msgAndArgs)
		}
		time.Sleep(pause)
	}
}

// Next receives from a channel.
func Next[T any](t testing.TB, from <-chan T, msgAndArgs ...any) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(pace.Hung()):
		hung(t, msgAndArgs)
	}
	return value
}

// Context bounds calls. Unlike t.Context, it can still be made and used in a cleanup.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), pace.Hung())
	t.Cleanup(cancel)
	return ctx
}

func hung(t testing.TB, msgAndArgs []any) {
	t.Helper()
	require.FailNow(t, "the test has hung: it has waited for "+pace.Hung().String(), msgAndArgs...)
}
