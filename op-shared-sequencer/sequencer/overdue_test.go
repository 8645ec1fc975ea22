package sequencer

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth/safety"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// logged has chain A's next block make a log, and returns it as a message.
func (s *set) logged(nonce uint64) messages.Message {
	w := s.ops[0]
	at := messages.Identifier{Origin: enginefake.Script, BlockNumber: w.a().head().Number + 1, Timestamp: w.a().head().Time + 1, ChainID: chainA.ID()}
	w.a().engine.AddToPool(enginefake.Tx(accounts[0], chainA, nonce, enginefake.Log("sent")))
	s.slot(0)
	return messages.Message{Identifier: at, PayloadHash: crypto.Keccak256Hash(append(enginefake.LogTopic.Bytes(), "sent"...))}
}

// While a chain's batches are overdue, an operator leads with nothing that its loss would split. It votes for others who do.
func TestOverdueBatches(t *testing.T) {
	withKey(t, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		w.stop()
		w.maxBatchDelay = 1.5 / 3600 // two L1 blocks
		w.start()
		w.run(time.Second)
		onL1 := s.logged(0)
		w.a().promote(w.a().head())
		unsafe := s.logged(1)
		for range 5 * l1BlockTime {
			s.slot(0)
			w.b().promote(w.b().head())
		}
		status := w.seq.Status()
		require.Contains(t, status[0].Overdue, "chain 901: batches are overdue")
		require.Greater(t, status[0].WindowUsed, w.maxBatchDelay)
		require.Empty(t, status[1].Overdue)

		pooled := func(m messages.Message) error {
			in := messages.ExecutingDescriptor{ChainID: chainB.ID(), Timestamp: w.b().head().Time + 1}
			return w.exec.CheckAccessList(messages.EncodeAccessList([]messages.Access{m.Access()}), safety.CrossUnsafe, in)
		}
		require.NoError(t, pooled(onL1))
		require.ErrorIs(t, pooled(unsafe), executor.RuleOverdue)
		both := &sequence.Bundle{Expiry: w.now() + 30, Items: []sequence.BundleItem{
			item(w.a(), enginefake.Tx(accounts[7], chainA, 0)), item(w.b(), enginefake.Tx(accounts[7], chainB, 0)),
		}}
		_, err := w.lane.Add(lanetest.Seal(w.lane.State(), both, accounts[7]))
		require.ErrorIs(t, err, lane.ErrOff)
		require.ErrorIs(t, err, chains.ErrOverdue)
		simulated, err := w.seq.Simulate(bg, both)
		require.NoError(t, err)
		require.Contains(t, simulated.Failed.Reason, "batches are overdue")

		crossing, _, _ := w.crossing(1, w.now()+30)
		executing := w.bundle(w.now()+30, item(w.b(), enginefake.Tx(accounts[2], chainB, 0, enginefake.Execute(unsafe))))
		alone := w.bundle(w.now()+30, item(w.a(), enginefake.Tx(accounts[3], chainA, 0)))
		harmless, harmful := enginefake.Tx(accounts[4], chainB, 0, enginefake.Execute(onL1)), enginefake.Tx(accounts[5], chainB, 0, enginefake.Execute(unsafe))
		w.b().engine.AddToPool(harmless)
		w.b().engine.AddToPool(harmful)
		s.slot(0)
		require.Equal(t, bundlepool.Executed, w.status(alone).State)
		require.NotZero(t, w.b().includes(harmless))
		require.Zero(t, w.b().includes(harmful))
		for _, st := range []bundlepool.Status{w.status(crossing), w.status(executing)} {
			require.Equal(t, bundlepool.Pending, st.State)
			require.Contains(t, st.Failure.Reason, "batches are overdue")
		}

		s.ops[1].crossing(6, w.now()+30)
		require.Len(t, s.slot(1)[0].Steps, 3)

		w.a().promote(w.a().head())
		s.slot(0)
		require.Equal(t, bundlepool.Executed, w.status(crossing).State)
		require.Equal(t, bundlepool.Executed, w.status(executing).State)
		s.same()
	})
}
