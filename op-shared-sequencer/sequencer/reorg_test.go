package sequencer

import (
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// reorgL1 replaces L1 blocks from the origin of the given block on.
func (w *world) reorgL1(from eth.L2BlockRef) { w.l1.reorg(from.L1Origin.Number) }

// An L1 reorg takes both chains back. Agreed blocks whose L1 origin is gone are given up and built again.
// Their bundles run again whole, or are reported undone.
func TestL1Reorg(t *testing.T) {
	for name, notice := range map[string]func(w *world){
		"derivation notices": func(w *world) { w.a().reset(); w.b().reset() },
		"one after the other": func(w *world) {
			w.a().reset()
			w.run(700 * time.Millisecond)
			w.b().reset()
		},
		"we notice": func(w *world) {},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.start()
				w.run(20 * time.Second)
				w.runTo(300 * time.Millisecond)
				again, onA, onB := w.crossing(0, w.now()+60)
				over, _, _ := w.crossing(1, w.now()+1)
				w.run(3 * time.Second)
				require.Equal(t, bundlepool.Executed, w.status(again).State)
				require.Equal(t, bundlepool.Executed, w.status(over).State)
				at := w.a().ref(w.a().includes(onA))
				head := w.a().head()
				w.reorgL1(at)
				notice(w)
				w.run(12 * time.Second)
				w.lockstep()
				for _, c := range w.chains {
					now := c.ref(head.Number)
					require.NotEqual(t, head.Hash, now.Hash)
					require.True(t, w.l1.canonical(c.head().L1Origin))
					logged, _, _ := w.ledger.Head(c.id)
					require.Equal(t, c.head().ID(), logged)
				}
				require.Equal(t, w.a().head().L1Origin, w.b().head().L1Origin)

				st := w.status(again)
				require.Equal(t, bundlepool.Executed, st.State)
				require.Equal(t, uint64(1), st.Undone)
				require.NotZero(t, w.a().includes(onA))
				require.Equal(t, st.Items[0].BlockNumber, w.a().includes(onA))
				require.Equal(t, st.Items[2].BlockNumber, w.b().includes(onB))
				require.Equal(t, w.a().ref(w.a().includes(onA)).Time, w.b().ref(w.b().includes(onB)).Time, "in one slot")
				require.Contains(t, []bundlepool.State{bundlepool.Undone, bundlepool.Executed}, w.status(over).State)
			})
		})
	}
}

// The process crashes between an L1 reorg and the first slot after it. The bundles that were taken back run
// again, whether the saved pool knows of the reorg or not.
func TestCrashAfterReorg(t *testing.T) {
	for name, saved := range map[string]bool{"pool saved before": false, "pool saved after": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.start()
				w.run(20 * time.Second)
				w.runTo(300 * time.Millisecond)
				hash, onA, onB := w.crossing(0, w.now()+60)
				w.run(2 * time.Second)
				require.Equal(t, bundlepool.Executed, w.status(hash).State)
				require.NoError(t, w.pool.Save(filepath.Join(w.dir, "bundles")))
				head := w.a().head()
				w.reorgL1(w.a().ref(w.a().includes(onA)))
				for _, c := range w.chains {
					unavailable(c, "open", 1000)
					c.reset()
				}
				w.run(2 * time.Second)
				logged, _, _ := w.ledger.Head(chainA)
				require.Less(t, logged.Number, head.Number, "the ledger has followed")
				if saved {
					w.stop()
				} else {
					w.crash()
				}
				for _, c := range w.chains {
					c.engine.SetHook(nil)
				}
				w.start()
				w.run(4 * time.Second)
				w.lockstep()
				st := w.status(hash)
				require.Equal(t, bundlepool.Executed, st.State)
				require.NotZero(t, w.a().includes(onA))
				require.Equal(t, st.Items[0].BlockNumber, w.a().includes(onA))
				require.Equal(t, st.Items[2].BlockNumber, w.b().includes(onB))
			})
		})
	}
}

