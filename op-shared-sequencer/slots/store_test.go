package slots

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// agreedBundles is a pool that calls a function with the results it is given.
type agreedBundles struct {
	Bundles
	agreed func(ran map[common.Hash]bundlepool.Ran)
}

func (b agreedBundles) Agreed(_ []*sequence.Subblock, ran map[common.Hash]bundlepool.Ran) []common.Hash {
	b.agreed(ran)
	return nil
}

// While the pool reads the results of a subblock, the operator's next one may run a block of the slot again.
func TestResultsWhileTheSlotGoesOn(t *testing.T) {
	sl := new(Slot)
	calls := 0
	sl.env = &Env{Builder: builder.New(builder.Config{}), Bundles: agreedBundles{agreed: func(ran map[common.Hash]bundlepool.Ran) {
		calls++
		sl.record([]engine.TxResult{{Hash: common.Hash{2}}})
		require.Len(t, ran, 1)
	}}}
	sl.record([]engine.TxResult{{Hash: common.Hash{1}}})
	c := &Candidate{slot: sl, Subblock: &sequence.Subblock{Steps: []sequence.Step{{Chain: 901, Bundle: common.Hash{3}}}}}
	sl.env.announcing().recordOutcomes(c)
	require.Equal(t, 1, calls)
}
