package sequencer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// follower is a bundle of an account over both chains, right behind a transaction on chain A.
func (w *world) follower(user int, public []byte) *sequence.Bundle {
	return &sequence.Bundle{
		Items:  []sequence.BundleItem{item(w.a(), enginefake.Tx(accounts[user], chainA, 0)), item(w.b(), enginefake.Tx(accounts[user], chainB, 0))},
		Expiry: w.now() + 9, Terms: &sequence.Terms{Follows: enginefake.Hash(public)},
	}
}

// Operators agree on a bundle that follows a public transaction, wherever the leader has found that, and know what became
// of it. They refuse one without the transaction before it.
func TestFollowers(t *testing.T) {
	inSets(t, 2, []int{1, 4}, func(t *testing.T, s *set) {
		leader, other := s.ops[0], s.ops[1]
		public := enginefake.Tx(accounts[3], chainA, 0, enginefake.Log("swap"))
		leader.a().engine.AddToPool(public)
		first, err := leader.pool.Add(leader.follower(4, public))
		require.NoError(t, err)

		sub := s.propose(0)
		other.seq.next.Load().Followers = false
		require.ErrorIs(t, other.seq.Verify(bg, sub), slots.ErrFollows, "as earlier versions")
		other.seq.next.Load().Followers = true
		own, led := sequence.Own(sequence.FirstBundle(sub.Steps))
		require.True(t, led)
		require.Equal(t, public, sub.Steps[0].Transactions[0])
		wrong := *sub
		wrong.Steps = append([]sequence.Step(nil), own...)
		wrong.Steps[0].Terms = sub.Steps[0].Terms
		require.ErrorIs(t, other.seq.Verify(bg, &wrong), slots.ErrFollows)

		// The next one comes while the transaction is in the block under construction.
		s.agree(sub)
		second := leader.follower(5, public)
		if !sub.Last() {
			sim, err := leader.seq.Simulate(bg, second)
			require.NoError(t, err)
			require.Nil(t, sim.Failed)
			require.EqualValues(t, 3, sim.Items[0].Position, "after the deposit, the public transaction and the first bundle")
		}
		_, err = leader.pool.Add(second)
		require.NoError(t, err)
		for !sub.Last() {
			sub = s.propose(0)
			s.agree(sub)
		}
		s.same()
		for _, w := range s.ops {
			st := w.status(first)
			require.Equal(t, bundlepool.Executed, st.State)
			require.Len(t, st.Items, 2)
		}
		if s.subblocks > 1 {
			require.Equal(t, bundlepool.Executed, other.status(second.Hash()).State)
			return
		}
		s.slot(0)
		st := leader.status(second.Hash())
		require.Equal(t, bundlepool.Failed, st.State)
		require.Contains(t, st.Failure.Reason, "came too late: transaction "+enginefake.Hash(public).Hex())
	})
}

// A bundle waits for what it follows, and says so when it ends.
func TestFollowsNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(3 * time.Second)
		public := enginefake.Tx(accounts[3], chainA, 0)
		late, err := w.pool.Add(w.follower(4, public))
		require.NoError(t, err)
		never, err := w.pool.Add(w.follower(5, enginefake.Tx(accounts[3], chainA, 7)))
		require.NoError(t, err)
		w.run(2 * time.Second)
		require.Equal(t, bundlepool.Pending, w.status(late).State)
		require.Nil(t, w.status(late).Failure)
		sim, err := w.seq.Simulate(bg, w.follower(5, public))
		require.NoError(t, err)
		require.Contains(t, sim.Failed.Reason, "is not known on chain 901")
		w.a().engine.AddToPool(public)
		sim, err = w.seq.Simulate(bg, w.follower(5, public))
		require.NoError(t, err)
		require.Nil(t, sim.Failed)
		w.run(2 * time.Second)
		require.Equal(t, bundlepool.Executed, w.status(late).State)
		require.Equal(t, w.a().includes(public), w.status(late).Items[0].BlockNumber)
		w.run(10 * time.Second)
		st := w.status(never)
		require.Equal(t, bundlepool.Expired, st.State)
		require.Contains(t, st.Failure.Reason, "which it follows, did not come")
	})
}
