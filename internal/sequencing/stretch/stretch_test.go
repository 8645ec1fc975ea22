package stretch

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
)

// drawn are steps with what a voter that runs them one by one reads.
type drawn struct {
	steps               []sequence.Step
	works               []int // their first steps
	closers, conditions []int
}

func draw(t *rapid.T) (d drawn) {
	for n := range rapid.IntRange(1, 12).Draw(t, "works") {
		home, bundle, first := sequence.ChainID(rapid.IntRange(1, 2).Draw(t, "home")), common.Hash{byte(n + 1)}, len(d.steps)
		add := func(st sequence.Step) {
			for range rapid.IntRange(1, 2).Draw(t, "transactions") {
				kind := rapid.SampledFrom([]byte{2, 2, 2, 2, 2, types.SetCodeTxType}).Draw(t, "type")
				st.Transactions = append(st.Transactions, []byte{kind, byte(len(d.steps)), byte(len(st.Transactions))})
			}
			d.steps = append(d.steps, st)
		}
		d.works = append(d.works, first)
		switch rapid.SampledFrom([]string{"fill", "bracket", "bracket", "conditions", "rebate"}).Draw(t, "work") {
		case "fill":
			add(sequence.Step{Chain: home})
		case "bracket":
			add(sequence.Step{Chain: home, Bundle: bundle, Carrier: true})
			add(sequence.Step{Chain: home, Bundle: bundle, Sync: true})
			add(sequence.Step{Chain: home, Bundle: bundle, Carrier: true})
			add(sequence.Step{Chain: 3 - home, Bundle: bundle, Carrier: true})
			d.closers = append(d.closers, first+sequence.BracketClose)
		case "conditions":
			add(sequence.Step{Chain: home, Bundle: bundle, Terms: &sequence.Terms{Conditions: []sequence.Condition{{Chain: 3 - home}}}})
			add(sequence.Step{Chain: 3 - home, Bundle: bundle})
			d.conditions = append(d.conditions, first+1)
		case "rebate":
			add(sequence.Step{Chain: home, Bundle: bundle, Terms: &sequence.Terms{Rebate: 1}})
		}
	}
	return d
}

func TestStretchesHideNothingFromTheRules(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := draw(t)
		unknown := map[int]bool{}
		for i, is := range Closers(d.steps) {
			unknown[i] = is
		}
		require.Len(t, unknown, len(d.closers))
		// A forecast's steps come in pieces.
		cut := rapid.SampledFrom(d.works).Draw(t, "cut")
		for _, chain := range []sequence.ChainID{1, 2} {
			var want, got [][]byte
			for _, st := range d.steps {
				if st.Chain == chain {
					want = append(want, st.Transactions...)
				}
			}
			read := -1 // how many of the chain's transactions had run when a closer was last read
			for _, s := range slices.Concat(Split(d.steps[:cut], chain, 0), Split(d.steps, chain, cut)) {
				ran := len(got)
				for _, i := range s.Steps {
					st := d.steps[i]
					if unknown[i] {
						require.Equal(t, s.Steps[0], i, "the read has one place, wherever the forecast was cut")
						read = ran
					}
					if slices.Contains(d.closers, i) {
						require.False(t, slices.ContainsFunc(want[read:ran], authorizes), "step %d", i)
					}
					if slices.Contains(d.conditions, i) || st.Rebate() > 0 {
						require.Equal(t, s.Steps[0], i)
					}
					require.Equal(t, isBundled(st), isBundled(s.Joined))
					ran += len(st.Transactions)
				}
				if isBundled(s.Joined) {
					require.LessOrEqual(t, len(s.Joined.Transactions), MostBundled)
				}
				got = append(got, s.Joined.Transactions...)
			}
			require.Equal(t, want, got)
		}
	})
}
