package sequencer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Where the chains' own selectors disagree on the L1 origin, both take the older one.
func TestOriginsDisagree(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.b().view.set(func() { w.b().view.lag = 4 * time.Second })
		w.start()
		w.run(60 * time.Second)
		w.lockstep()
		origins := map[uint64]bool{}
		for _, r := range w.sealed(0) {
			require.Equal(t, r.Blocks[0].Ref.L1Origin, r.Blocks[1].Ref.L1Origin, "slot %d", r.Slot)
			origins[r.Blocks[0].Ref.L1Origin.Number] = true
		}
		require.Greater(t, len(origins), 7, "and still advance")
	})
}

// Past the sequencer drift, blocks have no user transactions, and bundles wait.
func TestPastTheDrift(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		// The next L1 block is known long before its time, and comes after a long gap.
		gap := w.genesis + 15
		w.l1.start = w.genesis - 1795
		w.l1.times = func(n uint64) uint64 {
			if n == l1Start {
				return w.genesis - 1795
			}
			return gap + (n-l1Start-1)*l1BlockTime
		}
		w.l1.reorg(l1Start)
		for _, c := range w.chains {
			c.rollup.Genesis.L1 = w.l1.at(l1Start).ID()
			c.view.ahead = time.Minute
		}
		w.start()
		w.run(8 * time.Second) // drift is 1800 s
		hash, _, _ := w.crossing(0, w.now()+30)
		w.a().sendPlain(1)
		w.run(5 * time.Second)
		require.Equal(t, bundlepool.Pending, w.status(hash).State)
		for _, r := range w.sealed(sequence.Slot(w.genesis + 6)) {
			require.Equal(t, 1, r.Blocks[0].Transactions, "slot %d", r.Slot)
		}
		w.run(6 * time.Second)
		w.lockstep()
		require.Equal(t, bundlepool.Executed, w.status(hash).State)
	})
}

// The origin selector has seen the next L1 block, and L1 replaces it before the driver notices. The leader must
// not stay with it: the others would refuse every block on it.
func TestNextOriginReplaced(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		for w.a().view.head() == l1Start {
			s.slot(0)
		}
		require.EqualValues(t, l1Start, w.a().head().L1Origin.Number, "the next block is the first that takes it")
		w.run(0) // the selectors fetch it
		w.l1.reorg(l1Start + 1)
		sub, err := w.seq.Propose(bg, nil)
		for range 100 {
			if err == nil {
				break
			}
			w.run(100 * time.Millisecond)
			sub, err = w.seq.Propose(bg, nil)
		}
		require.NoError(t, err)
		s.agree(sub)
		s.same()
		s.slot(0)
		require.EqualValues(t, l1Start+1, w.a().head().L1Origin.Number)
		require.True(t, w.l1.canonical(w.a().head().L1Origin))
	})
}

// L1 falls silent for all operators when only the leader has all that a block on the next origin needs. It stays
// on the old one, as the others could not check the next.
func TestNextOriginWhileL1IsSilent(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		for w.a().view.head() == l1Start {
			s.slot(0)
		}
		origin := w.a().head().L1Origin
		lost := s.propose(0) // nobody hears of it
		require.Equal(t, origin.Number+1, lost.Openings[0].L1Origin.Number)
		speak := silenceL1(0, s.everyChain()...)
		for range 3 {
			s.slot(0)
			require.Equal(t, origin, w.a().head().L1Origin)
		}
		speak()
		w.run(time.Second)
		s.slot(0)
		require.Equal(t, lost.Openings[0].L1Origin, w.a().head().L1Origin)
		s.same()
	})
}

// L1 is silent for so many operators that they cannot agree on the next origin. A leader whose subblock on it was
// refused does not lose its next turn too: it stays on the old one, and takes the next one again later.
func TestNextOriginNotAgreedOn(t *testing.T) {
	inSets(t, 2, []int{1, 2}, func(t *testing.T, s *set) {
		w, away := s.ops[0], s.ops[1]
		for w.a().view.head() == l1Start {
			s.slot(0)
		}
		old := w.a().head().L1Origin
		speak := silenceL1(0, away.chains...)
		for range 2 {
			sub := s.propose(0)
			require.NotEqual(t, old, sub.Openings[0].L1Origin)
			require.ErrorIs(t, away.seq.Verify(bg, sub), slots.ErrNotReady)
			for _, leader := range []int{1, 0} {
				s.slot(leader)
				require.Equal(t, old, w.a().head().L1Origin)
			}
		}
		speak()
		w.run(time.Second)
		s.slot(0)
		require.Equal(t, old.Number+1, w.a().head().L1Origin.Number)
		s.same()
	})
}
