package sequencer

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The whole process restarts, and the engines have lost blocks unevenly.
func TestRestart(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(10 * time.Second)
		for i := range 4 {
			w.runTo(500 * time.Millisecond)
			a, b := w.a().head(), w.b().head()
			w.stop()
			w.a().engine.Crash(i * 3)
			w.b().engine.Crash(i)
			w.run(time.Duration(i) * 4 * time.Second)
			w.startSequencer()
			for _, c := range w.chains {
				head, err := c.engine.Head(bg)
				require.NoError(t, err)
				require.Equal(t, map[chainID]eth.BlockID{chainA: a.ID(), chainB: b.ID()}[c.id], head.ID(), "the node finds the engine as it was")
				c.startNode()
			}
			w.run(4 * time.Second)
			w.lockstep()
			require.Equal(t, a, w.a().ref(a.Number))
			require.Equal(t, b, w.b().ref(b.Number))
		}
	})
}

// A corrupt ledger can be deleted: the engines still have the blocks.
func TestLostLedger(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(10 * time.Second)
		a, b := w.a().head(), w.b().head()
		w.stop()
		require.NoError(t, os.RemoveAll(filepath.Join(w.dir, "ledger")))
		w.start()
		w.run(5 * time.Second)
		w.lockstep()
		require.Equal(t, a, w.a().ref(a.Number))
		require.Equal(t, b, w.b().ref(b.Number))
	})
}

// An engine that is down when the process starts holds no other chain back, and gets its lost blocks when it is back.
func TestStartWithoutAnEngine(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(5 * time.Second)
		w.runTo(500 * time.Millisecond)
		head := w.b().head()
		w.stop()
		w.b().engine.Crash(3)
		w.b().engine.SetDown(true)
		w.startSequencer()
		w.a().startNode()
		w.run(2 * time.Second)
		require.GreaterOrEqual(t, w.a().head().Time, uint64(w.now()))
		w.b().engine.SetDown(false)
		w.b().startNode()
		w.run(4 * time.Second)
		w.lockstep()
		require.Equal(t, head, w.b().ref(head.Number))
	})
}

// The bundle pool is older than the ledger after a crash. A bundle that was executed since does not run again.
func TestCrashAfterBundle(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(5 * time.Second)
		w.runTo(300 * time.Millisecond)
		hash, onA, onB := w.crossing(0, w.now()+60)
		require.NoError(t, w.pool.Save(filepath.Join(w.dir, "bundles")))
		w.run(1 * time.Second)
		st := w.status(hash)
		require.Equal(t, bundlepool.Executed, st.State)
		w.crash()
		w.start()
		w.run(3 * time.Second)
		w.lockstep()
		again := w.status(hash)
		require.Equal(t, bundlepool.Executed, again.State)
		require.Equal(t, st.Slot, again.Slot)
		require.Equal(t, st.Items[0].BlockNumber, w.a().includes(onA))
		require.Equal(t, st.Items[2].BlockNumber, w.b().includes(onB))
	})
}

// A process that ends in the middle of a slot goes on from the end of the last slot. It commits again what was
// agreed on since.
func TestRestartMidSlot(t *testing.T) {
	inSet(t, 2, 3, func(t *testing.T, s *set) {
		s.slot(0)
		last := s.slot(1)
		want := fmt.Appendf(nil, "agreement on %s", last[2].Hash())
		var subs []*sequence.Subblock
		for range 2 {
			s.ops[0].a().sendPlain(2)
			sub := s.propose(0)
			s.agree(sub)
			subs = append(subs, sub)
		}
		s.ops[1].crash()
		s.ops[1].start()
		s.ops[1].run(3 * time.Second)
		require.Equal(t, want, s.ops[1].seq.Agreed())
		for _, sub := range subs {
			require.NoError(t, s.ops[1].seq.Commit(bg, sub, nil))
		}
		sub := s.propose(1)
		s.agree(sub)
		require.True(t, sub.Last())
		s.same()
	})
}
