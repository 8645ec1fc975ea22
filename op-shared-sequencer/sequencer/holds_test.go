package sequencer

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/marktest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// withHolds runs a test at protocol version 3, with blocks of 1 s on A, and of 1 s or 2 s on B. The next slot has both.
func withHolds(t *testing.T, test func(t *testing.T, s *set)) {
	for _, c := range [][2]int{{1, 1}, {1, 2}, {3, 1}, {3, 2}} {
		t.Run(fmt.Sprintf("%d subblocks, blocks of %d s", c[0], c[1]), func(t *testing.T) {
			withKey(t, c[0], func(t *testing.T, s *set) {
				s.atVersion(protocol.V3)
				for w := s.ops[0]; w.a().head().Time+1 != w.b().head().Time+uint64(c[1]); {
					s.slot(0)
				}
				test(t, s)
			}, func(w *world) { w.b().rollup.BlockTime = uint64(c[1]) })
		})
	}
}

// listed has the first operator lead until it has listed its envelopes.
func (s *set) listed() {
	for i := 0; len(s.ops[0].lane.State().Queue) == 0; i++ {
		require.Less(s.t, i, 2*s.subblocks)
		s.agree(s.propose(0))
	}
}

// untilEnded has the set go on while a bundle is pending, and counts the subblocks that a transfer on A had to wait.
func (s *set) untilEnded(hash common.Hash) (held int) {
	s.ops[0].a().sendPlain(1)
	for s.ops[0].status(hash).State == bundlepool.Pending {
		sub := s.propose(0)
		s.agree(sub)
		if s.ops[0].lane.Holds(chainA) {
			require.Empty(s.t, sub.Transactions(chainA))
			held++
		}
	}
	return held
}

// Whenever a bundle is sent, the subblock after its listing runs it. Plain transactions beside it miss no subblock.
func TestEnvelopesCostPlainTrafficNoSubblock(t *testing.T) {
	withHolds(t, func(t *testing.T, s *set) {
		w := s.ops[0]
		var sent []common.Hash
		for i := range 12 {
			if i < 4 {
				nonce := uint64(i)
				sent = append(sent, w.encrypted(0, item(w.a(), enginefake.Tx(accounts[0], chainA, nonce)), item(w.b(), enginefake.Tx(accounts[0], chainB, nonce))))
			}
			plain := enginefake.Tx(accounts[1], chainA, uint64(i))
			w.a().engine.AddToPool(plain)
			sub := s.propose(0)
			require.Contains(t, sub.Transactions(chainA), plain)
			s.agree(sub)
			require.False(t, w.lane.Holds(chainA) && (sub.Lane == nil || len(sub.Lane.Listed) == 0))
		}
		for _, hash := range sent {
			require.Equal(t, bundlepool.Executed, w.status(hash).State)
			require.False(t, w.status(hash).Encrypted.Overtaken)
		}
	})
}

// A leader leaves the bundle waiting. Neither it nor the next one can trade, also in a slot of A alone.
func TestNothingRunsBeforeAnEnvelope(t *testing.T) {
	withHolds(t, func(t *testing.T, s *set) {
		w := s.ops[0]
		hash := w.encryptedBridge(0)
		s.listed()
		w.exec.SetFailsafe(true) // so it cannot run the bundle
		w.a().sendPlain(1)
		for range 2 {
			sub := s.propose(0)
			require.Empty(t, sub.Steps)
			lie := clone(t, sub)
			lie.Steps = []sequence.Step{{Chain: chainA, Kind: sequence.FillStep, Transactions: [][]byte{enginefake.Tx(accounts[2], chainA, 0)}}}
			for _, round := range []int{0, 2, 9} {
				s.ops[1].lane.Round(round, func(int) bool { return false })
				require.ErrorContains(t, s.ops[1].seq.Verify(bg, lie), "holds its chains")
			}
			lie.Steps, lie.Lane.Verdicts[0].Kind = nil, sequence.Failed
			require.ErrorContains(t, s.ops[1].seq.Verify(bg, lie), hash.String())
			s.agree(sub)
		}
		for s.ops[1].status(hash).State == bundlepool.Pending {
			s.agree(s.propose(1))
		}
		require.Equal(t, bundlepool.Executed, s.ops[1].status(hash).State)
	})
}

