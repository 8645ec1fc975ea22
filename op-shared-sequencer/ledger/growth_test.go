package ledger

import (
	"math/rand"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/growth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func BenchmarkGrowth(b *testing.B) {
	const window = 1000
	dir := filepath.Join(b.TempDir(), "ledger")
	l := open(b, dir, WithSegmentSize(1<<20))
	rng := rand.New(rand.NewSource(1))
	growth.Measure(b, "slot", window, func(n int) {
		require.NoError(b, l.Append(b.Context(), benchRecord(b, l, sequence.Slot(1000+n), rng)))
		for _, chain := range []sequence.ChainID{chainA, chainB} {
			if head, _, _ := l.Head(chain); n > window {
				require.NoError(b, l.Prune(b.Context(), chain, head.Number-window))
			}
		}
	}, dir)
}
