package sequencer

import (
	"fmt"
	"math/big"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
)

// All leaders are honest, and none can run the envelopes. With the earliest expiry they never have the turns that pause the lane.
func TestShortLivedEnvelopesCannotStarveAChain(t *testing.T) {
	for _, c := range []struct {
		name      string
		operators int
		blockTime uint64 // of B; A has 1 s
		onlyB     bool
		life      sequence.Slot
		valid     uint64 // seconds after which its condition fails
	}{
		{"4 operators, 1 s and 2 s, no relayer", 4, 2, false, 2, 0},
		{"4 operators, 1 s and 2 s, same-slot messages off", 4, 2, true, 2, 0},
		{"7 operators, 1 s and 1 s, no relayer", 7, 1, false, 2, 0},
		{"4 operators, it waits once and then fails", 4, 1, false, 10, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			withKeyOf(t, c.operators, 1, func(t *testing.T, s *set) {
				s.atVersion(protocol.V4)
				for _, w := range s.ops { // two settings that the docs offer; an empty relayer does the same
					if c.onlyB {
						w.exec.SetLaterOnly(true)
					} else {
						w.seq.slots.LaneRelayer = nil
					}
				}
				w, blocks, empty, listed := s.ops[0], 0, 0, 0
				for height := range 110 {
					// One account without credit. Its envelope expires as early as the next subblock may list it.
					state := w.lane.State()
					b := &sequence.Bundle{Expiry: state.Now + 1 + c.life, Items: []sequence.BundleItem{
						item(w.a(), enginefake.Tx(accounts[0], chainA, 0, enginefake.Send(chainB))), relayOn(w.b()),
					}}
					if c.onlyB {
						m := messages.Message{Identifier: messages.Identifier{ChainID: chainA.ID()}}
						b.Items = []sequence.BundleItem{item(w.b(), enginefake.Tx(accounts[0], chainB, 0, enginefake.Execute(m)))}
					}
					sender := accounts[0]
					if c.valid > 0 {
						b.Terms = &sequence.Terms{Conditions: []sequence.Condition{{Chain: chainA, TimeMax: uint64(state.Now) + c.valid}}}
						sender = crypto.ToECDSAUnsafe(crypto.Keccak256([]byte{byte(height)})) // a new one has no back-off
					}
					leader := height % len(s.ops)
					_, _ = s.ops[leader].lane.Add(lanetest.Seal(state, b, sender)) // refused while the lane is paused
					for _, op := range s.ops {
						op.b().sendPlain(1)
					}
					sub := s.propose(leader)
					s.agree(sub)
					if sub.Lane != nil {
						listed += len(sub.Lane.Listed)
					}
					if sub.Result(chainB).Chain != 0 {
						if blocks++; len(sub.Transactions(chainB)) == 0 {
							empty++
						}
					}
				}
				require.Greater(t, listed, 1)
				require.Less(t, 10*empty, blocks, "a sender who pays nothing has kept %d blocks empty", empty)
			}, func(w *world) { w.b().rollup.BlockTime = c.blockTime })
		})
	}
}

func (w *world) follows(assignments ...string) {
	p, err := protocol.Default().With(append(assignments, "bundles.encrypted=true", fmt.Sprint("subblocks-per-slot=", w.seq.Rules().Subblocks))...)
	require.NoError(w.t, err)
	require.NoError(w.t, w.seq.SetParams(p))
}

func (s *set) follows(assignments ...string) {
	for _, w := range s.ops {
		w.follows(assignments...)
	}
}

func tipping(from int, chain sequence.ChainID, tip int64, ops ...enginefake.Op) []byte {
	return enginefake.Sign(accounts[from], chain, &types.DynamicFeeTx{Gas: 300_000, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(enginefake.BaseFee + tip)}, ops...)
}

func subtestWithKey(t *testing.T, operators, subblocks int, test func(t *testing.T, s *set)) {
	t.Run(fmt.Sprintf("%d operators, %d subblocks", operators, subblocks), func(t *testing.T) { withKeyOf(t, operators, subblocks, test) })
}