// Operators have read a bundle that failed at its place. A leader would run it behind a trade of its own, plainly or by a second listing.
func TestFailedEnvelopeRunsNoMore(t *testing.T) {
	withHolds(t, func(t *testing.T, s *set) {
		w := s.ops[0]
		b := marktest.Mark(&sequence.Bundle{Expiry: w.now() + 30, Items: []sequence.BundleItem{
			item(w.a(), enginefake.Tx(accounts[0], chainA, 0)), item(w.b(), enginefake.Tx(accounts[0], chainB, 0, enginefake.Revert("slippage"))),
		}}, addresses[0], accounts[0])
		sealed := lanetest.Seal(w.lane.State(), b, accounts[0])
		_, err := w.lane.Add(sealed)
		require.NoError(t, err)
		s.listed()
		require.Equal(t, []sequence.VerdictKind{sequence.Failed}, verdicts(s.slot(0)[0]))
		for range 2 * s.subblocks {
			sub := s.propose(0)
			if lie := clone(t, sub); sub.Result(chainB).Chain != 0 {
				lie.Steps = run(b)
				require.ErrorContains(t, s.ops[1].seq.Verify(bg, lie), "marked for another bundle")
			}
			lie := clone(t, sub)
			lie.Lane = &sequence.Lane{Listed: [][]byte{sealed}}
			require.ErrorContains(t, s.ops[1].seq.Verify(bg, lie), "listed before")
			s.agree(sub)
		}
	})
}

// A dishonest leader lists an envelope to keep a chain idle, or to pause the lane.
func TestNoListingForChainsThatDoNotMeet(t *testing.T) {
	withHolds(t, func(t *testing.T, s *set) {
		w := s.ops[0]
		listing := func(sub *sequence.Subblock, second sequence.ChainID) error {
			b := &sequence.Bundle{Expiry: w.now() + 30, Items: []sequence.BundleItem{
				item(w.a(), enginefake.Tx(accounts[0], chainA, 0)), {Chain: second, Transaction: enginefake.Tx(accounts[0], second, 0)},
			}}
			lie := clone(t, sub)
			lie.Lane = &sequence.Lane{Listed: [][]byte{lanetest.Seal(w.lane.State(), b, accounts[0])}}
			return s.ops[1].seq.Verify(bg, lie)
		}
		for range 2 * s.subblocks {
			sub := s.propose(0)
			require.ErrorContains(t, listing(sub, 999), "chain 999 has no block")
			joint := sub.Result(chainB).Chain != 0
			if err := listing(sub, chainB); w.b().rollup.BlockTime == 1 || joint != sub.Last() {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, "has no block for it next")
			}
			s.agree(sub)
		}
	})
}

// No leader can run the bundle. Its hold is short, and the set goes on.
func TestHoldsAreShort(t *testing.T) {
	for name, hinder := range map[string]func(*world){
		"no relayer key": func(w *world) { w.seq.slots.LaneRelayer = nil },
		"failsafe":       func(w *world) { w.exec.SetFailsafe(true) },
	} {
		t.Run(name, func(t *testing.T) {
			withHolds(t, func(t *testing.T, s *set) {
				w := s.ops[0]
				hash := w.encryptedBridge(0)
				s.listed()
				hinder(w)
				require.LessOrEqual(t, s.untilEnded(hash), 4*s.subblocks)
				require.Equal(t, bundlepool.Expired, w.status(hash).State)
				require.NotZero(t, w.lane.State().Resume)
			})
		})
	}
}

