package sequencer

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// withKey runs a test in a set of two operators that have made a key, at the end of a slot.
func withKey(t *testing.T, subblocks int, test func(t *testing.T, s *set), change ...func(*world)) {
	withKeyOf(t, 2, subblocks, test, change...)
}

func withKeyOf(t *testing.T, operators, subblocks int, test func(t *testing.T, s *set), change ...func(*world)) {
	inSet(t, operators, subblocks, func(t *testing.T, s *set) {
		for i, w := range s.ops {
			w.stop()
			w.operator, w.operators = i, len(s.ops)
			w.start()
		}
		s.ops[0].run(time.Duration(s.ops[0].b().rollup.BlockTime) * time.Second)
		for s.ops[0].lane.State().Newest() == nil || s.ops[0].seq.Due(nil).Before(time.Now()) {
			s.slot(0)
		}
		test(t, s)
	}, change...)
}

// encrypted sends a bundle in an envelope of an account.
func (w *world) encrypted(sender int, items ...sequence.BundleItem) common.Hash {
	h, err := w.lane.Add(lanetest.Seal(w.lane.State(), &sequence.Bundle{Items: items, Expiry: w.now() + 30}, accounts[sender]))
	require.NoError(w.t, err)
	return h.Bundle
}

func (w *world) encryptedBridge(from int, last ...enginefake.Op) common.Hash {
	return w.encrypted(from, item(w.a(), enginefake.Tx(accounts[from], chainA, 0, enginefake.Send(chainB))), relayOn(w.b()),
		item(w.b(), enginefake.Tx(accounts[from], chainB, 0, last...)))
}

// ripen has the first operator's envelopes listed and shared.
func (s *set) ripen() {
	s.agree(s.propose(0))
	if s.ops[0].seq.Rules().Version < protocol.V3 {
		s.agree(s.propose(1))
	}
}

func verdicts(sub *sequence.Subblock) (out []sequence.VerdictKind) {
	for _, v := range sub.Lane.Verdicts {
		out = append(out, v.Kind)
	}
	return out
}

func TestDecryptedBundlesRunFirst(t *testing.T) {
	for _, subblocks := range []int{1, 2, 5} {
		t.Run(fmt.Sprint(subblocks), func(t *testing.T) {
			withKey(t, subblocks, func(t *testing.T, s *set) {
				w := s.ops[0]
				fails, runs := w.encryptedBridge(0, enginefake.Revert("too late")), w.encryptedBridge(1)
				s.ripen()
				other := w.bundle(w.now()+5, item(w.a(), enginefake.Tx(accounts[2], chainA, 0)))
				w.a().sendPlain(2)
				sub := s.propose(0)
				require.Equal(t, []sequence.VerdictKind{sequence.Failed, sequence.Ran}, verdicts(sub))
				require.Equal(t, []common.Hash{runs, other}, []common.Hash{sub.Steps[0].Bundle, sub.Steps[3].Bundle})

				for _, kind := range []sequence.VerdictKind{sequence.Failed, sequence.Declined, sequence.NoRoom, sequence.NoBlocks} {
					lie := clone(t, sub)
					lie.Lane.Verdicts[1], lie.Steps = sequence.Verdict{Kind: kind, Relays: sub.Steps[1].Transactions}, nil
					require.ErrorIs(t, s.ops[1].seq.Verify(bg, lie), lane.ErrRefused, kind)
				}
				lie := clone(t, sub) // a relay step is no place for the leader's own transactions
				own := enginefake.Tx(accounts[3], chainB, 0)
				lie.Steps[1].Transactions = [][]byte{own}
				require.ErrorContains(t, s.ops[1].seq.Verify(bg, lie), "is not the one for it")
				lie.Steps[1].Transactions = [][]byte{sub.Steps[1].Transactions[0], own}
				require.ErrorContains(t, s.ops[1].seq.Verify(bg, lie), "other steps")

				lie = clone(t, sub)
				lie.Lane.Verdicts[0].Relays = append(lie.Lane.Verdicts[0].Relays, own)
				require.ErrorContains(t, s.ops[1].seq.Verify(bg, lie), "execution needs 1")
				tx := new(types.Transaction)
				require.NoError(t, tx.UnmarshalBinary(lie.Lane.Verdicts[0].Relays[0]))
				tx, _ = tx.WithSignature(types.LatestSignerForChainID(tx.ChainId()), make([]byte, 65))
				lie.Lane.Verdicts[0].Relays[0], _ = tx.MarshalBinary()
				require.ErrorContains(t, s.ops[1].seq.Verify(bg, lie), "is not the one for it")

				s.agree(sub)
				s.slot(1)
				s.same()
				for _, w := range s.ops {
					require.Equal(t, bundlepool.Executed, w.status(runs).State)
					require.NotZero(t, w.status(runs).Items[0].GasUsed)
					require.Equal(t, sub.Position(), w.status(runs).Encrypted.Opened)
					require.Equal(t, "too late", string(w.status(fails).Failure.ReturnData))
				}
			})
		})
	}
}

