package sequencer

import (
	"fmt"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// inVersion2 runs a test in a set of three that has agreed on protocol version 2.
func inVersion2(t *testing.T, subblocks int, test func(t *testing.T, s *set)) {
	t.Helper()
	inSet(t, 3, subblocks, func(t *testing.T, s *set) {
		s.slot(0)
		s.setParams(fmt.Sprintf("subblocks-per-slot=%d", subblocks))
		s.slot(0)
		test(t, s)
	})
}

// slots has that many slots agreed on, with no turn lost, and both chains in each.
func (s *set) slots(n int) {
	s.t.Helper()
	for i := range n {
		subs := s.slot(i % len(s.ops))
		require.Len(s.t, subs[len(subs)-1].Seals, 2)
		s.same()
	}
}

// The clients differ about the deposits of every block. Each slot has the clients' block, with nothing else in it.
func TestClientDecidesDeposits(t *testing.T) {
	inVersion2(t, 1, func(t *testing.T, s *set) {
		tx := enginefake.Tx(accounts[20], chainB, 0, enginefake.Log("plain"))
		for _, w := range s.ops {
			w.b().engine.SetDiffersAlways(true)
		}
		s.slots(1)
		for _, w := range s.ops {
			w.b().engine.AddToPool(tx)
		}
		s.slots(4)
		require.Zero(t, s.ops[0].b().includes(tx))

		for _, w := range s.ops {
			w.b().engine.SetDiffersAlways(false)
		}
		s.slots(2)
		require.NotZero(t, s.ops[0].b().includes(tx))
	})
}

// An operator that is alone goes on too, and raises the alert.
func TestClientDecidesAlone(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		m := &counted{w: w}
		w.metrics = m
		w.start()
		require.NoError(t, w.seq.SetParams(protocol.Default()))
		w.run(5 * time.Second)
		w.b().engine.SetDiffersAlways(true)
		w.b().sendPlain(3)
		w.run(10 * time.Second)
		w.lockstep()
		w.set(func() { require.Contains(t, m.faults, "902 differs") })
	})
}

// What a leader can still leave out is not the client's to decide.
func TestClientDecidesNoNewTransaction(t *testing.T) {
	inVersion2(t, 1, func(t *testing.T, s *set) {
		tx := enginefake.Tx(accounts[20], chainB, 0, enginefake.Log("plain"))
		s.ops[0].b().engine.AddToPool(tx)
		s.ops[1].b().engine.SetDiffers(enginefake.Hash(tx))
		require.ErrorIs(t, s.ops[1].seq.Verify(bg, s.propose(0)), engine.ErrDiffers)

		s.ops[2].b().engine.AddToPool(tx)
		s.ops[2].b().engine.SetDiffers(enginefake.Hash(tx))
		require.Empty(t, s.slot(2)[0].Steps, "a leader that notices it keeps its turn")
		s.same()
	})
}

// The clients differ about a transaction of an agreed subblock, while more keep coming. Its block is the clients'.
func TestClientDecidesWhatIsAgreed(t *testing.T) {
	inVersion2(t, 2, func(t *testing.T, s *set) {
		tx := enginefake.Tx(accounts[20], chainB, 0, enginefake.Log("plain"))
		later := enginefake.Tx(accounts[21], chainB, 0, enginefake.Log("later"))
		for _, w := range s.ops {
			w.b().engine.AddToPool(tx)
			w.b().engine.SetDiffers(enginefake.Hash(tx))
		}
		s.agree(s.propose(0))
		for _, w := range s.ops {
			w.b().engine.AddToPool(later)
		}
		last := s.propose(1)
		require.Empty(t, last.Steps)
		lie := clone(t, last)
		lie.Seals[1].BlockHash[0]++
		require.ErrorIs(t, s.ops[0].seq.Verify(bg, lie), slots.ErrResult)
		s.verify(last, 2) // the third makes the block of what was agreed without it
		s.commit(last)
		s.same()
		require.Equal(t, last.Seals[1].Number, s.ops[2].b().includes(tx))
		s.slots(10)
		require.NotZero(t, s.ops[0].b().includes(later))
	})
}

// The clients find a transaction of an agreed subblock invalid. Its block has only deposits. Neither its messages nor its
// bundles count, and all but the cause come in later blocks.
func TestClientRefusesWhatIsAgreed(t *testing.T) {
	inVersion2(t, 2, func(t *testing.T, s *set) {
		w := s.ops[0]
		bad := enginefake.Tx(accounts[20], chainB, 0, enginefake.Log("sent"))
		good := enginefake.Tx(accounts[21], chainB, 0, enginefake.Log("sent"))
		onA := enginefake.Tx(accounts[0], chainA, 0, enginefake.Log("here"))
		onB := enginefake.Tx(accounts[0], chainB, 0, enginefake.Log("sent"))
		bundle := w.bundle(w.now()+100, item(w.a(), onA), item(w.b(), onB))
		for _, w := range s.ops {
			w.b().engine.AddToPool(bad)
			w.b().engine.AddToPool(good)
			w.b().engine.SetRefuses(enginefake.Hash(bad))
			w.b().refused = bad
		}
		subs := s.slot(0)
		s.same()
		require.Len(t, subs[0].Transactions(chainB), 3)
		require.NotZero(t, w.a().includes(onA))
		require.Zero(t, w.b().includes(good))
		require.Equal(t, bundlepool.Pending, w.status(bundle).State)

		block := w.b().head()
		next := s.propose(1)
		forged := clone(t, next)
		forged.Steps = []sequence.Step{{Chain: chainA, Kind: sequence.FillStep, Transactions: [][]byte{
			enginefake.Tx(accounts[22], chainA, 0, enginefake.Execute(messages.Message{
				Identifier:  messages.Identifier{Origin: enginefake.Script, BlockNumber: block.Number, Timestamp: block.Time, ChainID: chainB.ID()},
				PayloadHash: crypto.Keccak256Hash(append(enginefake.LogTopic.Bytes(), "sent"...)),
			})),
		}}}
		var no *executor.MessageError
		require.ErrorAs(t, w.seq.Verify(bg, forged), &no)
		have, _ := w.history.Head(chainB)
		require.Equal(t, block.Hash, have.Hash, "the history has the client's block")
		s.agree(next)

		s.slots(45)
		require.Zero(t, w.b().includes(bad))
		require.NotZero(t, w.b().includes(good))
		require.NotZero(t, w.b().includes(onB))
		require.Equal(t, bundlepool.Executed, w.status(bundle).State)
	})
}

// The seal is deferred, so no hash is agreed. All operators make the same block later.
func TestClientDecidesDeferredBlock(t *testing.T) {
	inVersion2(t, 2, func(t *testing.T, s *set) {
		w := s.ops[0]
		bad := enginefake.Tx(accounts[20], chainB, 0, enginefake.Log("plain"))
		w.b().engine.AddToPool(bad)
		s.agree(s.propose(0))
		before := w.b().head().Number
		for _, w := range s.ops {
			w.b().engine.SetRefuses(enginefake.Hash(bad))
			w.b().refused = bad
			w.b().engine.SetDown(true)
		}
		w.run(w.cfg.Grace + time.Second)
		last := s.propose(1)
		require.True(t, last.Seals[1].Deferred())
		s.agree(last)
		for _, w := range s.ops {
			w.b().engine.SetDown(false)
		}
		w.run(5 * time.Second)
		s.same()
		require.Equal(t, before+1, w.b().head().Number)
		require.Zero(t, w.b().includes(bad))
	})
}
