package audit

import (
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// slotWith adds a slot of one subblock, with parameters.
func (w *world) slotWith(steps []sequence.Step, assignments ...string) {
	p, err := protocol.Default().With(assignments...)
	require.NoError(w.t, err)
	w.slot(slices.Clone(steps))
	sub := w.records[len(w.records)-1].Subblocks[0]
	sub.Version = p.Version
	for _, work := range slices.Collect(sequence.Works(sub.Steps)) {
		sequence.SetKind(work.Steps, work.Kind, p.Version)
	}
	w.last, w.votes.heights[len(w.votes.heights)-1].Params = sub.Hash(), p
}

func TestOrderingComesFromTheLedger(t *testing.T) {
	low, high := call(chainA, 3, 0, 1), call(chainA, 4, 0, 9)
	lowFirst := []sequence.Step{bundle(1, chainA, call(chainA, 1, 0, 10)), bundle(2, chainA, call(chainA, 2, 0, 1000)), fill(chainA, low, high)}
	w := newWorld(t)
	w.slotWith(lowFirst, "version=2")
	w.slotWith(lowFirst, "order=fcfs", "bundles.order=auction", "bundles.share=30")
	w.slotWith(lowFirst)
	w.slotWith(lowFirst)
	expect := func(cfg Config, violated, outbid []sequence.Slot) *Report {
		t.Helper()
		r := w.audit(cfg)
		var got [2][]sequence.Slot
		for _, v := range r.Violations {
			require.Equal(t, KindOrder, v.Kind, v.Text)
			got[0] = append(got[0], v.Slot-first)
		}
		for _, o := range r.Outbid {
			got[1] = append(got[1], o.Slot-first)
		}
		require.Equal(t, [2][]sequence.Slot{violated, outbid}, got)
		return r
	}
	r := expect(Config{}, []sequence.Slot{0, 2, 3}, []sequence.Slot{1})
	require.Equal(t, []Ordering{
		{protocol.Ordering{Order: "fcfs", BundleOrder: "auction", BundleShare: 30}, first + 1, first + 1, false},
		{protocol.Default().Ordering(), first + 2, first + 3, true},
	}, r.Orderings)
	r = expect(Config{Rule: FCFS{}, Auction: true}, []sequence.Slot{2, 3}, []sequence.Slot{0, 1})
	require.Equal(t, "fcfs/priority", r.Order)
	expect(Config{Rule: FCFS{}, PriorityAccounts: map[common.Address]bool{crypto.PubkeyToAddress(key(3).PublicKey): true}}, nil, []sequence.Slot{1})
	seen := Seen{{chainA, hashOf(high)}: time.Unix(1, 0), {chainA, hashOf(low)}: time.Unix(2, 0)}
	r = expect(Config{From: first + 1, To: first + 1, Seen: seen}, nil, []sequence.Slot{1})
	require.EqualValues(t, 1, r.Leaders[0].OutOfOrder)

	r, err := Run(t.Context(), w.all(), Config{Agreement: &w.votes})
	require.NoError(t, err)
	require.True(t, r.OK, "without a rule nothing is checked")

	w.records[1].Agreement = nil                  // an operator that is alone has only flags
	w.votes.heights[2].Params = protocol.Params{} // unknown
	expect(Config{}, []sequence.Slot{0, 1, 3}, nil)
}

// The oldest bundle waits while one that pays less, one that pays more and one on another chain run.
func TestWaitingForRoomIsNoViolation(t *testing.T) {
	waited := bundle(1, chainA, call(chainA, 1, 0, 1000))
	others := []sequence.Step{
		bundle(2, chainA, pays(chainA, 2, 0)), bundle(3, chainA, call(chainA, 3, 0, 1e6)), bundle(4, chainB, call(chainB, 4, 0, 0)), fill(chainA, call(chainA, 5, 0, 1)),
	}
	seen := Seen{}
	for id := byte(1); id <= 4; id++ {
		seen[seenKey{0, common.Hash{id}}] = time.Unix(int64(id), 0)
	}
	for _, order := range []string{"bundles.order=arrival", "bundles.order=auction"} {
		w := newWorld(t)
		w.slotWith(slices.Concat(others[:3], []sequence.Step{waited}), order)
		w.slotWith(slices.Concat(others, []sequence.Step{waited}), order)
		w.slotWith(others, order)
		w.slotWith([]sequence.Step{waited}, order)
		require.Empty(t, w.audit(Config{Seen: seen}).Violations)
		for _, l := range w.audit(Config{Seen: seen, From: first + 1}).Leaders {
			require.Zero(t, l.BundleArrival.Inverted, "after the fills, or in a later subblock, it is not even compared")
		}
	}
}
