package snapshot

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// run has the operator agree on slots without end.
func (o *operator) run() (r *cometbft.Rotation, stop func()) {
	led, err := ledger.Open(filepath.Join(o.dir, ledgerDir), discard)
	require.NoError(o.t, err)
	r = o.rotation(&machine{ledger: led, slots: enough + 1})
	require.NoError(o.t, r.Start(context.Background()))
	return r, func() {
		require.NoError(o.t, r.Stop(context.Background()))
		require.NoError(o.t, led.Close())
	}
}

func passes(t *testing.T, r *cometbft.Rotation, height uint64) {
	wait.Until(t, func() bool { return r.Height() > height+2 })
}

func TestCreateLive(t *testing.T) {
	o := newOperator(t)
	r, stop := o.run()
	var file bytes.Buffer
	var made *Position
	for range 3 {
		file.Reset()
		var err error
		made, err = CreateLive(t.Context(), o.dir, &file, discard)
		require.NoError(t, err)
		passes(t, r, made.Height)
	}
	stop()

	n := &operator{t: t, dir: t.TempDir(), genesis: o.genesis}
	got, err := restore(file.Bytes(), n.dir)
	require.NoError(t, err)
	require.Equal(t, made, got)
	r, stop = n.run()
	defer stop()
	wait.Until(t, func() bool { return r.Status().Running })
	require.Equal(t, made.Height, r.Height())
}

// files returns the content of the operator's files, without the lock that Fetch leaves.
func (o *operator) files() map[string][]byte {
	files := map[string][]byte{}
	require.NoError(o.t, filepath.WalkDir(o.dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && path != filepath.Join(o.dir, durable.SwapDir, lockFile) {
			files[path], err = os.ReadFile(path)
		}
		return err
	}))
	return files
}

// Package cometbft tests what peers send, and the system test a fetch that succeeds.
func TestFailedFetchChangesNothing(t *testing.T) {
	o := newOperator(t)
	cfg := cometbft.FetchConfig{Genesis: o.genesis, Log: discard}
	before := o.files()
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := Fetch(interrupted, o.dir, cfg)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, before, o.files())

	r, stop := o.run()
	defer stop()
	_, err = Fetch(t.Context(), o.dir, cfg)
	require.ErrorIs(t, err, ErrRunning)
	passes(t, r, r.Height())

	_, err = Fetch(t.Context(), t.TempDir(), cfg)
	require.ErrorContains(t, err, "keys make")
}