// A driver that goes back although nothing is wrong with the agreed blocks gets them again.
func TestResetToAnOlderHead(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(2*chains.Batch*time.Second + 20*time.Second)
		w.runTo(500 * time.Millisecond)
		head := w.b().head()
		agreed := len(w.records())
		w.b().resetTo(head.Number - 2*chains.Batch - 6)
		synctest.Wait()
		require.Equal(t, head.Number-2*chains.Batch-6, w.b().head().Number)
		w.run(1100 * time.Millisecond)
		require.Equal(t, head, w.b().ref(head.Number))
		w.run(2 * time.Second)
		w.lockstep()
		require.Less(t, len(w.records())-agreed, 5, "nothing is agreed twice")
	})
}

// Operators that are locked on a subblock can bring the others to agree on it after L1 took it back
// (rotation.Vouched). An operator that would refuse it commits it all the same, and it is given up.
func TestAgreedWhenVoid(t *testing.T) {
	inSets(t, 2, []int{1, 3}, func(t *testing.T, s *set) {
		for range 8 {
			s.slot(0)
		}
		sub := s.propose(0)
		s.reorgL1()
		s.ops[0].run(5 * time.Second)
		require.Error(t, s.ops[1].seq.Verify(bg, sub))
		s.commit(sub)
		slots := 0
		for range 200 {
			if next, err := s.ops[slots%2].seq.Propose(bg, nil); err == nil && s.ops[1-slots%2].seq.Verify(bg, next) == nil {
				s.commit(next)
				if next.Last() {
					slots++
				}
			}
			s.ops[0].run(100 * time.Millisecond)
		}
		require.Greater(t, slots, 8)
		s.same()
		for _, c := range s.ops[0].chains {
			require.True(t, s.ops[0].l1.canonical(c.head().L1Origin), "chain %s", c.id)
		}
	})
}

// An L1 reorg takes back the L1 origins of an open slot. All operators give up what was agreed of it, and build it
// again.
func TestReorgUnderOpenSlot(t *testing.T) {
	inSet(t, 2, 3, func(t *testing.T, s *set) {
		for range 8 {
			s.slot(0)
		}
		hash := s.ops[0].goodBundle(0, 0)
		sub := s.propose(0)
		s.agree(sub)
		require.Equal(t, bundlepool.Executed, s.ops[1].status(hash).State)
		bad := s.ops[0].seq
		early := clone(t, sub)
		early.Parent = sub.Hash()
		require.ErrorIs(t, bad.Verify(bg, early), slots.ErrOutOfPlace, "the slot is open and valid")

		s.reorgL1()
		s.ops[0].run(5 * time.Second)
		require.Eventually(t, func() bool {
			next, err := s.ops[1].seq.Propose(bg, nil)
			if err != nil || s.ops[0].seq.Verify(bg, next) != nil {
				return false
			}
			s.commit(next)
			return next.Last()
		}, 60*time.Second, 100*time.Millisecond)
		for range 60 {
			if next, err := s.ops[0].seq.Propose(bg, nil); err == nil {
				s.agree(next)
			}
			s.ops[0].run(100 * time.Millisecond)
		}
		s.same()
		require.True(t, s.ops[0].l1.canonical(s.ops[0].a().head().L1Origin))
		for _, w := range s.ops {
			require.Equal(t, bundlepool.Executed, w.status(hash).State, "it was run again")
		}
	})
}

// L1 takes blocks back. The operators agree on others before one operator's reconcilers have taken the old
// ones out of its ledger.
func TestAgreedAnewBeforeReconciled(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		for range 8 {
			s.slot(0)
		}
		w := s.ops[1]
		var leases []*chains.Lease
		for _, c := range w.seq.attendance.Chains() {
			l, ok := c.Lease(nil) // its reconciler finds it in use
			require.True(t, ok)
			leases = append(leases, l)
		}
		s.reorgL1()
		s.ops[0].run(3 * time.Second)
		for _, c := range w.chains {
			logged, _, _ := w.ledger.Head(c.id)
			require.Greater(t, logged.Number, c.head().Number, "the ledger still has what the driver gave up")
		}
		sub := s.propose(0)
		for _, l := range leases {
			l.Release()
		}
		s.agree(sub)
		s.same()
		for _, c := range w.chains {
			logged, _, _ := w.ledger.Head(c.id)
			require.Equal(t, c.head().ID(), logged)
		}
	})
}

