package sequencer

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// What cannot be made durable is not agreed on. If only a new start helps, the error is a fatal one.
func TestDiskFails(t *testing.T) {
	broken := fmt.Errorf("%w: no disk", ledger.ErrBroken)
	for name, test := range map[string]struct {
		fail  func(w *world, err error)
		err   error
		fatal bool
	}{
		"ledger is full":        {func(w *world, err error) { w.appendErr = err }, errors.New("no space left on device"), false},
		"ledger is broken":      {func(w *world, err error) { w.appendErr = err }, broken, true},
		"bundles are not saved": {func(w *world, err error) { w.saveErr = err }, errors.New("no space left on device"), false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.start()
				w.run(5 * time.Second)
				w.runTo(300 * time.Millisecond)
				hash, onA, _ := w.crossing(0, w.now()+60)
				agreed, head := len(w.records()), w.a().head()
				w.set(func() { test.fail(w, test.err) })
				w.run(3 * time.Second)
				require.Len(t, w.records(), agreed)
				require.Equal(t, head, w.a().head(), "nothing is delivered")
				require.Equal(t, bundlepool.Pending, w.status(hash).State)
				require.ErrorIs(t, w.failures()[0], test.err)
				if test.fatal {
					require.NotEmpty(t, w.fatal)
				} else {
					require.Empty(t, w.fatal)
				}
				w.set(func() { test.fail(w, nil) })
				w.run(3 * time.Second)
				w.lockstep()
				require.Equal(t, bundlepool.Executed, w.status(hash).State)
				require.NotZero(t, w.a().includes(onA))
			})
		})
	}
}

// A disk that is full is named for as long as it is.
func TestDiskIsFull(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(3 * time.Second)
		require.Empty(t, w.troubles.Now())
		w.set(func() { w.appendErr = fmt.Errorf("write segment: %w", syscall.ENOSPC) })
		w.run(5 * time.Second)
		now := w.troubles.Now()
		require.Len(t, now, 1)
		require.Equal(t, trouble.Disk, now[0].Kind)
		require.Equal(t, "ledger", now[0].What)
		require.Equal(t, "no space left on device", now[0].Reason)
		require.Greater(t, now[0].Times, uint64(3))
		w.set(func() { w.appendErr = nil })
		w.run(5 * time.Second)
		require.Empty(t, w.troubles.Now())
		w.lockstep()
	})
}
