package forecast

import (
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var leader = common.Address{1}

// told streams a subblock's steps, one at a time.
func told(sub *sequence.Subblock) (fragments []Fragment, whole bool) {
	now := time.Unix(1e9, 0)
	teller := NewTeller(sub, func() time.Time { return now }, func(f Fragment) { fragments = append(fragments, f) })
	for _, st := range sub.Steps {
		for some := range slices.Chunk(st.Transactions, 2) {
			teller.Add(sequence.Step{Chain: st.Chain, Transactions: some})
			teller.Send()
			now = now.Add(leastPause / 2)
		}
	}
	whole = teller.End(sub.Steps, End{})
	return fragments, whole
}

func drawSubblock(rng *rand.Rand, txBytes int) *sequence.Subblock {
	sub := &sequence.Subblock{Slot: 7, Index: 1}
	for range 1 + rng.Intn(6) {
		st := sequence.Step{Chain: sequence.ChainID(1 + rng.Intn(3))}
		for range 1 + rng.Intn(9) {
			tx := make([]byte, 1+rng.Intn(txBytes))
			rng.Read(tx)
			st.Transactions = append(st.Transactions, tx)
		}
		sub.Steps = append(sub.Steps, st)
	}
	return sub
}

func TestFragmentsInAnyOrder(t *testing.T) {
	for seed := range int64(100) {
		rng := rand.New(rand.NewSource(seed))
		sub := drawSubblock(rng, MaxFragmentBytes)
		fragments, whole := told(sub)
		require.True(t, whole)
		var in Inbox
		var f *Forecast
		for _, i := range rng.Perm(2 * len(fragments)) { // each comes twice
			in.Take(leader, fragments[i/2])
			f = in.Stream(leader, sub.Parent).Forecast()
			require.True(t, f == nil || f.LeadsTo(sub), "seed %d", seed)
		}
		require.NotNil(t, f.End)
		for chain := range sequence.ChainID(4) {
			require.Equal(t, sub.Transactions(chain), (&sequence.Subblock{Steps: f.Steps}).Transactions(chain))
		}
		for name, change := range map[string]func(*sequence.Subblock){
			"more steps":  func(s *sequence.Subblock) { s.Steps = slices.Concat(s.Steps, s.Steps[:1]) },
			"fewer steps": func(s *sequence.Subblock) { s.Steps = s.Steps[1:] },
			"other slot":  func(s *sequence.Subblock) { s.Slot++ },
			"openings":    func(s *sequence.Subblock) { s.Openings = []sequence.Opening{{}} },
			"seals":       func(s *sequence.Subblock) { s.Seals = []sequence.Seal{{}} },
			"envelopes":   func(s *sequence.Subblock) { s.Lane = &sequence.Lane{Verdicts: []sequence.Verdict{{}}} },
		} {
			other := *sub
			change(&other)
			require.False(t, f.LeadsTo(&other), name)
		}
	}
}

func TestStreamsAreBounded(t *testing.T) {
	step := sequence.Step{Chain: 1, Transactions: [][]byte{make([]byte, MaxBytes/4-100)}}
	for steps, fits := range map[int]bool{4: true, 5: false} {
		_, whole := told(&sequence.Subblock{Steps: slices.Repeat([]sequence.Step{step}, steps)})
		require.Equal(t, fits, whole)
	}
	var tiny Inbox
	tiny.Take(leader, Fragment{Data: append(encode(Header{}), encode(part{Steps: []sequence.Step{{Transactions: make([][]byte, maxItems)}}})...)})
	require.Empty(t, tiny.Stream(leader, common.Hash{}).Forecast().Steps)
	for size, want := range map[int]int{1: maxFragments - 1, MaxBytes/4 - 100: 4} {
		var in Inbox
		in.Take(leader, Fragment{Data: encode(Header{})})
		data := encode(part{Steps: []sequence.Step{{Transactions: [][]byte{make([]byte, size)}}}})
		for i := range uint64(2 * maxFragments) {
			in.Take(leader, Fragment{Index: 1 + i, Data: data})
		}
		require.Len(t, in.Stream(leader, common.Hash{}).Forecast().Steps, want)
	}
}

// However a stream's bytes are cut, a voter reads the same forecast.
func FuzzStream(f *testing.F) {
	fragments, _ := told(drawSubblock(rand.New(rand.NewSource(1)), 8))
	var valid []byte
	for _, fragment := range fragments {
		valid = append(valid, fragment.Data...)
	}
	f.Add(valid, uint8(3))
	f.Fuzz(func(t *testing.T, data []byte, size uint8) {
		data = data[:min(len(data), maxFragments)]
		read := func(size int) (last *Forecast) {
			var in Inbox
			for i, piece := range slices.Collect(slices.Chunk(data, size)) {
				in.Take(leader, Fragment{Index: uint64(i), Data: piece})
				last = in.Stream(leader, common.Hash{}).Forecast()
			}
			return last
		}
		whole := read(maxFragments)
		require.Equal(t, whole, read(1+int(size)))
		if whole != nil {
			_, _ = whole.Subblock([]sequence.ChainID{1, 2, 3})
		}
	})
}

// Voters pass on what they get. So one that the leader has misled ends the stream for all.
func TestTwoFragmentsWithOneIndex(t *testing.T) {
	sub := drawSubblock(rand.New(rand.NewSource(1)), MaxFragmentBytes)
	fragments, _ := told(sub)
	other := fragments[0]
	other.Data = []byte{1}
	var in Inbox
	for _, f := range slices.Insert(fragments, 1, other) {
		in.Take(leader, f)
	}
	require.Nil(t, in.Stream(leader, sub.Parent).Forecast())
}
