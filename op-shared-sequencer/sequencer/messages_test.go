package sequencer

import (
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

// A message that nobody sent is refused, whatever the leader's own executor said.
func TestForgedMessageRefused(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		sub := s.propose(0)
		bad := clone(t, sub)
		forged := enginefake.Tx(accounts[0], chainB, 0, enginefake.Execute(messages.Message{
			Identifier: messages.Identifier{
				Origin: enginefake.Script, BlockNumber: w.a().head().Number + 1, Timestamp: uint64(sub.Slot), ChainID: chainA.ID(),
			},
			PayloadHash: common.Hash{7},
		}))
		bad.Steps = append(bad.Steps, sequence.Step{Chain: chainB, Transactions: [][]byte{forged}})
		err := s.ops[1].seq.Verify(bg, bad)
		var no *executor.MessageError
		require.ErrorAs(t, err, &no)
		require.NoError(t, s.ops[1].seq.Verify(bg, sub))
		s.commit(sub)
		s.same()
	})
}

// The other operators run the chains in parallel, and still check the order over all chains. Here two steps of
// different chains are swapped. Every block stays the same, but the message is executed before it was sent.
func TestOrderOverChains(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		w.a().engine.AddToPool(enginefake.Tx(accounts[0], chainA, 0, enginefake.Log("sent")))
		w.b().engine.AddToPool(enginefake.Tx(accounts[0], chainB, 0, enginefake.Execute(messages.Message{
			Identifier: messages.Identifier{
				Origin: enginefake.Script, BlockNumber: w.a().head().Number + 1, Timestamp: w.a().head().Time + 1, ChainID: chainA.ID(),
			},
			PayloadHash: crypto.Keccak256Hash(append(enginefake.LogTopic.Bytes(), "sent"...)),
		})))
		sub := s.propose(0)
		require.Len(t, sub.Steps, 2)
		bad := clone(t, sub)
		bad.Steps[0], bad.Steps[1] = bad.Steps[1], bad.Steps[0]
		require.ErrorIs(t, s.ops[1].seq.Verify(bg, bad), executor.RuleOrder)
		require.NoError(t, s.ops[1].seq.Verify(bg, sub))
		s.commit(sub)
		s.same()
	})
}

// An operator in failsafe executes no messages in the subblocks that it leads. It votes for those of others that
// do.
func TestFailsafeOfOneOperator(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		s.ops[1].exec.SetFailsafe(true)
		sent := messages.Identifier{Origin: enginefake.Script, BlockNumber: s.ops[0].a().head().Number + 1, Timestamp: s.ops[0].a().head().Time + 1, ChainID: chainA.ID()}
		message := messages.Message{Identifier: sent, PayloadHash: crypto.Keccak256Hash(append(enginefake.LogTopic.Bytes(), "sent"...))}
		for i, w := range s.ops {
			w.a().engine.AddToPool(enginefake.Tx(accounts[0], chainA, 0, enginefake.Log("sent")))
			if i == 0 {
				w.b().engine.AddToPool(enginefake.Tx(accounts[0], chainB, 0, enginefake.Execute(message)))
			}
		}
		require.Len(t, s.slot(0)[0].Steps, 2, "the first operator's block executes the message, the second agrees")

		second := enginefake.Tx(accounts[1], chainB, 0, enginefake.Execute(message))
		plain := enginefake.Tx(accounts[2], chainB, 0, enginefake.Log("plain"))
		for _, w := range s.ops {
			w.b().engine.AddToPool(second)
			w.b().engine.AddToPool(plain)
		}
		steps := s.slot(1)[0].Steps
		require.Len(t, steps, 1)
		require.Equal(t, [][]byte{plain}, steps[0].Transactions, "in failsafe it takes what executes no message, and nothing else")
		s.same()
	})
}

// An operator can leave messages to a later slot than the one that sends them. It votes for others who do not.
func TestLaterMessagesOnly(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		w.exec.SetLaterOnly(true)
		sent := messages.Identifier{Origin: enginefake.Script, BlockNumber: w.a().head().Number + 1, Timestamp: w.a().head().Time + 1, ChainID: chainA.ID()}
		message := messages.Message{Identifier: sent, PayloadHash: crypto.Keccak256Hash(append(enginefake.LogTopic.Bytes(), "sent"...))}
		executing := enginefake.Tx(accounts[0], chainB, 0, enginefake.Execute(message))
		w.a().engine.AddToPool(enginefake.Tx(accounts[0], chainA, 0, enginefake.Log("sent")))
		w.b().engine.AddToPool(executing)
		own, _, _ := w.crossing(1, w.now()+30)
		steps := s.slot(0)[0].Steps
		require.Len(t, steps, 1)
		require.Equal(t, chainA, steps[0].Chain)
		require.Equal(t, bundlepool.Failed, w.status(own).State)
		require.Contains(t, w.status(own).Failure.Reason, "executes no message in the slot that sends it")

		steps = s.slot(0)[0].Steps
		require.Len(t, steps, 1)
		require.Equal(t, [][]byte{executing}, steps[0].Transactions)

		s.ops[1].crossing(2, w.now()+30)
		require.Len(t, s.slot(1)[0].Steps, 3)
		s.same()
	})
}