// A bundle whose blocks L1 has taken back runs again whole. A leader that has only a part of it is refused.
func TestHalfOfAnUndoneBundle(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		for range 8 {
			s.slot(0)
		}
		hash := s.ops[0].goodBundle(0, 0)
		s.slot(0)
		require.Equal(t, bundlepool.Executed, s.ops[1].status(hash).State)
		s.reorgL1()
		s.ops[0].run(3 * time.Second)
		require.NotZero(t, s.ops[1].status(hash).Undone)
		sub := s.propose(0)
		require.Len(t, slices.Collect(sub.Bundles()), 1)
		half := clone(t, sub)
		half.Steps = withoutLastOfBundle(half.Steps)
		require.ErrorIs(t, s.ops[1].seq.Verify(bg, half), slots.ErrBundle)
		s.agree(sub)
		require.Equal(t, bundlepool.Executed, s.ops[1].status(hash).State)
	})
}

// An operator that was away commits what was agreed on before its drivers can follow. They then derive the same
// blocks from what the batchers have posted. Nothing was taken back, so nothing is undone.
func TestDerivedBeforeAgreed(t *testing.T) {
	inSets(t, 2, []int{1, 3}, func(t *testing.T, s *set) {
		s.slot(0)
		w, away := s.ops[0], s.ops[1]
		hash := w.goodBundle(1, 0)
		var subs []*sequence.Subblock
		for slots := 0; slots < 5; {
			sub := s.propose(0)
			require.NoError(t, w.seq.Commit(bg, sub, []byte("agreement")))
			subs = append(subs, sub)
			if sub.Last() {
				slots++
			}
		}
		require.Equal(t, bundlepool.Executed, w.status(hash).State)
		for _, c := range away.chains {
			c.stopNode()
		}
		for _, sub := range subs {
			require.NoError(t, away.seq.Commit(bg, sub, []byte("agreement")))
		}
		require.Equal(t, bundlepool.Executed, away.status(hash).State)
		for i, c := range away.chains {
			from := w.chains[i]
			head := from.head()
			for n := c.head().Number + 1; n <= head.Number; n++ {
				env, err := from.engine.Payload(bg, from.ref(n).Hash)
				require.NoError(t, err)
				require.NoError(t, c.engine.Import(bg, env))
				require.NoError(t, c.engine.SetHead(bg, from.ref(n).Hash, common.Hash{}, common.Hash{}))
			}
			c.startNode()
		}
		away.run(5 * time.Second)
		for _, c := range away.chains {
			logged, _, _ := away.ledger.Head(c.id)
			require.Equal(t, c.head().ID(), logged)
			require.False(t, away.ledger.Builds(c.id, logged.Hash))
			for n := logged.Number - 4; n <= logged.Number; n++ {
				_, err := away.ledger.Payload(c.id, c.ref(n).Hash)
				require.NoError(t, err, "a crash of the engine now would cost block %d", n)
			}
		}
		st := away.status(hash)
		require.Equal(t, bundlepool.Executed, st.State)
		require.Zero(t, st.Undone)
		s.same()
	})
}

// Derivation misses a reorg if it passes the fork while it reads L1 again after a reset. The origin selector would notice
// after the next block, but nobody votes for one on an orphaned origin.
func TestReorgThatDerivationMisses(t *testing.T) {
	for name, c := range map[string]struct{ operators, notice, slots int }{
		"at one of two":              {2, 1, 0},
		"at all of four":             {4, 0, 0},
		"at one, while others go on": {4, 3, 3},
	} {
		t.Run(name, func(t *testing.T) {
			inSet(t, c.operators, 1, func(t *testing.T, s *set) {
				w := s.ops[0]
				for w.a().head().L1Origin.Number == l1Start {
					s.slot(0)
				}
				s.slot(0)
				resets := w.a().node.seq.Resets()
				w.run(5 * time.Second)
				require.Equal(t, resets, w.a().node.seq.Resets(), "standing still is no reason to reset")

				w.reorgL1(w.a().head())
				for _, op := range s.ops[:c.notice] {
					op.a().reset()
					op.b().reset()
				}
				for range c.slots {
					w.run(1100 * time.Millisecond)
					sub := s.propose(0)
					s.verify(sub, c.notice)
					s.commit(sub)
				}
				w.run(5 * time.Second)
				for _, chain := range s.everyChain() {
					require.True(t, w.l1.canonical(chain.head().L1Origin))
				}
				s.slot(c.notice)
				s.same()
			}, func(w *world) { w.rechecks = true })
		})
	}
}
