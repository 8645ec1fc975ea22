package fullpool

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func newPool() *bundlepool.Pool {
	return bundlepool.New(bundlepool.DefaultConfig(901), log.NewLogger(log.DiscardHandler()))
}

func TestCompletePoolIsNotWrapped(t *testing.T) {
	pool := newPool()
	for _, adapted := range []any{Adapt(pool), ForBuilder(pool), ForOutcomes(pool), ForChains(pool), ForSlots(pool)} {
		require.Same(t, pool, adapted)
	}
}

// foreign has one part beside what every pool has.
type foreign struct{ basicPool }

func (*foreign) Withholds(sequence.ChainID, common.Hash) bool { return true }

func TestForeignPoolIsAdaptedOnce(t *testing.T) {
	pool := Adapt(&foreign{newPool()})
	for _, adapted := range []any{Adapt(pool), ForBuilder(pool), ForOutcomes(pool), ForChains(pool), ForSlots(pool)} {
		require.Equal(t, pool, adapted)
	}
}

func TestForeignPoolKeepsWhatItHas(t *testing.T) {
	pool := Adapt(&foreign{newPool()})
	pool.Advance(7)
	require.EqualValues(t, 7, pool.Slot())
	require.True(t, pool.Withholds(901, common.Hash{1}))

	require.Empty(t, pool.Dropped(901))
	require.False(t, pool.Reorged(nil))
	require.Empty(t, pool.Unconfirmed(901, 0, nil))
	require.Empty(t, pool.Endings(bundlepool.Listing{}))
	require.False(t, pool.Count(nil, bundlepool.Turn{}))
	pool.RecallAt(1, nil)
}

// recalling shares endings, and lacks RecallAt.
type recalling struct {
	basicPool
	sharedEndings
	recalled []*sequence.Subblock
}

func (r *recalling) Recall(subblocks []*sequence.Subblock) { r.recalled = subblocks }

func TestRecallStandsInForRecallAt(t *testing.T) {
	pool, subblocks := new(recalling), []*sequence.Subblock{{Slot: 7}}
	Adapt(pool).RecallAt(3, subblocks)
	require.Equal(t, subblocks, pool.recalled)
}
