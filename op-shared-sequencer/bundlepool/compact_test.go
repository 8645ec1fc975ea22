package bundlepool

import (
	"math/rand/v2"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func TestSavesGoOnDuringCompaction(t *testing.T) {
	t.Parallel()
	for _, seed := range testflags.Seeds(10) {
		p, rng, round := newSavedPool(t, Config{}), rand.New(rand.NewPCG(uint64(seed), 0)), 0
		stored := func() {
			data, err := os.ReadFile(p.file)
			require.NoError(t, err)
			requireStored(t, p.Pool, data)
		}
		work := func() {
			for range 3 {
				round++
				busy(t, p.Pool, rng, round)
				p.version++ // a new slot alone is no reason to save
				p.save()
				stored()
			}
		}
		for range 4 {
			work()
			require.Nil(t, p.store.beginCompaction(p.file), "the changes are short")
			p.store.disk.snapshotSize -= minCompact * 3 / 4
			c := p.store.beginCompaction(p.file)
			work()
			next, err := newDisk(p.file+compactSuffix, c)
			require.NoError(t, err)
			work()
			require.NoError(t, p.store.finishCompaction(p.file, next))
			stored()
		}
	}
}

func TestCompactionSparesSave(t *testing.T) {
	t.Parallel()
	p, compactions := newSavedPool(t, Config{}), 0
	p.save()
	for range 80 {
		before := p.store.disk
		p.execute(1, 50)
		require.Same(t, before, p.store.disk, "Save only appends")
		require.NoError(t, p.Compact(p.file))
		if p.store.disk != before {
			compactions++
		}
	}
	require.Positive(t, compactions)
	p.start(p.cfg)
	require.Equal(t, 80*50, p.Stats().Executed)
}
