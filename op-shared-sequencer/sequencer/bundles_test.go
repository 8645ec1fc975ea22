package sequencer

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// crossing adds a bundle that sends a message from A to B, relays it, and runs a transaction there.
func (w *world) crossing(user int, expiry sequence.Slot) (hash common.Hash, onA, onB []byte) {
	onA = enginefake.Tx(accounts[user], chainA, 0, enginefake.Send(chainB))
	onB = enginefake.Tx(accounts[user], chainB, 0, enginefake.Log("arrived"))
	return w.bundle(expiry, item(w.a(), onA), relayOn(w.b()), item(w.b(), onB)), onA, onB
}

// goodBundle adds such a bundle too, of an account that may have sent others.
func (w *world) goodBundle(user int, nonce uint64) common.Hash {
	return w.bundle(w.now()+20, item(w.a(), enginefake.Tx(accounts[user], chainA, nonce, enginefake.Send(chainB))), relayOn(w.b()),
		item(w.b(), enginefake.Tx(accounts[user], chainB, nonce, enginefake.Log("there"))))
}

func TestBundle(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(5 * time.Second)
		w.runTo(300 * time.Millisecond)
		hash, onA, onB := w.crossing(0, w.now()+10)
		bad := w.bundle(w.now()+10,
			item(w.a(), enginefake.Tx(accounts[1], chainA, 0, enginefake.Log("gone"))),
			item(w.b(), enginefake.Tx(accounts[1], chainB, 0, enginefake.Revert("no"))))
		w.run(1 * time.Second)
		st := w.status(hash)
		require.Equal(t, bundlepool.Executed, st.State)
		require.Len(t, st.Items, 3, "two transactions and a relay")
		require.Equal(t, st.Items[0].BlockNumber, w.a().includes(onA))
		require.Equal(t, st.Items[2].BlockNumber, w.b().includes(onB))
		require.Equal(t, uint64(st.Slot), w.a().ref(st.Items[0].BlockNumber).Time)
		require.Equal(t, uint64(st.Slot), w.b().ref(st.Items[2].BlockNumber).Time)
		require.Equal(t, bundlepool.Failed, w.status(bad).State)
		require.Equal(t, 1, w.status(bad).Failure.Item)
		require.Len(t, w.status(bad).Failure.Ran, 2)
		require.Nil(t, w.status(bad).Failure.Ran[0].Logs, "the pool keeps none")
		require.Zero(t, w.a().includes(enginefake.Tx(accounts[1], chainA, 0, enginefake.Log("gone"))))

		for _, c := range w.chains {
			c.promote(c.ref(c.head().Number))
		}
		w.run(2 * time.Second)
		require.Equal(t, bundlepool.Safe, w.status(hash).State)
	})
}

// While one chain catches up in slots of its own, the bundle pool stays at the newest slot of the set: the other
// chain's bundles do not expire early or late.
func TestBundlesWhileAChainCatchesUp(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(5 * time.Second)
		w.b().stopNode()
		w.run(time.Minute)
		w.runTo(300 * time.Millisecond)
		w.b().startNode()
		slots := map[sequence.Slot]bool{}
		for range 300 {
			w.run(10 * time.Millisecond)
			slots[w.pool.Slot()] = true
		}
		w.lockstep()
		for s := range slots {
			require.GreaterOrEqual(t, s, w.now()-5, "the pool does not go back")
		}
	})
}

// Every operator checks the terms of a bundle: its first slot, its conditions, and what may revert in it.
func TestTermsOfBundles(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		next := sequence.Slot(w.a().head().Time) + 1
		b := &sequence.Bundle{Expiry: next + 20, Items: []sequence.BundleItem{
			{Chain: chainA, Transaction: enginefake.Tx(accounts[0], chainA, 0, enginefake.Revert("may")), MayRevert: true},
			{Chain: chainB, Transaction: enginefake.Tx(accounts[0], chainB, 0, enginefake.Log("goes on"))},
		}, Terms: &sequence.Terms{First: next + 1, Conditions: []sequence.Condition{{Chain: chainB, NumberMax: w.b().head().Number + 2}}}}
		hash, err := w.pool.Add(b)
		require.NoError(t, err)
		require.Empty(t, s.slot(0)[0].Steps, "it is too early")

		sub := s.propose(0)
		require.Len(t, sub.Steps, 2)
		for name, change := range map[string]func(bad *sequence.Subblock){
			"nothing is asked for":   func(bad *sequence.Subblock) { bad.Steps[0].Terms = nil },
			"no condition":           func(bad *sequence.Subblock) { bad.Steps[0].Terms = &sequence.Terms{First: b.Terms.First} },
			"another first slot":     func(bad *sequence.Subblock) { bad.Steps[0].Terms.First-- },
			"a later first slot":     func(bad *sequence.Subblock) { bad.Steps[0].Terms.First++ },
			"it may not revert":      func(bad *sequence.Subblock) { bad.Steps[0].MayRevert = false },
			"the others may, too":    func(bad *sequence.Subblock) { bad.Steps[1].MayRevert = true },
			"a condition that fails": func(bad *sequence.Subblock) { forge(bad, func(t *sequence.Terms) { t.Conditions[0].NumberMax-- }) },
			"not yet":                func(bad *sequence.Subblock) { forge(bad, func(t *sequence.Terms) { t.First += 5 }) },
		} {
			bad := clone(t, sub)
			change(bad)
			require.ErrorIs(t, s.ops[1].seq.Verify(bg, bad), slots.ErrBundle, name)
		}
		require.NoError(t, s.ops[1].seq.Verify(bg, sub))
		s.commit(sub)
		s.same()
		for i, w := range s.ops {
			st := w.status(hash)
			require.Equal(t, bundlepool.Executed, st.State, "operator %d", i)
			require.Zero(t, st.Items[0].Status, "operator %d knows that it reverted", i)
			require.Equal(t, uint64(1), st.Items[1].Status)
		}
	})
}

// forge changes the terms of a bundle, and gives its steps the hash that follows from them.
func forge(sub *sequence.Subblock, change func(*sequence.Terms)) {
	change(sub.Steps[0].Terms)
	hash := sequence.BundleOf(sub.Steps).Hash()
	for i := range sub.Steps {
		sub.Steps[i].Bundle = hash
	}
}

// A relay step relays all messages that the bundle has sent to its chain so far. The operators refuse less.
func TestRelayStepLeavesNothing(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		w.bundle(w.now()+20, item(w.a(), enginefake.Tx(accounts[0], chainA, 0, enginefake.Send(chainB), enginefake.Send(chainB))), relayOn(w.b()))
		sub := s.propose(0)
		require.Len(t, sub.Steps, 3, "a transaction and two relays")
		bad := clone(t, sub)
		bad.Steps = bad.Steps[:2]
		err := s.ops[1].seq.Verify(bg, bad)
		require.ErrorIs(t, err, slots.ErrBundle)
		require.ErrorContains(t, err, "leaves 1 messages to chain 902")
		require.NoError(t, s.ops[1].seq.Verify(bg, sub))
		s.commit(sub)
		s.same()
	})
}
