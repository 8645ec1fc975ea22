package sequencer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// A leader signs once. Who has refused the content of a proposal does not risk its own signature on content.
func TestBareAfterRefusal(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		for _, w := range s.ops {
			w.a().sendPlain(2)
		}
		bad := clone(t, s.propose(0))
		bad.Results[0].GasUsed++
		require.ErrorIs(t, s.ops[1].seq.Verify(bg, bad), slots.ErrResult)
		require.Empty(t, s.slot(1)[0].Steps)
		require.Len(t, s.slot(1)[0].Steps, 1)
	})
}

// In the middle of a slot, each half of the set stops another chain. The slot still ends.
func TestOperatorsLackDifferentChains(t *testing.T) {
	inSet(t, 2, 2, func(t *testing.T, s *set) {
		s.slot(0)
		s.agree(s.propose(0))
		for i, w := range s.ops {
			_, err := w.chains[i].node.seq.Stop(bg)
			require.NoError(t, err)
		}
		require.Error(t, s.ops[1].seq.Verify(bg, s.propose(0)))
		sub := s.propose(1)
		s.ops[0].run(s.ops[0].cfg.Grace)
		s.agree(sub)
		require.True(t, sub.Seals[0].Deferred() && sub.Seals[1].Deferred())
	})
}

// The ledger could not store a slot of any size, and a commit that fails ends the process.
func TestSlotTooLarge(t *testing.T) {
	inSet(t, 3, 2, func(t *testing.T, s *set) {
		s.slot(0)
		first := s.propose(0)
		require.NoError(t, s.ops[0].seq.Commit(bg, first, nil))
		s.ops[0].a().sendPlain(5)
		second := s.propose(0)
		for short, want := range []error{nil, budget.ErrExceeded} {
			follower := s.ops[1+short].seq
			follower.next.Load().Limits.SlotBytes = len(first.Encode()) + len(second.Encode()) - short
			require.NoError(t, follower.Commit(bg, first, nil))
			require.ErrorIs(t, follower.Verify(bg, second), want)
		}
	})
}

// A leader does not hand out what the others would refuse: here, results and seals exceed what was left for them.
func TestLeaderChecksItsSubblock(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		w.seq.next.Load().Limits.Subblock.Items = budget.Of(s.slot(0)[0]).Items + 10
		w.a().sendPlain(20)
		w.b().sendPlain(20)
		w.run(time.Until(w.seq.Due(nil)))
		_, err := w.seq.Propose(bg, nil)
		require.ErrorIs(t, err, budget.ErrExceeded)
		require.Empty(t, s.slot(0)[0].Steps)
	})
}
