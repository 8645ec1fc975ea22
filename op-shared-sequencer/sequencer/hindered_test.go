package sequencer

import (
	"context"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// runsLater has the set go on until a bundle has ended, which has to be by running.
func (s *set) runsLater(hash common.Hash) {
	for s.ops[0].status(hash).State == bundlepool.Pending {
		s.slot(0)
	}
	for _, w := range s.ops {
		require.Equal(s.t, bundlepool.Executed, w.status(hash).State, "%+v", w.status(hash).Failure)
	}
	s.same()
}

// In version 2 a decrypted bundle waits out a doubt, but only one that the voters have too. In version 1 it is declined.
func TestDecryptedBundleWaitsOutADoubt(t *testing.T) {
	doubts := map[string]func(w *world, bundle common.Hash){
		"of its chain": func(w *world, _ common.Hash) { w.seq.slots.Doubts.Differs(chainB, new(sequence.Subblock)) },
		"of its subblock": func(w *world, bundle common.Hash) {
			for range 2 {
				w.seq.slots.Doubts.Lost(&sequence.Subblock{Steps: []sequence.Step{{Bundle: bundle}}})
			}
		},
	}
	for name, doubt := range doubts {
		t.Run(name, func(t *testing.T) {
			withKey(t, 1, func(t *testing.T, s *set) {
				s.setParams("version=2", "bundles.encrypted=true")
				w := s.ops[0]
				hash := w.encrypted(0, item(w.a(), enginefake.Tx(accounts[0], chainA, 0)), item(w.b(), enginefake.Tx(accounts[0], chainB, 0)))
				s.ripen()
				s.ops[0].run(time.Until(s.ops[0].seq.Due(nil)))
				doubt(s.ops[0], hash)
				sub := s.propose(0)
				require.Equal(t, []sequence.VerdictKind{sequence.NoBlocks}, verdicts(sub))
				require.ErrorIs(t, s.ops[1].seq.Verify(bg, sub), lane.ErrRefused)
				doubt(s.ops[1], hash)
				s.agree(sub)
				s.runsLater(hash)
			})
		})
	}
	t.Run("version 1", func(t *testing.T) {
		withKey(t, 1, func(t *testing.T, s *set) {
			hash := s.ops[0].encryptedBridge(0)
			s.ripen()
			doubts["of its chain"](s.ops[0], hash)
			require.Equal(t, []sequence.VerdictKind{sequence.Declined}, verdicts(s.propose(0)))
		})
	})
}

// A bundle that is decrypted within a slot waits for an engine that has gone away since the slot began.
func TestDecryptedBundleWaitsForAnEngine(t *testing.T) {
	withKey(t, 1, func(t *testing.T, s *set) {
		s.setParams("version=2", "bundles.encrypted=true", "subblocks-per-slot=5")
		s.slot(0)
		hash := s.ops[0].encryptedBridge(0)
		s.ripen()
		for _, w := range s.ops {
			w.b().engine.SetHook(func(context.Context, string) error { return engine.ErrUnavailable })
		}
		var sub *sequence.Subblock
		for try := 0; sub == nil; try++ { // leaders pass until the chain's grace is over
			require.Less(t, try, 50)
			s.ops[0].run(200 * time.Millisecond)
			sub, _ = s.ops[0].seq.Propose(bg, nil)
		}
		require.NotZero(t, sub.Index)
		require.Equal(t, []sequence.VerdictKind{sequence.NoBlocks}, verdicts(sub))
		s.agree(sub)
		for _, w := range s.ops {
			w.b().engine.SetHook(nil)
			w.run(2 * time.Second)
			w.seq.Reconcile(bg)
		}
		s.runsLater(hash)
	})
}
