package sequencer

import (
	"fmt"
	"math/rand"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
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

// For any block times of L1 and of the chains, origins that are apart meet again, stay together, and follow L1 as fast as the
// slowest chain can. No block breaks the rules of derivation on the way.
func TestOriginsMeetAgain(t *testing.T) {
	for _, seed := range testflags.Seeds(24) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				rng := rand.New(rand.NewSource(seed))
				l1Time := []uint64{1, 2, 2, 3, 4, 6, 12}[rng.Intn(7)]
				slowest := uint64(0)
				for _, c := range w.chains {
					c.rollup.BlockTime = uint64(1 + rng.Intn(3))
					slowest = max(slowest, c.rollup.BlockTime)
				}
				gap := uint64(2 + rng.Intn(6))
				w.originsApart(l1Time, gap, w.chains[rng.Intn(2)])
				w.start()
				w.run(time.Duration((gap+2)*slowest+6) * time.Second)
				met := w.now()
				before := w.a().head().L1Origin.Number
				const later = 36
				w.run(later * time.Second)

				together := 0
				for _, r := range w.sealed(met) {
					if len(r.Blocks) == 2 {
						together++
						require.Equal(t, r.Blocks[0].Ref.L1Origin, r.Blocks[1].Ref.L1Origin, "slot %d", r.Slot)
					}
				}
				require.GreaterOrEqual(t, together, 5)
				require.GreaterOrEqual(t, w.a().head().L1Origin.Number+1, before+later/max(l1Time, slowest))
				require.Empty(t, w.trouble(trouble.Origins))
				for _, c := range w.chains {
					parent := c.genesisRef()
					for n := uint64(1); n <= c.head().Number; n++ {
						block := c.ref(n)
						require.LessOrEqual(t, block.L1Origin.Number-parent.L1Origin.Number, uint64(1))
						require.LessOrEqual(t, block.Time-w.l1.time(block.L1Origin.Number), uint64(maxDrift))
						parent = block
					}
				}
			})
		})
	}
}

// maxDrift is the sequencer drift since Fjord, in seconds.
const maxDrift = 1800

// originsApart has one chain begin so many L1 blocks behind the other, which is at L1's head.
func (w *world) originsApart(l1Time, gap uint64, behind *testChain) {
	w.l1.times = func(n uint64) uint64 { return w.genesis - gap*l1Time + (n-l1Start)*l1Time }
	w.l1.reorg(l1Start)
	for _, c := range w.chains {
		c.rollup.Genesis.L1 = w.l1.at(l1Start + gap).ID()
	}
	behind.rollup.Genesis.L1 = w.l1.at(l1Start).ID()
}

// While origins are apart, the status and the waiting bundle say so, also after a restart. The bundle runs when they have met.
func TestOriginsApartAreReported(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.originsApart(1, 20, w.b())
		w.start()
		hash, _, _ := w.crossing(0, w.now()+60)
		short, _, _ := w.crossing(1, w.now()+2)
		w.run(5 * time.Second)
		w.stop()
		w.start()
		w.run(4 * time.Second)
		require.Contains(t, w.trouble(trouble.Origins), "chain 902 has an older L1 origin than chain 901")
		for hash, want := range map[common.Hash]bundlepool.State{hash: bundlepool.Pending, short: bundlepool.Expired} {
			st := w.status(hash)
			require.Equal(t, want, st.State)
			require.Zero(t, st.Attempts)
			require.Contains(t, st.Failure.Reason, "chains 901 and 902 have different L1 origins")
		}
		w.run(20 * time.Second)
		require.Equal(t, bundlepool.Executed, w.status(hash).State)
		require.Empty(t, w.trouble(trouble.Origins))
	})
}