func TestHoldEndsWithoutAChain(t *testing.T) {
	withHolds(t, func(t *testing.T, s *set) {
		w := s.ops[0]
		hash := w.encryptedBridge(0)
		s.listed()
		for _, w := range s.ops {
			w.b().engine.SetHook(func(context.Context, string) error { return engine.ErrUnavailable })
		}
		began := w.a().head().Time
		for try := 0; w.status(hash).State == bundlepool.Pending; try++ { // leaders pass until the chain's grace is over
			require.Less(t, try, 100)
			w.run(200 * time.Millisecond)
			if sub, err := w.seq.Propose(bg, nil); err == nil && s.ops[1].seq.Verify(bg, sub) == nil {
				s.commit(sub)
			}
		}
		require.LessOrEqual(t, w.a().head().Time-began, uint64(5))
		require.False(t, w.lane.Holds(chainA))
	})
}

func TestEnvelopeTooSlowForATurn(t *testing.T) {
	withHolds(t, func(t *testing.T, s *set) {
		w := s.ops[0]
		hash := w.encryptedBridge(0)
		s.listed()
		s.loseRounds(w.a().engine, 200*time.Millisecond, hash)
		require.Equal(t, bundlepool.Expired, w.status(hash).State)
	})
}

// loseRounds has the first operator lead until a bundle has ended, while one of its engines runs no bundle within a turn.
func (s *set) loseRounds(slow *enginefake.Engine, turn time.Duration, bundle common.Hash) {
	w := s.ops[0]
	w.seq.patient.Store(true)
	slow.SetHook(func(ctx context.Context, call string) error {
		if call == "execute" {
			<-ctx.Done()
		}
		return ctx.Err()
	})
	for heights := 0; w.status(bundle).State == bundlepool.Pending; heights++ {
		require.LessOrEqual(s.t, heights, 5*s.subblocks)
		w.run(time.Until(w.seq.Due(nil)))
		var sub *sequence.Subblock
		for round := 0; sub == nil; round++ {
			require.LessOrEqual(s.t, round, 4)
			w.lane.Round(round, func(int) bool { return true })
			ctx, cancel := context.WithTimeout(bg, turn)
			sub, _ = w.seq.Propose(ctx, nil)
			cancel()
			w.run(100 * time.Millisecond)
		}
		s.agree(sub)
	}
}

func TestStrangersSlowEnvelopeTakesNoOtherWithIt(t *testing.T) {
	withKey(t, 1, func(t *testing.T, s *set) {
		s.atVersion(protocol.V3)
		w := s.ops[0]
		light := w.encrypted(0, item(w.a(), enginefake.Tx(accounts[0], chainA, 0)))
		heavy := &sequence.Bundle{Items: []sequence.BundleItem{item(w.b(), enginefake.Tx(accounts[1], chainB, 0)), item(w.a(), enginefake.Tx(accounts[1], chainA, 0))}, Expiry: w.now() + 30}
		header := lanetest.Header(w.lane.State(), heavy)
		header.Gas = 7_000_000
		_, err := w.lane.Add(lanetest.SealAs(w.lane.State(), header, heavy.Encode(), accounts[1]))
		require.NoError(t, err)
		s.listed()
		require.Len(t, w.lane.State().Queue, 2)
		s.loseRounds(w.b().engine, 600*time.Millisecond, light)
		require.Equal(t, bundlepool.Executed, w.status(light).State)
	}, func(w *world) { w.b().rollup.BlockTime = 1 })
}

// The next leader begins before the others' shares have come.
func TestLeaderWaitsForShares(t *testing.T) {
	withHolds(t, func(t *testing.T, s *set) {
		w := s.ops[0]
		s.mute = true
		hash := w.encryptedBridge(0)
		s.listed()
		built := 0
		w.a().engine.SetHook(func(_ context.Context, call string) error {
			if call == "execute" {
				built++
			}
			return nil
		})
		w.run(0)
		w.seq.Lead(nil)
		w.run(20 * time.Millisecond)
		require.NoError(t, w.lane.TakeShares(s.ops[1].lane.Shares()))
		w.run(time.Until(w.seq.Due(nil)) - time.Millisecond)
		require.Equal(t, 1, built, "the draft has it")
		require.Equal(t, hash, s.propose(0).Steps[0].Bundle)
		require.Equal(t, 1, built)
	})
}
