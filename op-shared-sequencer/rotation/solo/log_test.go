package solo

import (
	"math/rand"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable/crashdisk"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// openSlot makes the first subblocks of a slot.
func openSlot(slot sequence.Slot, parent common.Hash, n int) (out []*sequence.Subblock) {
	for i := range uint64(n) {
		sub := &sequence.Subblock{
			Slot: slot, Index: i, Parent: parent, Results: []sequence.Result{{Chain: 901, Transactions: i + 1}},
			Steps: []sequence.Step{{Chain: 901, Transactions: [][]byte{make([]byte, 300)}}},
		}
		if i == 0 {
			sub.Openings = []sequence.Opening{{Chain: 901, ParentNumber: uint64(slot)}}
		}
		out = append(out, sub)
		parent = sub.Hash()
	}
	return out
}

func unnoted(err error) error { return err }

func fill(t *testing.T, disk Disk, last common.Hash, subs []*sequence.Subblock) (l *Log, written int) {
	l, err := OpenLog(disk, "log", last, unnoted)
	require.NoError(t, err)
	for _, sub := range subs {
		if l.append(sub) != nil {
			break
		}
		written++
	}
	return l, written
}

// The machine dies in each operation, on the files of a longer slot. What was written is there, and nothing of that slot.
func TestLogCrashes(t *testing.T) {
	last := common.Hash{2}
	subs := openSlot(8, last, 3)
	for seed := range int64(20) {
		for op, written := 1, 0; written < len(subs); op++ {
			disk := crashdisk.New(rand.New(rand.NewSource(seed)))
			fill(t, disk, common.Hash{1}, openSlot(7, common.Hash{1}, 5))
			disk.CrashAt = disk.Ops + op
			_, written = fill(t, disk, last, subs)
			l, _ := fill(t, disk.Crashed(), last, nil)
			require.Contains(t, []int{written, written + 1}, l.Len(), "seed %d, operation %d", seed, op)
			for i, sub := range l.subblocks {
				require.Equal(t, subs[i].Hash(), sub.Hash())
			}
		}
	}
}

func TestLogDamaged(t *testing.T) {
	disk := crashdisk.New(rand.New(rand.NewSource(1)))
	fill(t, disk, common.Hash{}, openSlot(7, common.Hash{}, 2))
	whole := disk.Content("log/1")
	for at := range whole {
		flipped := append([]byte(nil), whole...)
		flipped[at] ^= 1
		for _, damaged := range [][]byte{flipped, whole[:at]} {
			disk.Put("log/1", damaged)
			_, err := OpenLog(disk, "log", common.Hash{}, unnoted)
			require.ErrorContains(t, err, "reading log/1 (move log away", "byte %d", at)
		}
	}
}

// The slot that took the place of an abandoned one is closed, with its own blocks.
func TestClosing(t *testing.T) {
	abandoned := openSlot(9, common.Hash{}, 2)
	open := openSlot(7, abandoned[1].Hash(), 3)
	l, _ := fill(t, crashdisk.New(rand.New(rand.NewSource(1))), common.Hash{}, append(abandoned, open...))
	sub := l.closing()
	require.NoError(t, sub.Check())
	require.Equal(t, &sequence.Subblock{
		Slot: 7, Index: 3, Parent: open[2].Hash(), Results: open[2].Results, Seals: []sequence.Seal{{Chain: 901, Number: 8}},
	}, sub)
	require.NoError(t, l.append(sub))
	require.Nil(t, l.closing())
}
