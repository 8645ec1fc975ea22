package sequencer

import (
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/marktest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// atVersion takes a set to a protocol version, at the end of a slot.
func (s *set) atVersion(version uint64) {
	p := protocol.Default()
	p.Version, p.Subblocks, p.Followers, p.Encrypted = version, uint64(s.subblocks), true, true
	for _, w := range s.ops {
		require.NoError(s.t, w.seq.SetParams(p))
		w.pool.SetProtocol(p.Version)
		w.pool.SetFollowers(true)
	}
}

// trade has Alice (0) send a message from A to B, and Bob (1) act on B once it has arrived.
func (w *world) trade() *sequence.Bundle {
	return &sequence.Bundle{Expiry: w.now() + 20, Items: []sequence.BundleItem{
		item(w.a(), enginefake.Tx(accounts[0], chainA, 0, enginefake.Send(chainB))), relayOn(w.b()),
		item(w.b(), enginefake.Tx(accounts[1], chainB, 0, enginefake.Log("paid"))),
	}}
}

func marked(b *sequence.Bundle) *sequence.Bundle {
	return marktest.Mark(b, common.Address{}, accounts[0], accounts[1])
}

// run is the steps of a bundle, as a leader states them. It has one relay for each relay item.
func run(b *sequence.Bundle, relays ...[]byte) (steps []sequence.Step) {
	for _, it := range b.Items {
		st := sequence.Step{Chain: it.Chain, Bundle: b.Hash(), Expiry: b.Expiry, MayRevert: it.MayRevert, Kind: sequence.BundleStep, Transactions: [][]byte{it.Transaction}}
		st.Relay = it.Relay()
		if st.Relay {
			st.Transactions, relays = relays[:1], relays[1:]
		}
		steps = append(steps, st)
	}
	steps[0].Terms = b.Terms
	return steps
}

// A leader has a marked bundle, and tries each way to run a part of it. Its results do not matter: marks are checked before.
func TestLeaderCannotSplitMarkedBundle(t *testing.T) {
	inSets(t, 4, []int{1, 3}, func(t *testing.T, s *set) {
		s.atVersion(protocol.V3)
		w := s.ops[0]
		b := w.trade()
		b.Terms = &sequence.Terms{ReplacementID: common.Hash{1}, Conditions: []sequence.Condition{{Chain: chainB, TimeMin: 1}}}
		require.NoError(t, b.Sign(accounts[0]))
		b = marked(b)
		hash, err := w.pool.Add(b)
		require.NoError(t, err)
		_, err = s.ops[1].pool.Add(b) // the other two have not heard of it
		require.NoError(t, err)
		sub := s.propose(0)
		require.Len(t, sub.Steps, 3)
		alice, relayed, own := b.Items[0].Transaction, sub.Steps[1].Transactions[0], enginefake.Tx(accounts[2], chainA, 0)

		changed := func(change func(*sequence.Bundle)) []sequence.Step {
			other, err := sequence.DecodeBundle(b.Encode())
			require.NoError(t, err)
			change(other)
			return run(other, relayed)
		}
		plain := func(items ...sequence.BundleItem) *sequence.Bundle {
			return &sequence.Bundle{Expiry: b.Expiry, Items: items}
		}
		backrun := plain(item(w.a(), own))
		backrun.Terms = &sequence.Terms{Follows: enginefake.Hash(alice)}
		led := append(run(backrun), run(backrun)...)
		led[0].Transactions, led[0].MayRevert, led[1].Terms = [][]byte{alice}, true, nil
		bobs := new(types.Transaction)
		require.NoError(t, bobs.UnmarshalBinary(b.Items[2].Transaction))
		impostor, err := types.SignTx(bobs, types.LatestSignerForChainID(bobs.ChainId()), accounts[2])
		require.NoError(t, err)

		for name, steps := range map[string][]sequence.Step{
			"in a fill":               {{Chain: chainA, Transactions: [][]byte{own, alice}}},
			"as a bundle of its own":  run(plain(b.Items[0])),
			"as a backrun's target":   led,
			"in a relay step":         run(plain(item(w.a(), own), relayOn(w.b())), b.Items[2].Transaction),
			"without its last item":   changed(func(b *sequence.Bundle) { b.Items = b.Items[:2] }),
			"without its relay":       changed(func(b *sequence.Bundle) { b.Items = slices.Delete(b.Items, 1, 2) }),
			"in another order":        changed(func(b *sequence.Bundle) { b.Items[0], b.Items[1], b.Items[2] = b.Items[2], b.Items[0], b.Items[1] }),
			"with the leader's item":  changed(func(b *sequence.Bundle) { b.Items = slices.Insert(b.Items, 2, item(w.a(), own)) }),
			"with the leader for Bob": changed(func(b *sequence.Bundle) { b.Items[2].Transaction, _ = impostor.MarshalBinary() }),
			"so that Bob may revert":  changed(func(b *sequence.Bundle) { b.Items[2].MayRevert = true; require.NoError(t, b.Sign(accounts[0])) }),
			"until later":             changed(func(b *sequence.Bundle) { b.Expiry++; require.NoError(t, b.Sign(accounts[0])) }),
			"without its condition":   changed(func(b *sequence.Bundle) { b.Terms.Conditions = nil; require.NoError(t, b.Sign(accounts[0])) }),
			"without terms":           changed(func(b *sequence.Bundle) { b.Terms = nil }),
			"with another owner":      changed(func(b *sequence.Bundle) { require.NoError(t, b.Sign(accounts[2])) }),
		} {
			lie := clone(t, sub)
			lie.Steps = steps
			for _, voter := range s.ops[1:] {
				err := voter.seq.Verify(bg, lie)
				require.ErrorIs(t, err, slots.ErrBundle, name)
				require.ErrorContains(t, err, "mark", name)
			}
		}
		s.agree(sub)
		s.slot(1)
		s.same()
		for _, w := range s.ops {
			require.Equal(t, bundlepool.Executed, w.status(hash).State)
			require.Equal(t, []int{0, 2}, w.status(hash).Marked)
		}
	})
}

// A mempool has marked transactions, as that of an earlier release may. They cost the others no block.
func TestFillsSkipMarkedTransactions(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		s.atVersion(protocol.V3)
		w := s.ops[0]
		alice, plain := marked(w.trade()).Items[0].Transaction, enginefake.Tx(accounts[2], chainA, 0)
		w.a().engine.AddToPool(alice, plain)
		follower := &sequence.Bundle{Expiry: w.now() + 20, Terms: &sequence.Terms{Follows: enginefake.Hash(alice)}}
		follower.Items = append(follower.Items, item(w.a(), enginefake.Tx(accounts[3], chainA, 0)))
		_, err := w.pool.Add(follower)
		require.NoError(t, err)
		require.Equal(t, [][]byte{plain}, s.slot(0)[0].Transactions(chainA))
	})
}