// A chain waits for another one's origin only within the sequencer drift.
func TestOriginIsHeldWithinTheDrift(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.l1.times = func(n uint64) uint64 { return w.genesis - maxDrift + 15 + 2*(n-l1Start) }
		w.l1.reorg(l1Start)
		for _, c := range w.chains {
			c.rollup.Genesis.L1 = w.l1.at(l1Start).ID()
		}
		w.b().rollup.BlockTime = 10 // its origin cannot follow L1
		w.start()
		w.run(60 * time.Second)
		for n := uint64(1); n < 60; n++ {
			block := w.a().ref(n)
			require.LessOrEqual(t, block.Time-w.l1.time(block.L1Origin.Number), uint64(maxDrift), "block %d", n)
		}
		require.Equal(t, w.a().ref(15).L1Origin, w.a().ref(30).L1Origin, "it waits")
		require.NotEqual(t, w.a().ref(30).L1Origin, w.a().ref(59).L1Origin, "until the drift is used up")
	})
}

// Voters accept the blocks of a chain that waits for another one's origin.
func TestOriginsMeetInASet(t *testing.T) {
	inSet(t, 4, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		for _, op := range s.ops { // chain B stands still, while A follows L1
			_, err := op.seq.attendance.Chain(chainB).Driver().Stop(bg)
			require.NoError(t, err)
		}
		for i := range 30 {
			s.slot(i % 4)
		}
		for _, op := range s.ops {
			op.b().view.set(func() { op.b().view.lag = time.Minute })
			require.NoError(t, op.seq.attendance.Chain(chainB).Driver().Start(bg, op.b().head().Hash))
		}
		for i := 0; w.b().head().Time != w.a().head().Time; i++ {
			require.Less(t, i, 100)
			s.slot(i % 4)
		}
		held := w.a().head().L1Origin
		require.Less(t, w.b().head().L1Origin.Number+1, held.Number)
		for i := range 2 * l1BlockTime {
			s.slot(i % 4)
		}
		require.Equal(t, held, w.a().head().L1Origin)
		for _, op := range s.ops {
			require.NotEmpty(t, op.trouble(trouble.Origins))
			op.b().view.set(func() { op.b().view.lag = 0 })
		}
		for i := range 12 {
			s.slot(i % 4)
		}
		s.same()
		require.Equal(t, w.a().head().L1Origin, w.b().head().L1Origin)
		require.Greater(t, w.a().head().L1Origin.Number, held.Number)
	})
}

// Long blocks need a new origin in most slots, also if the selector hears of each head only after the next slot has opened.
func TestOriginsOfLongBlocksFollowL1(t *testing.T) {
	for _, blockTime := range []uint64{7, 12} {
		t.Run(fmt.Sprint(blockTime), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				for _, c := range w.chains {
					c.rollup.BlockTime = blockTime
				}
				w.originsApart(12, 0, w.a())
				w.start()
				for _, c := range w.chains {
					c.node.do(func() { c.node.sys.Unregister("origin-selector") })
				}
				w.run(4 * time.Minute)
				head := w.a().head()
				require.GreaterOrEqual(t, head.Time+blockTime, uint64(w.now()))
				require.LessOrEqual(t, head.Time-w.l1.time(head.L1Origin.Number), uint64(24))
			})
		})
	}
}

// A chain returns with an L1 origin that is 25 minutes old. The other one takes its deposits on time, and they still meet.
func TestOldOriginDelaysNoDeposits(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.originsApart(12, 125, w.b())
		w.start()
		for range 150 {
			w.run(time.Second)
			require.LessOrEqual(t, uint64(w.now()), w.l1.time(w.a().head().L1Origin.Number+1)+4)
		}
		require.Equal(t, w.a().head().L1Origin, w.b().head().L1Origin)
	})
}

// A leader can open a slot before its selector has heard of the last block. The chain that is behind still takes a new origin in
// each block, or the other one would wait for it all the way.
func TestOldOriginDelaysNoDepositsWithALateSelector(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.originsApart(12, 125, w.b())
		w.start()
		w.run(3 * time.Second)
		b := w.b()
		b.node.do(func() { b.node.sys.Unregister("origin-selector") })
		for range 60 {
			w.run(time.Second)
			require.LessOrEqual(t, uint64(w.now()), w.l1.time(w.a().head().L1Origin.Number+1)+4)
		}
	})
}
