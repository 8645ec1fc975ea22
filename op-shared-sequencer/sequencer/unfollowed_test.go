package sequencer

import (
	"context"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	opengine "github.com/ethereum-optimism/optimism/op-node/rollup/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// A chain whose client cannot go back stops alone, also if its virtual node restarts, until it can follow L1 or need not.
func TestClientCannotGoBack(t *testing.T) {
	for _, wayOut := range []string{"the client recovers", "L1 reorgs the batch away"} {
		t.Run(wayOut, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.start()
				w.run(20 * time.Second)
				b := w.b()
				b.mayReplace()
				head, parent := b.head(), b.ref(3)
				source := w.l1.at(head.L1Origin.Number + 1)
				attrs, err := b.node.parts.Attributes.PreparePayloadAttributes(bg, parent, parent.L1Origin)
				require.NoError(t, err)
				batch := opengine.BuildStartEvent{Attributes: &derive.AttributesWithParent{Attributes: attrs, Parent: parent, Concluding: true, DerivedFrom: source.BlockRef()}}
				attempt := func() {
					b.node.do(func() { b.node.emitter.Emit(context.Background(), batch) })
					w.run(10 * time.Millisecond)
				}
				failing(b, "setHead", engine.ErrParentState, 0)
				for range 3 {
					attempt()
				}
				b.engine.SetHook(nil)
				b.stopNode()
				b.startNode()
				for range 10 {
					w.run(time.Second)
					require.GreaterOrEqual(t, w.a().head().Time, uint64(w.now()), "the other chain waits")
				}
				require.Equal(t, head, b.head())
				status := w.seq.Status()[1]
				require.Equal(t, chains.Contradicted, status.Reason.Cause)
				require.Equal(t, head.Number-3, status.Unfollowed)
				require.NoError(t, w.seq.AtRisk(chainB, parent.Number))
				require.ErrorContains(t, w.seq.AtRisk(chainB, parent.Number+1), "L1 contradicts", "its replaced messages are not executed")

				if wayOut == "the client recovers" {
					attempt()
				} else {
					w.l1.reorg(source.ID().Number)
					w.a().reset()
					b.reset()
				}
				w.run(15 * time.Second)
				w.lockstep()
				require.Zero(t, w.seq.Status()[1].Unfollowed)
			})
		})
	}
}

// Derivation makes chain B's block in the middle of a slot. Chain A keeps what was agreed, unless that depends on chain B.
func TestBatchInTheMiddleOfASlot(t *testing.T) {
	for name, test := range map[string]struct {
		send func(w *world)
		kept bool
	}{
		"plain transactions": {func(w *world) { w.a().sendPlain(1); w.b().sendPlain(1) }, true},
		"a bundle":           {func(w *world) { w.goodBundle(0, 0) }, false},
		"a message":          {func(w *world) { w.b().engine.AddToPool(enginefake.Tx(accounts[0], chainB, 0, enginefake.Send(chainA))) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			inSet(t, 2, 2, func(t *testing.T, s *set) {
				s.slot(0)
				test.send(s.ops[0])
				first := s.propose(0)
				require.NotEmpty(t, first.Transactions(chainA))
				s.agree(first)
				for _, w := range s.ops {
					w.b().mayReplace()
					require.NoError(t, w.b().derive(w.b().head()))
					w.run(50 * time.Millisecond)
				}
				next := s.slot(1)[0]
				require.Equal(t, test.kept, next.Index == 1)
				require.Equal(t, test.kept, s.ops[1].a().includes(first.Transactions(chainA)[0]) != 0)
				s.slot(0)
				s.same()
			}, func(w *world) { w.relays = relay.DefaultPolicy(); w.relays.Mode = relay.All })
		})
	}
}

// A deep replacement has not reached the slot yet. Chain A neither seals its half of a bundle nor waits.
func TestDeepBatchSplitsNoBundle(t *testing.T) {
	inSet(t, 1, 2, func(t *testing.T, s *set) {
		w := s.ops[0]
		parent := w.b().head()
		w.b().sendPlain(1) // which the batch lacks
		for range 3 {
			s.slot(0)
		}
		w.goodBundle(0, 0)
		s.agree(s.propose(0))
		w.b().mayReplace()
		require.NoError(t, w.b().derive(parent))
		w.run(50 * time.Millisecond)
		next := s.propose(0)
		require.Zero(t, next.Index, "the slot is given up")
		require.Empty(t, next.Transactions(chainA))
	})
}

// Chain B's owner emits a log, replaces that block, and has the log executed on chain A, which would lose its blocks for it.
func TestMessageOfAnOvertakenBlockIsNotExecuted(t *testing.T) {
	inSet(t, 1, 2, func(t *testing.T, s *set) {
		w := s.ops[0]
		s.slot(0)
		parent := w.b().head()
		w.b().engine.AddToPool(enginefake.Tx(accounts[0], chainB, 0, enginefake.Log("lost")))
		first := s.propose(0)
		s.agree(first)
		w.b().mayReplace()
		require.NoError(t, w.b().derive(parent))
		w.run(50 * time.Millisecond)
		w.a().engine.AddToPool(enginefake.Tx(accounts[1], chainA, 0, enginefake.Execute(messages.Message{
			Identifier:  messages.Identifier{Origin: enginefake.Script, BlockNumber: parent.Number + 1, Timestamp: uint64(first.Slot), ChainID: chainB.ID()},
			PayloadHash: crypto.Keccak256Hash(append(enginefake.LogTopic.Bytes(), "lost"...)),
		})))
		next := s.propose(0)
		require.EqualValues(t, 1, next.Index)
		require.Empty(t, next.Transactions(chainA))
	})
}