// Naming a stranger's transaction in a marked bundle does not keep it from a block.
func TestMarksCensorNobody(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		s.atVersion(protocol.V3)
		leader, voter := s.ops[0], s.ops[1]
		b := marktest.Mark(voter.trade(), common.Address{}, accounts[1])
		hash, err := voter.pool.Add(b)
		require.NoError(t, err)
		require.Equal(t, []int{2}, voter.status(hash).Marked)
		leader.a().engine.AddToPool(b.Items[0].Transaction)
		s.slot(0)
		s.slot(1)
		require.NotZero(t, voter.a().includes(b.Items[0].Transaction))
		require.Zero(t, voter.b().includes(b.Items[2].Transaction))
	})
}

// Marks bind nobody before version 3: pools say so, and voters go on as an earlier release does.
func TestMarksBeforeVersion3(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		s.atVersion(protocol.V2)
		w := s.ops[0]
		b := marked(w.trade())
		_, err := w.pool.Add(b)
		require.ErrorIs(t, err, bundlepool.ErrVersion)
		w.a().sendPlain(1)
		sub := s.propose(0)
		sub.Steps[0].Transactions[0] = b.Items[0].Transaction
		require.ErrorIs(t, s.ops[1].seq.Verify(bg, sub), slots.ErrResult, "it has run")
	})
}

// strangersRelay has a message of account 2 wait, and returns a transaction that relays it.
func (s *set) strangersRelay(slot sequence.Slot, sent []byte, nonce uint64) []byte {
	w := s.ops[0]
	block := w.a().ref(w.a().includes(sent))
	receipts, err := w.a().engine.Receipts(bg, block.Hash)
	require.NoError(s.t, err)
	i := slices.IndexFunc(receipts, func(r *types.Receipt) bool { return r.TxHash == enginefake.Hash(sent) })
	relayer, err := relay.New(accounts[2], relay.Config{})
	require.NoError(s.t, err)
	raw, err := relayer.Transaction(chainB, engine.Header{BaseFee: big.NewInt(enginefake.BaseFee)}, nonce, chainA, slot, receipts[i].Logs[0])
	require.NoError(s.t, err)
	return raw
}

