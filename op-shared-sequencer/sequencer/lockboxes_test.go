package sequencer

import (
	"errors"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

var errSeparate = errors.New("the lockboxes are separate")

// holdEther has the operator hold ether for a reason, or release it for nil.
func (w *world) holdEther(why error) {
	w.exec.SetEtherHold(func(sequence.ChainID) error { return why })
}

// bridging are the items of a bundle that sends a message to chain B, and relays it.
func (w *world) bridging(user int, send enginefake.Op) []sequence.BundleItem {
	return []sequence.BundleItem{item(w.a(), enginefake.Tx(accounts[user], chainA, 0, send)), relayOn(w.b())}
}

// Held ether costs neither fees nor attempts, and holds up no other message. All of it arrives once the lockboxes are shared.
func TestMessagesWaitForOneLockbox(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const held = 30
		w.relays = relayAll()
		w.start()
		w.holdEther(errSeparate)
		w.run(3 * time.Second)
		w.a().sendOps(slices.Repeat([]enginefake.Op{enginefake.SendEther(chainB)}, held)...)
		w.run(10 * time.Second)
		tries := w.b().calls("execute")
		w.a().sendMessages(w.b(), 1)
		w.run(70 * time.Second)
		require.Equal(t, 1, w.b().arrived(w.a()), "the one behind them")
		require.EqualValues(t, 1, tries.Load())
		require.Contains(t, w.trouble(trouble.Relay), "L1 does not show one lockbox")

		w.holdEther(nil)
		w.run(5 * time.Second)
		require.Equal(t, held+1, w.b().arrived(w.a()))
		require.Empty(t, w.trouble(trouble.Relay))
	})
}

func TestBundlesWaitForOneLockbox(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.holdEther(errSeparate)
		w.run(3 * time.Second)
		items := w.bridging(0, enginefake.SendEther(chainB))
		ether, other := w.bundle(w.now()+60, items...), w.bundle(w.now()+60, w.bridging(1, enginefake.Send(chainB))...)
		w.run(10 * time.Second)
		require.Equal(t, bundlepool.Executed, w.status(other).State)
		require.Equal(t, bundlepool.Pending, w.status(ether).State)
		require.Contains(t, w.status(ether).Failure.Reason, errSeparate.Error())
		require.Zero(t, w.a().includes(items[0].Transaction), "nothing is burnt")

		w.holdEther(nil)
		w.run(10 * time.Second)
		require.Equal(t, bundlepool.Executed, w.status(ether).State)
	})
}

// A user's own relay stays in the mempool meanwhile.
func TestUsersRelaysWaitForOneLockbox(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.holdEther(errSeparate)
		w.run(3 * time.Second)
		w.a().sendOps(enginefake.SendEther(chainB), enginefake.Send(chainB))
		w.run(3 * time.Second)
		var relays [][]byte
		for number, logs := range w.a().logs() {
			for user, l := range logs {
				own, err := relay.New(accounts[user], relay.Config{})
				require.NoError(t, err)
				raw, err := own.Transaction(chainB, engine.Header{BaseFee: big.NewInt(enginefake.BaseFee)}, 0, chainA, sequence.Slot(w.a().ref(number).Time), l)
				require.NoError(t, err)
				w.b().engine.AddToPool(raw)
				relays = append(relays, raw)
			}
		}
		require.Len(t, relays, 2)
		w.run(10 * time.Second)
		require.Zero(t, w.b().includes(relays[0]))
		require.NotZero(t, w.b().includes(relays[1]))

		w.holdEther(nil)
		w.run(5 * time.Second)
		require.NotZero(t, w.b().includes(relays[0]))
	})
}

func TestVotersRefuseNothingForLockboxes(t *testing.T) {
	withKeyOf(t, 4, 1, func(t *testing.T, s *set) {
		leader := s.ops[0]
		for _, voter := range s.ops[1:] {
			voter.holdEther(errSeparate)
		}
		encrypted := leader.encrypted(0, leader.bridging(0, enginefake.SendEther(chainB))...)
		open := leader.bundle(leader.now()+60, leader.bridging(1, enginefake.SendEther(chainB))...)
		for range 4 {
			s.slot(0)
		}
		s.same()
		require.Equal(t, bundlepool.Executed, leader.status(encrypted).State)
		require.Equal(t, bundlepool.Executed, leader.status(open).State)
	})
}

func TestEnvelopesWithHeldEtherAreDeclined(t *testing.T) {
	withKey(t, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		for _, each := range s.ops {
			each.holdEther(errSeparate)
		}
		ether, other := w.encrypted(0, w.bridging(0, enginefake.SendEther(chainB))...), w.encryptedBridge(1)
		for range 4 {
			s.slot(0)
		}
		s.same()
		for _, each := range s.ops {
			require.Equal(t, bundlepool.Failed, each.status(ether).State)
			require.Contains(t, each.status(ether).Failure.Reason, errSeparate.Error())
			require.Equal(t, bundlepool.Executed, each.status(other).State)
		}
		require.Equal(t, 1, w.b().arrived(w.a()))
	})
}
