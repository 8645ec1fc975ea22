package sequencer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

func (s *set) setParams(assignments ...string) {
	p, err := protocol.Default().With(assignments...)
	require.NoError(s.t, err)
	for _, w := range s.ops {
		require.NoError(s.t, w.seq.SetParams(p))
	}
}

func TestParamsApplyFromTheNextSlot(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		require.Zero(t, s.slot(0)[0].Version)
		s.ops[0].seq.Lead(nil) // a draft with the old rules
		s.setParams("subblocks-per-slot=3", "refunds=backrun-rebate")
		hash, _ := s.ops[0].rebateBundle()
		first := s.propose(0)
		require.Equal(t, protocol.Highest(), first.Version)
		require.Equal(t, hash, first.Steps[0].Bundle)
		require.Equal(t, sequence.BundleStep, first.Steps[0].Kind)

		old := clone(t, first)
		old.Version = 0
		require.ErrorIs(t, s.ops[1].seq.Verify(bg, old), slots.ErrOutOfPlace)
		unstated := clone(t, first)
		unstated.Steps[0].Kind = 0
		require.ErrorIs(t, s.ops[1].seq.Verify(bg, unstated), slots.ErrPlace)
		s.agree(first)
		require.Len(t, s.slot(1), 2)

		s.setParams("subblocks-per-slot=2")
		require.Len(t, s.slot(0), 2)
		s.ops[0].seq.SealAtOnce(true)
		require.Len(t, s.slot(0), 1)
		require.Len(t, s.slot(1), 2)
		s.same()
	})
}

// In version 1 a dishonest leader makes the next one's subblock empty.
func TestALieCostsNoOtherTurn(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		s.slot(0)
		s.setParams()
		honest := s.ops[1]
		honest.goodBundle(1, 0)
		lie := clone(t, s.propose(0))
		lie.Results[0].GasUsed++
		require.Error(t, honest.seq.Verify(bg, lie))
		own := s.propose(1)
		require.NotEmpty(t, own.Steps)

		honest.run(honest.cfg.Grace)
		require.False(t, honest.seq.Retry(own))
		require.True(t, honest.seq.slots.Pacer.Bare(), "after a whole cycle of leaders has failed, also while it looks for a disputed chain")
	})
}