// By a message of its own, a leader would run its code in the middle of a bundle. That holds for a completion too.
func TestRelayItemTakesOnlyItsBundlesMessages(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		s.atVersion(protocol.V3)
		w := s.ops[0]
		sent := enginefake.Tx(accounts[2], chainA, 0, enginefake.Send(chainB))
		w.a().engine.AddToPool(sent)
		foreign := s.strangersRelay(s.slot(0)[0].Slot, sent, 0)
		b := marked(w.trade())
		hash, err := w.pool.Add(b)
		require.NoError(t, err)

		refused := func(sub *sequence.Subblock, step int) {
			own := sub.Steps[step].Transactions[0]
			for _, relays := range [][][]byte{{foreign}, {foreign, own}, {own, foreign}} {
				lie := clone(t, sub)
				lie.Steps[step].Transactions = relays
				err := s.ops[1].seq.Verify(bg, lie)
				require.ErrorIs(t, err, slots.ErrBundle)
				require.ErrorContains(t, err, "message")
			}
		}
		before := w.b().head()
		sub := s.propose(0)
		refused(sub, 1)
		s.agree(sub)

		for _, op := range s.ops {
			op.b().mayReplace()
			require.NoError(t, op.b().derive(before))
		}
		w.run(time.Second)
		for sub = s.propose(0); len(sub.Steps) == 0; sub = s.propose(0) {
			s.agree(sub)
		}
		require.Len(t, sub.Steps, 2, "the relay and Bob's transaction")
		refused(sub, 0)
		s.agree(sub)
		s.same()
		require.Equal(t, bundlepool.Executed, s.ops[1].status(hash).State)
		require.NotZero(t, w.b().includes(b.Items[2].Transaction))
	})
}

// Marks that name the sender of an envelope are valid in no other envelope, and not in the clear: neither once the bundle has
// failed, nor once a reorg has undone it.
func TestRevealedBundleRunsNowhereElse(t *testing.T) {
	withKey(t, 1, func(t *testing.T, s *set) {
		s.atVersion(protocol.V3)
		w := s.ops[0]
		for w.a().head().L1Origin.Number < 2 {
			s.slot(0)
		}
		send := func(b *sequence.Bundle, from int) []sequence.VerdictKind {
			_, err := w.lane.Add(lanetest.Seal(w.lane.State(), b, accounts[from]))
			require.NoError(t, err)
			s.ripen()
			return verdicts(s.slot(0)[0])
		}
		other := w.trade()
		other.Expiry++
		other = marktest.Mark(other, addresses[0], accounts[0], accounts[1])
		require.Empty(t, send(other, 2), "rubbish")
		require.Contains(t, w.status(other.Hash()).Failure.Reason, "marked for another bundle")

		b := w.trade()
		b.Expiry += 20
		b = marktest.Mark(b, addresses[0], accounts[0], accounts[1])
		_, err := w.pool.Add(b)
		require.ErrorIs(t, err, bundlepool.ErrMark)
		sub := s.propose(0)
		lie := clone(t, sub)
		lie.Steps = run(b, enginefake.Tx(accounts[2], chainB, 0))
		require.ErrorContains(t, s.ops[1].seq.Verify(bg, lie), "marked for another bundle")
		s.agree(sub)

		require.Equal(t, []sequence.VerdictKind{sequence.Ran}, send(b, 0))
		s.reorgL1()
		w.run(time.Second)
		for range 25 {
			s.slot(0)
			s.slot(1)
		}
		s.same()
		require.Zero(t, w.a().includes(b.Items[0].Transaction))
		require.EqualValues(t, 1, w.status(b.Hash()).Undone)
		require.True(t, w.status(b.Hash()).State.Final())
	})
}

// L1 takes back all blocks of a bundle. A leader puts its unmarked transaction where it was, and calls the marked one the rest.
func TestNoCompletionOfALeadersOwnHalf(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		s.atVersion(protocol.V3)
		w := s.ops[0]
		for range 8 {
			s.slot(0)
		}
		b := marktest.Mark(&sequence.Bundle{Expiry: w.now() + 20, Items: []sequence.BundleItem{
			item(w.a(), enginefake.Tx(accounts[0], chainA, 0)), item(w.b(), enginefake.Tx(accounts[1], chainB, 0)),
		}}, common.Address{}, accounts[1])
		unmarked := b.Items[0].Transaction
		forgetful := w.pool.Snapshot()
		hash, err := w.pool.Add(b)
		require.NoError(t, err)
		s.slot(0)
		at := w.a().includes(unmarked)
		s.reorgL1()
		w.run(3 * time.Second)
		require.Less(t, w.a().head().Number, at)

		dropped := bundlepool.BundleResult{Failed: &bundlepool.Failure{Item: -1, Reason: "the leader has other plans"}}
		require.NoError(t, w.pool.Done(hash, bundlepool.Outcome{Kind: bundlepool.Fail, Result: dropped}))
		alone := &sequence.Bundle{Expiry: w.now() + 20, Items: b.Items[:1]}
		_, err = w.pool.Add(alone)
		require.ErrorIs(t, err, bundlepool.ErrUndone, "an honest leader")
		for w.a().head().Number < at-1 {
			s.slot(0)
		}
		require.NoError(t, w.pool.Restore(forgetful))
		w.bundle(w.now()+20, alone.Items...)
		s.slot(0)
		require.Equal(t, at, w.a().includes(unmarked))

		lie := s.propose(0)
		lie.Steps = run(b)[1:]
		require.ErrorContains(t, s.ops[1].seq.Verify(bg, lie), "do not complete it")
	})
}
