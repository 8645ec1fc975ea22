package audit

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestEmptied(t *testing.T) {
	steps := []sequence.Step{fill(chainA, call(chainA, 1, 0, 2), call(chainA, 2, 0, 1))}
	audit := func(subblocks ...[]sequence.Step) *Report {
		w := newWorld(t)
		w.slot(subblocks...)
		r := w.records[0]
		o := &r.Subblocks[0].Openings[0]
		reseal(r, chainA, payload(first, o, o.Deposits))
		return w.audit(Config{})
	}

	r := audit(steps, nil)
	require.False(t, r.OK, "confirmations were broken")
	require.Empty(t, r.Violations, "by no leader")
	require.Equal(t, []Emptied{{Slot: first, Chain: chainA, Block: 11, Transactions: 2}}, r.Emptied)

	r = audit(nil, steps)
	require.Empty(t, r.Emptied, "the sealing leader could have left its own steps out")
	require.Equal(t, KindTransactions, r.Violations[0].Kind)
}
