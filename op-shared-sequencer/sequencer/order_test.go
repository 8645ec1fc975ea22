package sequencer

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// submit gives every operator a bundle.
func (s *set) submit(items ...sequence.BundleItem) (hash common.Hash) {
	expiry := s.ops[0].now() + 100
	for _, w := range s.ops {
		hash = w.bundle(expiry, items...)
	}
	return hash
}

func (s *set) setPolicy(p enginefake.Policy) {
	for _, c := range s.everyChain() {
		c.engine.SetPolicy(p)
	}
}

// bundlesOf returns the bundles that ran, in their order.
func bundlesOf(subs []*sequence.Subblock) (hashes []common.Hash) {
	for _, sub := range subs {
		for _, step := range sub.Steps {
			if step.Bundle != (common.Hash{}) {
				hashes = append(hashes, step.Bundle)
			}
		}
	}
	return slices.Compact(hashes)
}

// Bundles that have met full blocks still run before later ones, whatever those tip and whoever leads.
func TestWaitingBundlesKeepTheirOrder(t *testing.T) {
	inSets(t, 4, []int{1, 3}, func(t *testing.T, s *set) {
		s.setParams()
		s.setPolicy(enginefake.Policy{DA: 200, MinTip: 7})
		var want, got []common.Hash
		for leader := range 8 {
			for len(want) < min(16, len(got)+10) {
				want = append(want, s.submit(s.ops[0].a().offering(10+len(want), 0, int64(7*(1+len(want))), 0)))
			}
			ran := bundlesOf(s.slot(leader))
			require.Len(t, ran, 2)
			got = append(got, ran...)
		}
		require.Equal(t, want, got)
	})
}

// However many bundles wait, with or without a minimum tip, the next block has the wallet that tips more.
func TestBetterTipPassesWaitingBundles(t *testing.T) {
	for name, least := range map[string]int64{"no minimum": 0, "minimum": 7} {
		t.Run(name, func(t *testing.T) {
			inSet(t, 4, 1, func(t *testing.T, s *set) {
				s.setParams()
				s.setPolicy(enginefake.Policy{DA: 400, MinTip: least})
				a := s.ops[0].a()
				for user := 10; user < 30; user++ {
					s.submit(a.offering(user, 0, least, 0))
				}
				require.Len(t, bundlesOf(s.slot(0)), 4)
				for nonce := range uint64(4) {
					wallet := a.offering(0, nonce, 1000, 0).Transaction
					for _, w := range s.ops {
						w.a().engine.AddToPool(wallet)
					}
					require.Len(t, bundlesOf(s.slot(int(nonce)+1)), 3)
					require.Equal(t, a.head().Number, a.includes(wallet))
				}
			})
		})
	}
}

// Of two bundles with one nonce, the set's parameter decides whether the earlier or the better one runs.
func TestAgreedOrderOfBundles(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		for winner, order := range []string{"arrival", "auction"} {
			s.setParams("bundles.order=" + order)
			a := s.ops[0].a()
			bids := []common.Hash{s.submit(a.offering(winner, 0, 5, 0)), s.submit(a.offering(winner, 0, 5000, 0))}
			require.Equal(t, []common.Hash{bids[winner]}, bundlesOf(s.slot(winner)), order)
		}
	})
}

// A bundle fails if it executes a message that it sends only afterwards. The same two in the other order are executed.
func TestBundleExecutesNoLaterMessage(t *testing.T) {
	inSet(t, 1, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		sends := item(w.a(), enginefake.Tx(accounts[0], chainA, 0, enginefake.Log("sent")))
		executes := item(w.b(), enginefake.Tx(accounts[0], chainB, 0, enginefake.Execute(messages.Message{
			Identifier: messages.Identifier{
				Origin: enginefake.Script, BlockNumber: w.a().head().Number + 1, Timestamp: w.a().head().Time + 1, ChainID: chainA.ID(),
			},
			PayloadHash: crypto.Keccak256Hash(append(enginefake.LogTopic.Bytes(), "sent"...)),
		})))
		wrong, right := s.submit(executes, sends), s.submit(sends, executes)
		require.Equal(t, []common.Hash{right}, bundlesOf(s.slot(0)))
		st := w.status(wrong)
		require.NotEqual(t, bundlepool.Executed, st.State)
		require.Contains(t, st.Failure.Reason, executor.RuleOrder.String())
	})
}
