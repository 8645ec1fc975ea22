package ledger

import (
	"context"
	"encoding/binary"
	"maps"
	"math/rand"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/growth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func hashOf(branch, number uint64) (h common.Hash) {
	binary.BigEndian.PutUint64(h[:], branch)
	binary.BigEndian.PutUint64(h[8:], number)
	return h
}

// The figure is that of docs/hardware.md. It holds also after the retention has passed several times.
func TestIndexMemory(t *testing.T) {
	const kept, chains = 120_000, 5
	empty, s := growth.LiveHeap(), newState()
	for n := uint64(1); n <= 2*kept; n++ {
		idx := &slotIndex{Slot: sequence.Slot(n), Last: hashOf(0, n)}
		for c := range sequence.ChainID(chains) {
			idx.Openings = append(idx.Openings, openingIndex{c, hashOf(1, n-1), n})
			idx.Payloads = append(idx.Payloads, payloadIndex{Chain: c, Hash: hashOf(1, n), Parent: hashOf(1, n-1), Number: n})
			if n%256 == 0 && n > kept {
				s.prune(pruneBody{c, n - kept})
			}
		}
		s.addSlot(idx, frameAt{})
	}
	used := growth.LiveHeap() - empty
	t.Logf("%d records take %d MB", len(s.entries), used/1e6)
	require.InDelta(t, kept, len(s.entries), 257)
	require.Less(t, used, int64(14e6+chains*12e6))
	runtime.KeepAlive(s)
}

// Ancestor and Builds answer as a walk over all logged blocks would, while the head jumps between branches.
func TestIndexAgainstWalk(t *testing.T) {
	t.Parallel()
	type logged struct {
		parent common.Hash
		slot   sequence.Slot
	}
	for _, seed := range testflags.Seeds(30) {
		rng, l := rand.New(rand.NewSource(seed)), newLedger("", quiet)
		s, head := l.state, eth.BlockID{Hash: hashOf(0, 10), Number: 10}
		held, built, all := map[common.Hash]logged{}, map[common.Hash]logged{}, []eth.BlockID{head}
		s.advance(rewindBody{Chain: chainA, Hash: head.Hash, Number: head.Number})
		for slot := sequence.Slot(1); slot < 1000; slot++ {
			switch action := rng.Intn(20); action {
			case 0, 1:
				head = all[max(0, len(all)-1-rng.Intn(12))]
				s.rewind(rewindBody{Chain: chainA, Hash: head.Hash, Number: head.Number})
				delete(built, head.Hash)
			case 2:
				s.prune(pruneBody{chainA, head.Number - min(head.Number, uint64(rng.Intn(40)))})
				pruned := func(_ common.Hash, b logged) bool { return b.slot < s.entries[0].slot }
				maps.DeleteFunc(held, pruned)
				maps.DeleteFunc(built, pruned)
			default:
				p := payloadIndex{Chain: chainA, Hash: hashOf(uint64(slot), head.Number+1), Parent: head.Hash, Number: head.Number + 1}
				idx := &slotIndex{Slot: slot, Openings: []openingIndex{{chainA, p.Parent, p.Number}}}
				if action < 7 { // the block is made after its slot
					s.addSlot(idx, frameAt{})
					s.made(madeIndex{slot, p}, frameAt{})
				} else {
					idx.Payloads = []payloadIndex{p}
					s.addSlot(idx, frameAt{})
				}
				held[p.Hash], built[p.Parent] = logged{p.Parent, slot}, logged{slot: slot}
				head = eth.BlockID{Hash: p.Hash, Number: p.Number}
				all = append(all, head)
			}
			want := head
			for reached := true; reached; {
				got, ok := l.Ancestor(chainA, want.Number)
				if !ok || got != want {
					t.Fatalf("seed %d, slot %d: ancestor %s, expected %s", seed, slot, got, want)
				}
				_, reached = held[want.Hash]
				want = eth.BlockID{Hash: held[want.Hash].parent, Number: want.Number - 1}
			}
			_, ok := l.Ancestor(chainA, want.Number)
			require.False(t, ok, "seed %d, slot %d", seed, slot)
			some := all[max(0, len(all)-1-rng.Intn(80))].Hash
			require.Equal(t, built[some].slot > 0, l.Builds(chainA, some), "seed %d, slot %d", seed, slot)
		}
	}
}

func checkAll(l *Ledger) error {
	for {
		if found, err := l.CheckNext(); !found || err != nil {
			return err
		}
	}
}

// summarized makes a closed log of several segments with summaries.
func summarized(t *testing.T) (dir string, records []*Record) {
	dir = t.TempDir()
	l := open(t, dir, WithSegmentSize(8<<10))
	records = fill(t, l, 100, 112)
	require.NoError(t, checkAll(l))
	require.NoError(t, l.Close())
	return dir, records
}

func TestDamageBehindSummaryIsFoundLater(t *testing.T) {
	t.Parallel()
	dir, _ := summarized(t)
	path := filepath.Join(dir, segmentName(1))
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	data[len(data)-1] ^= 1
	require.NoError(t, os.WriteFile(path, data, 0o600))
	_, err = Open(dir, quiet)
	require.ErrorIs(t, err, ErrCorrupt, "tools read everything")

	l := open(t, dir, WithSummaries()) // so it has not read the segment
	require.ErrorIs(t, checkAll(l), ErrCorrupt)
	require.NoError(t, l.Close())
	_, err = Open(dir, quiet, WithSummaries())
	require.ErrorIs(t, err, ErrCorrupt)
}

func TestBadSummaryIsIgnored(t *testing.T) {
	t.Parallel()
	dir, records := summarized(t)
	path := filepath.Join(dir, segmentName(1)+summarySuffix)
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	other, _ := summarized(t)
	foreign, err := os.ReadFile(filepath.Join(other, filepath.Base(path)))
	require.NoError(t, err)
	bad := [][]byte{foreign, nil}
	for _, seed := range testflags.Seeds(100) {
		at, flipped := rand.New(rand.NewSource(seed)).Intn(len(whole)), slices.Clone(whole)
		flipped[at] ^= 1
		bad = append(bad, flipped, whole[:at])
	}
	for _, data := range bad {
		require.NoError(t, os.WriteFile(path, data, 0o600))
		l := open(t, dir, WithSummaries())
		got, err := l.Get(100)
		require.NoError(t, err)
		equalRecord(t, records[0], got)
		require.NoError(t, checkAll(l))
		require.NoError(t, l.Close())
		mended, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, whole, mended)
	}
}

func TestSummariesArePruned(t *testing.T) {
	t.Parallel()
	dir, _ := summarized(t)
	l := open(t, dir, WithSummaries())
	require.NoError(t, l.Prune(t.Context(), chainA, 100))
	require.NoError(t, l.Prune(t.Context(), chainB, 100))
	left, err := filepath.Glob(filepath.Join(dir, "*"+summarySuffix))
	require.NoError(t, err)
	require.Empty(t, left)
}

func TestOpenStops(t *testing.T) {
	t.Parallel()
	dir, _ := summarized(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := OpenContext(ctx, dir, quiet)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, 13, open(t, dir).Stats().Records)
}
