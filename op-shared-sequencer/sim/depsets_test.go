package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/interoptest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Upstream's verifier knows only one set. It replaces no block, and so has our safe heads.
func TestStockVerifiersAcceptEachSet(t *testing.T) {
	for i := range int64(4) {
		s := newSetsSim(setsSeed+i*families, nil)
		require.NoError(t, s.run())
		o := s.ops[slices.IndexFunc(s.ops, func(o *operator) bool { return o.lies == nil })]
		last := uint64(s.slot())
		sets := map[int]map[sequence.ChainID]*interoptest.Chain{}
		for _, id := range s.ids {
			if sets[s.setOf[id]] == nil {
				sets[s.setOf[id]] = map[sequence.ChainID]*interoptest.Chain{}
			}
			sets[s.setOf[id]][id] = blocksOf(t, o, id)
			last = min(last, o.drivers[id].head.Time)
		}
		require.Greater(t, len(sets), 1)
		for _, chains := range sets {
			judge := &interoptest.Judge{Activation: uint64(epoch.Unix()), Chains: chains}
			require.NoError(t, judge.Run(t, last).Stop(bg))
			require.Empty(t, judge.Invalidated)
		}
	}
}

func blocksOf(t *testing.T, o *operator, id sequence.ChainID) *interoptest.Chain {
	head := o.drivers[id].head
	chain := &interoptest.Chain{Genesis: uint64(epoch.Unix()), Interval: o.s.rollups[id].BlockTime, Blocks: make([]interoptest.Block, head.Number+1)}
	hash := head.Hash
	for number := range slices.Backward(chain.Blocks) {
		ref, err := o.engines[id].BlockByHash(bg, hash)
		require.NoError(t, err)
		receipts, err := o.engines[id].Receipts(bg, hash)
		require.NoError(t, err)
		chain.Blocks[number].Ref = eth.BlockRef(ref)
		for _, r := range receipts {
			chain.Blocks[number].Logs = append(chain.Blocks[number].Logs, r.Logs...)
		}
		hash = ref.ParentHash
	}
	return chain
}

// The simulation notices operators that take all chains for one set.
func TestSetsVerifiedAsOneAreFound(t *testing.T) {
	s := newSetsSim(setsSeed, nil)
	joint := (&sim{ids: s.ids}).dependencySet(s.ids[0])
	for i := range s.executorChains {
		s.executorChains[i].DependencySet = joint
	}
	require.ErrorContains(t, s.run(), "another dependency set")
}
