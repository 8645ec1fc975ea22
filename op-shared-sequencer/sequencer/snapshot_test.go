package sequencer

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// A fetched ledger begins above an engine's head, and has no payloads. Nothing is built on that head. Once
// derivation has reached the ledger, the agreed blocks are made from their subblocks.
func TestEngineBelowASnapshot(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const safe = 10
		w.start()
		w.run(2 * safe * time.Second)
		w.runTo(300 * time.Millisecond)
		b := w.b()
		head := b.head()
		w.stop()

		dir := filepath.Join(w.dir, "ledger")
		require.NoError(t, os.RemoveAll(dir))
		fetched, err := ledger.Open(dir, testflags.Log(t))
		require.NoError(t, err)
		for _, r := range w.agreed[safe:] {
			require.NoError(t, fetched.Adopt(bg, &ledger.Record{Subblocks: r.Subblocks}))
		}
		require.NoError(t, fetched.Close())
		onL1 := w.agreed[:safe]
		b.engine.Crash(int(head.Number - 2))

		w.start()
		w.run(w.cfg.Grace + 3*time.Second)
		require.Less(t, b.head().Number, uint64(safe))
		require.NotContains(t, w.seq.Ready(), chainB)
		for _, r := range onL1 {
			env := r.Payloads[chainB]
			require.NoError(t, b.engine.Import(bg, env))
			require.NoError(t, b.engine.SetHead(bg, env.ExecutionPayload.BlockHash, common.Hash{}, common.Hash{}))
		}
		b.reset()
		w.run(5 * time.Second)
		w.lockstep()
		require.Equal(t, head, b.ref(head.Number))
	})
}