func TestEnvelopePaysTheMinimumTip(t *testing.T) {
	for _, operators := range []int{1, 4} {
		subtestWithKey(t, operators, 1, func(t *testing.T, s *set) {
			w := s.ops[0]
			if s.follows(); operators == 1 {
				w.b().engine.SetPolicy(enginefake.Policy{MinTip: 1000})
			} else {
				s.follows(fmt.Sprint(protocol.MinTip, chainB, "=1000"))
				s.ops[1].b().engine.SetPolicy(enginefake.Policy{MinTip: 5000}) // which changes no vote
			}
			send := func(from int, onA, onB int64) common.Hash {
				return w.encrypted(from, item(w.a(), tipping(from, chainA, onA, enginefake.Send(chainB))), relayOn(w.b()), item(w.b(), tipping(from, chainB, onB)))
			}
			exact, short, elsewhere := send(0, 0, 1000), send(1, 0, 999), send(2, 1_000_000, 0)
			s.slot(0)
			sub := s.slot(0)[0]
			require.Equal(t, bundlepool.Executed, w.status(exact).State)
			require.EqualValues(t, 1000, decoded(sub.Steps[1].Transactions[0]).GasTipCap().Int64(), "its relay tips too")
			for _, hash := range []common.Hash{short, elsewhere} {
				require.Contains(t, w.status(hash).Failure.Reason, "1000 wei per gas on chain "+chainB.String())
			}
		})
	}
}

func TestLeaderCannotChooseAnEnvelopesFees(t *testing.T) {
	tip := fmt.Sprint(protocol.MinTip, chainA, "=1000")
	for name, c := range map[string]struct{ leader, voter []string }{
		"waives the tip": {nil, []string{tip}}, "makes up a tip": {[]string{tip}, nil},
		"waives the budget": {nil, []string{"encrypted.sender-gas=1000"}}, "tips with its relays": {[]string{fmt.Sprint(protocol.MinTip, chainB, "=5")}, nil},
	} {
		subtestWithKey(t, 2, 1, func(t *testing.T, s *set) {
			s.ops[0].follows(c.leader...)
			s.ops[1].follows(c.voter...)
			s.ops[0].encryptedBridge(0)
			s.slot(0)
			require.ErrorContains(t, s.ops[1].seq.Verify(bg, s.propose(0)), "bundle 0x", name)
		})
	}
}

func TestEnvelopePaysForRelaysBeyondTheBudget(t *testing.T) {
	subtestWithKey(t, 2, 1, func(t *testing.T, s *set) {
		s.follows("encrypted.sender-gas=1000")
		w := s.ops[0]
		free := w.encryptedBridge(0)
		pays := w.encrypted(1, item(w.a(), tipping(1, chainA, 100*enginefake.BaseFee, enginefake.Send(chainB))), relayOn(w.b()))
		s.slot(0)
		s.slot(0)
		require.Regexp(t, `raise those fees to \d+ wei`, w.status(free).Failure.Reason)
		require.Equal(t, bundlepool.Executed, w.status(pays).State)
	})
}

func TestEnvelopesKeepToTheRelayBudget(t *testing.T) {
	send := func(w *world, from int) common.Hash {
		tx := tipping(from, chainA, 0, slices.Repeat([]enginefake.Op{enginefake.Send(chainB)}, 4)...)
		b := &sequence.Bundle{Expiry: w.now() + 30, Items: []sequence.BundleItem{item(w.a(), tx), relayOn(w.b())}}
		h := lanetest.Header(w.lane.State(), b)
		h.Gas = 4_300_000
		_, err := w.lane.Add(lanetest.SealAs(w.lane.State(), h, b.Encode(), accounts[from]))
		require.NoError(w.t, err)
		return b.Hash()
	}
	for _, subblocks := range []int{1, 3} {
		for budget, want := range map[int]int{10_000_000: 8, 8_000_000: 8, 7_999_999: 4, 1: 4} {
			subtestWithKey(t, 2, subblocks, func(t *testing.T, s *set) {
				s.follows(fmt.Sprint("encrypted.slot-gas=", budget))
				var sent []common.Hash
				for from := range 6 {
					sent = append(sent, send(s.ops[0], 10+from))
				}
				most := 0
				for range 8 {
					relays := 0
					for _, sub := range s.slot(0) {
						relays += len(slices.DeleteFunc(slices.Clone(sub.Steps), func(st sequence.Step) bool { return !st.Relay }))
					}
					most = max(most, relays)
				}
				require.Equal(t, want, most, "a budget of %d", budget)
				for _, hash := range sent {
					require.Equal(t, bundlepool.Executed, s.ops[0].status(hash).State, "it waits unread")
				}
			})
		}
	}
	subtestWithKey(t, 2, 1, func(t *testing.T, s *set) { // the next leader's relayer would pay
		s.follows()
		s.ops[0].follows("encrypted.slot-gas=30000000")
		for from := range 3 {
			send(s.ops[0], 10+from)
		}
		require.ErrorContains(t, s.ops[1].seq.Verify(bg, s.propose(0)), "more than 10000000 gas")
	})
}