// A bundle that no operator would lead with ends, and holds nothing up.
func TestDeclined(t *testing.T) {
	for name, hinder := range map[string]func(*world){
		"failsafe":           func(w *world) { w.exec.SetFailsafe(true) },
		"same-slot messages": func(w *world) { w.exec.SetLaterOnly(true) },
		"no relayer key":     func(w *world) { w.seq.slots.LaneRelayer = nil },
	} {
		t.Run(name, func(t *testing.T) {
			withKey(t, 1, func(t *testing.T, s *set) {
				hash := s.ops[0].encryptedBridge(0)
				s.ripen()
				hinder(s.ops[0])
				sub := s.propose(0)
				require.ErrorContains(t, s.ops[1].seq.Verify(bg, sub), "this operator can run it")
				hinder(s.ops[1])
				s.agree(sub)
				require.Equal(t, bundlepool.Failed, s.ops[1].status(hash).State)
				require.Contains(t, s.ops[1].status(hash).Failure.Reason, name)
			})
		})
	}
}

// Leaders have to run a bundle, and none gets through it in its turn. The set goes on.
func TestDecryptedBundleThatTakesTooLong(t *testing.T) {
	withKey(t, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		hash := w.encryptedBridge(0)
		s.ripen()
		w.a().engine.SetHook(func(ctx context.Context, call string) error {
			if call == "execute" {
				<-ctx.Done()
			}
			return ctx.Err()
		})
		w.run(time.Until(w.seq.Due(nil)))
		var sub *sequence.Subblock
		for round := 0; sub == nil; round += 2 {
			require.Less(t, round, 10)
			for _, w := range s.ops {
				w.lane.Round(round, func(int) bool { return true })
			}
			ctx, cancel := context.WithTimeout(bg, 200*time.Millisecond)
			sub, _ = w.seq.Propose(ctx, nil)
			cancel()
		}
		s.agree(sub)
		require.Equal(t, bundlepool.Failed, w.status(hash).State)
	})
}

// Bundles that take long and fail cost their senders nothing. They pause the lane.
func TestWastedTimePausesTheLane(t *testing.T) {
	withKey(t, 1, func(t *testing.T, s *set) {
		w := s.ops[1]
		s.ops[0].encryptedBridge(0, enginefake.Revert("no"))
		s.ripen()
		w.seq.patient.Store(true)
		w.a().engine.SetHook(func(_ context.Context, call string) error {
			if call == "execute" {
				time.Sleep(1200 * time.Millisecond)
			}
			return nil
		})
		s.slot(0)
		w.a().engine.SetHook(nil)
		s.ops[0].encryptedBridge(1)
		require.ErrorContains(t, w.seq.Verify(bg, s.propose(0)), "have wasted")
		w.encryptedBridge(1)
		for range 13 {
			require.Nil(t, s.slot(1)[0].Lane)
		}
		require.Len(t, s.slot(1)[0].Lane.Listed, 1)
	})
}

func TestDecryptedBundleWaitsForRoom(t *testing.T) {
	withKey(t, 3, func(t *testing.T, s *set) {
		w := s.ops[0]
		hash := w.encrypted(0, item(w.a(), enginefake.Tx(accounts[0], chainA, 0)), item(w.b(), enginefake.Sign(accounts[0], chainB, &types.DynamicFeeTx{Gas: 7_000_000})))
		s.ops[1].b().sendPlain(1100) // for the subblock after the listing
		s.ripen()
		w.a().sendPlain(1)
		sub := s.propose(0)
		require.Equal(t, []sequence.VerdictKind{sequence.NoRoom}, verdicts(sub))
		require.Empty(t, sub.Steps)
		s.agree(sub)
		w.b().engine.SetMaxSize(1) // an operator's own limits are not for what it has to run
		require.Equal(t, hash, s.slot(0)[0].Steps[0].Bundle)
		require.False(t, w.status(hash).Encrypted.Overtaken)
	})
}

// An operator alone: its envelope outlives a full disk and a crash.
func TestEncryptedAlone(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.operators = 1
		w.start()
		w.run(10 * time.Second)
		hash := w.encryptedBridge(0)
		w.set(func() { w.appendErr = errors.New("disk is full") })
		w.run(time.Second)
		w.set(func() { w.appendErr = nil })
		for w.status(hash).Encrypted.Listed.Slot == 0 {
			w.run(10 * time.Millisecond)
		}
		require.Equal(t, bundlepool.Pending, w.status(hash).State)
		w.crash()
		w.start()
		w.run(5 * time.Second)
		require.Equal(t, bundlepool.Executed, w.status(hash).State)
		w.lockstep()
	})
}

// A decrypted bundle waits for room when its operator is killed. The subblock that then seals the slot has to say so.
func TestKilledAloneWhileEnvelopeWaits(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := newAlone(w, 1)
		w.operators = 1
		w.start()
		w.run(10 * time.Second)
		w.runTo(50 * time.Millisecond)
		hash := w.encrypted(0, item(w.b(), enginefake.Sign(accounts[0], chainB, &types.DynamicFeeTx{Gas: 7_000_000})))
		w.b().sendPlain(1100)
		w.run(650 * time.Millisecond)
		require.NotZero(t, w.lane.State().Queue[0].Way.Opened.Slot)
		a.kill()
		w.start()
		w.run(5 * time.Second)
		require.Equal(t, bundlepool.Executed, w.status(hash).State)
		w.lockstep()
	})
}
