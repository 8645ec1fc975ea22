package sequencer

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
)

// unbatched starts the process, and runs a bundle in each of some slots. No batch comes.
func (w *world) unbatched(slots uint64) (all []common.Hash) {
	w.start()
	w.run(5 * time.Second)
	for nonce := range slots {
		w.runTo(300 * time.Millisecond)
		all = append(all, w.bundle(w.now()+600,
			item(w.a(), enginefake.Tx(accounts[0], chainA, nonce)), item(w.b(), enginefake.Tx(accounts[0], chainB, nonce))))
	}
	w.run(2 * time.Second)
	return all
}

func TestNewBundlesAreLatestFirst(t *testing.T) {
	for name, gap := range map[string]func(w *world){
		"a restart": func(w *world) { w.stop(); w.start(); w.run(100 * time.Millisecond) },
		"a missed delivery": func(w *world) {
			var failed atomic.Bool
			w.a().engine.SetHook(func(_ context.Context, call string) error {
				if call == "insert" && !failed.Swap(true) {
					return engine.ErrUnavailable
				}
				return nil
			})
			w.run(2 * time.Second)
			require.True(w.t, failed.Load())
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				old := w.unbatched(160)
				gap(w)
				fresh := w.goodBundle(1, 0)
				w.a().promote(w.a().ref(12))
				w.b().promote(w.b().ref(12))
				w.run(3 * time.Second)
				require.True(t, w.status(fresh).Latest)
				require.Equal(t, bundlepool.Safe, w.status(old[0]).State, "a batch does not wait either")
				w.run(10 * time.Second)
				for _, hash := range old {
					require.True(t, w.status(hash).Latest)
				}
			})
		})
	}
}

// After a restart, archived bundles are latest without a look at their blocks, run again after a reorg, and become safe.
func TestArchivedBundles(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.maxRecent = 8
		all := w.unbatched(100)
		before := w.status(all[50])
		w.crash()
		w.start()
		w.run(2 * time.Second)
		require.Equal(t, before, w.status(all[50]))

		w.l1.reorg(w.a().ref(before.Items[0].BlockNumber).L1Origin.Number)
		w.a().reset()
		w.b().reset()
		w.run(time.Minute)
		w.lockstep()
		require.Zero(t, w.status(all[0]).Undone)
		require.EqualValues(t, 1, w.status(all[50]).Undone)
		w.a().promote(w.a().head())
		w.b().promote(w.b().head())
		w.run(3 * time.Second)
		for nonce, hash := range all {
			st := w.status(hash)
			require.Equal(t, bundlepool.Safe, st.State)
			require.Equal(t, st.Items[1].BlockNumber, w.b().includes(enginefake.Tx(accounts[0], chainB, uint64(nonce))))
		}
	})
}

// A start reads the newest slots only: those since an idle pool was saved, or without its file those that are not final.
func TestStartReadsFewSlots(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.unbatched(1)
		for range 800 {
			w.run(time.Second)
			require.NoError(t, w.saveBundles())
		}
		w.crash()
		w.start()
		require.Less(t, w.ledger.read, 400)

		w.run(2 * time.Second)
		for _, c := range w.chains {
			require.NoError(t, w.ledger.Finalize(bg, c.id, c.head().ID()))
		}
		unsafe := w.goodBundle(1, 0)
		w.run(2 * time.Second)
		w.stop()
		require.NoError(t, os.Remove(filepath.Join(w.dir, "bundles")))
		w.start()
		require.Less(t, w.ledger.read, 700)
		require.Equal(t, bundlepool.Executed, w.status(unsafe).State)

		stopped, stop := context.WithCancel(bg)
		stop()
		require.ErrorIs(t, w.seq.restoreBundles(stopped), context.Canceled)
	})
}
