package sequencer

import (
	"fmt"
	"math/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// Each operator polls its own node of L1, at its own time. All of them vote for all slots.
func TestOperatorsHearOfL1Apart(t *testing.T) {
	t.Parallel()
	const l1Slot = l1BlockTime * time.Second
	for _, seed := range testflags.Seeds(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewSource(seed))
			confirmations := uint64(1 + rng.Intn(4))
			poll := []time.Duration{l1Slot / 4, l1Slot, 2 * l1Slot}[rng.Intn(3)]
			inSet(t, 3, 1, func(t *testing.T, s *set) {
				for i := range 8 * l1BlockTime {
					s.slot(i % 3)
				}
				s.same()
				require.Greater(t, s.ops[0].a().head().L1Origin.Number, uint64(l1Start+1))
			}, func(w *world) {
				offset, lag := time.Duration(rng.Int63n(int64(poll))), time.Duration(rng.Int63n(int64(l1Slot)))
				for _, c := range w.chains {
					c.view.confirmations, c.view.poll, c.view.offset, c.view.lag = confirmations, poll, offset, lag
				}
			})
		})
	}
}

// A leader must not make the chains depend on L1 blocks that its voters think too new. What the set has agreed on counts anyway.
func TestOriginWithTooFewConfirmations(t *testing.T) {
	settings := []uint64{2, 3, 4}
	inSet(t, len(settings), 1, func(t *testing.T, s *set) {
		lenient, strict := s.ops[1], s.ops[2]
		origin := strict.a().head().L1Origin
		sub := s.propose(0)
		for ; sub.Openings[0].L1Origin == origin; sub = s.propose(0) {
			s.agree(sub)
		}
		require.NoError(t, lenient.seq.Verify(bg, sub))
		err := strict.seq.Verify(bg, sub)
		require.ErrorIs(t, err, slots.ErrNotReady)
		require.ErrorContains(t, err, "has fewer than 3 confirmations here")
		require.ErrorContains(t, err, "a lower sequencer.l1-confs than 4")

		s.commitWhileStopped(sub, strict)
		s.same()
	}, func(w *world) {
		for _, c := range w.chains {
			c.view.confirmations = settings[0]
		}
		settings = settings[1:]
	})
}

// commitWhileStopped leaves an operator's blocks to its reconcilers, which compare their origins with L1.
func (s *set) commitWhileStopped(sub *sequence.Subblock, w *world) {
	for _, c := range w.chains {
		_, err := c.node.seq.Stop(bg)
		require.NoError(s.t, err)
	}
	s.commit(sub)
	for _, c := range w.chains {
		require.NoError(s.t, c.node.seq.Start(bg, c.head().Hash))
	}
	w.run(time.Second)
}

// An operator's node of L1 is stuck on an orphan at its tip. The operator must not give up what the set has agreed on at that height.
func TestOrphanAtTheTipTakesNothingBack(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		sound, stuck := s.ops[0], s.ops[1]
		origin := sound.a().head().L1Origin
		orphaned := newL1Chain(sound.genesis)
		orphaned.at(origin.Number)
		orphaned.reorg(origin.Number + 1)
		sub := s.propose(0)
		for ; sub.Openings[0].L1Origin == origin; sub = s.propose(0) {
			s.agree(sub)
		}
		see := func(l1 *l1Chain, lag time.Duration) {
			stuck.run(0)
			for _, c := range stuck.chains {
				c.view.set(func() { c.view.l1, c.view.lag = l1, lag })
			}
			stuck.run(2 * time.Second)
		}
		see(orphaned, 4*l1BlockTime*time.Second)
		require.Equal(t, origin.Number+1, stuck.a().view.head())
		s.commitWhileStopped(sub, stuck)
		require.Equal(t, origin, stuck.a().head().L1Origin)

		see(sound.l1, 0)
		s.same()
	}, func(w *world) {
		for _, c := range w.chains {
			c.view.confirmations = 4
		}
	})
}
