package contradiction

import (
	"iter"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// record is a slot with a block of that number on chains 1 and 2, and a bundle over both that is named after it.
func record(number, parent, hash byte) *ledger.Record {
	sub := &sequence.Subblock{Slot: sequence.Slot(number)}
	for _, id := range []sequence.ChainID{1, 2} {
		sub.Openings = append(sub.Openings, sequence.Opening{Chain: id, ParentHash: common.Hash{parent}, ParentNumber: uint64(number - 1)})
		sub.Steps = append(sub.Steps, sequence.Step{Chain: id, Bundle: common.Hash{number}, Transactions: [][]byte{{1}}})
		sub.Seals = append(sub.Seals, sequence.Seal{Chain: id, BlockHash: common.Hash{hash}, Number: uint64(number)})
	}
	return &ledger.Record{Subblocks: []*sequence.Subblock{sub}}
}

func TestJournal(t *testing.T) {
	dir, now := t.TempDir(), time.Unix(1_800_000_000, 0)
	// Block 6 has a deferred seal. Block 8 is on another branch.
	records := []*ledger.Record{record(5, 4, 5), record(6, 5, 0), record(7, 6, 7), record(8, 77, 78)}
	slots := func(sequence.Slot) iter.Seq2[*ledger.Record, error] {
		return func(yield func(*ledger.Record, error) bool) {
			for _, r := range records {
				if !yield(r, nil) {
					return
				}
			}
		}
	}
	open := func() *Journal {
		j, err := Open(dir, slots, func() time.Time { return now })
		require.NoError(t, err)
		return j
	}
	add := func(chain sequence.ChainID, r *ledger.Record) {
		require.NoError(t, open().Add(t.Context(), chain, r, eth.BlockID{Hash: common.Hash{0xdd}, Number: uint64(r.Slot())}, eth.BlockID{Number: 40}))
	}
	add(1, records[0])
	add(1, records[0]) // derived again
	s, _ := open().Recent(1)
	require.Equal(t, []common.Hash{{5}, {6}, {7}}, s.Split)
	require.Contains(t, s.String(), "3 agreed blocks, from block 5 on (L1 block 40")

	add(2, records[2])
	j := open()
	s, _ = j.Recent(1)
	require.Equal(t, []common.Hash{{5}, {6}}, s.Split, "a bundle that has lost all its blocks is not split")

	now = now.Add(recentFor)
	_, reported := j.Recent(1)
	require.False(t, reported)
	all, err := Read(dir)
	require.NoError(t, err)
	require.Len(t, all, 2)

	now = now.Add(keptFor)
	add(1, records[3])
	all, err = Read(dir)
	require.NoError(t, err)
	require.Len(t, all, 1)

	require.NoError(t, os.WriteFile(filepath.Join(dir, dirName, "cut.json"), []byte("{"), 0o600))
	_, err = Read(dir)
	require.ErrorContains(t, err, "cut.json")
}
