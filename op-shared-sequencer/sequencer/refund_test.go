package sequencer

import (
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// rebateBundle follows a public transaction on chain A and gives its sender gas back.
func (w *world) rebateBundle() (common.Hash, []byte) {
	public := enginefake.Tx(accounts[3], chainA, 0, enginefake.Log("swap"))
	w.a().engine.AddToPool(public)
	paying := enginefake.Sign(accounts[4], chainB, &types.DynamicFeeTx{GasTipCap: big.NewInt(1000), GasFeeCap: big.NewInt(2 * enginefake.BaseFee)})
	return w.addRebate(public, paying), public
}

// addRebate adds a bundle in which account 4 pays for gas of whoever has sent the public transaction.
func (w *world) addRebate(public, paying []byte) common.Hash {
	b := &sequence.Bundle{
		Items: []sequence.BundleItem{item(w.a(), public), item(w.b(), paying)}, Expiry: w.now() + 30,
		Terms: &sequence.Terms{Rebate: 5_000_000, ReplacementID: enginefake.Hash(paying)},
	}
	require.NoError(w.t, b.Sign(accounts[4]))
	hash, err := w.pool.Add(b)
	require.NoError(w.t, err)
	return hash
}

// generous gives rebates that nobody has paid for.
type generous struct{ refund.Backrun }

func (generous) Settle(uint64, *big.Int) error { return nil }

// Operators agree on refunds that their policy gives, and refuse all others. A leader whose refunds were refused goes on
// without them for a while.
func TestRefunds(t *testing.T) {
	inSets(t, 2, []int{1, 3}, func(t *testing.T, s *set) {
		for _, w := range s.ops {
			w.seq.next.Load().Refunds = refund.Backrun{}
		}
		leader, other := s.ops[0], s.ops[1]
		hash, public := leader.rebateBundle()
		sub := s.propose(0)
		other.seq.next.Load().Refunds = refund.Off{}
		require.ErrorIs(t, other.seq.Verify(bg, sub), slots.ErrRefund)
		other.seq.next.Load().Refunds = refund.Backrun{}
		s.agree(sub)
		for !sub.Last() {
			sub = s.propose(0)
			s.agree(sub)
		}
		s.same()
		require.Equal(t, bundlepool.Executed, leader.status(hash).State)
		block := leader.a().includes(public)
		require.NotZero(t, block)
		at, err := leader.a().engine.Block(bg, block)
		require.NoError(t, err)
		p, err := leader.a().engine.Payload(bg, at.Hash)
		require.NoError(t, err)
		txs := p.ExecutionPayload.Transactions
		require.True(t, sequence.IsPostExec(txs[len(txs)-1]))
	})
}

func TestRefundsRefused(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		leader, other := s.ops[0], s.ops[1]
		leader.seq.next.Load().Refunds, other.seq.next.Load().Refunds = generous{}, refund.Backrun{}
		hash, public := leader.rebateBundle()
		cheap := enginefake.Sign(accounts[4], chainB, &types.DynamicFeeTx{GasTipCap: big.NewInt(1000), GasFeeCap: big.NewInt(enginefake.BaseFee + 1)})
		unpaid := leader.addRebate(public, cheap) // its tip is lower than it looks
		require.NoError(t, leader.pool.Done(hash, bundlepool.Outcome{Kind: bundlepool.Fail, Result: bundlepool.BundleResult{Failed: &bundlepool.Failure{}}}))
		sub := s.propose(0)
		require.ErrorIs(t, other.seq.Verify(bg, sub), slots.ErrRefund)

		sub = s.propose(0)
		for i := range sub.Steps {
			require.Zero(t, sub.Steps[i].Rebate())
		}
		s.agree(sub)
		s.same()
		require.Contains(t, leader.status(unpaid).Failure.Reason, "did not agree on the last ones")
		leader.run(11 * time.Second)
		_, err := leader.seq.slots.Refunds.Rebate(&sequence.Terms{Rebate: 1})
		require.NoError(t, err)
	})
}

// A draft that was never proposed says nothing about what the other operators think of refunds.
func TestRefundsInDraft(t *testing.T) {
	inSet(t, 2, 4, func(t *testing.T, s *set) {
		w := s.ops[1]
		w.seq.next.Load().Refunds = refund.Backrun{}
		sub := s.propose(0)
		hash, _ := w.rebateBundle()
		w.seq.Lead(nil)
		w.run(time.Until(w.seq.Due(nil)))
		draft, err := w.seq.step((*turn.Turn).Ask).AwaitDraft(bg)
		require.NoError(t, err)
		require.Equal(t, hash, draft.Subblock.Steps[0].Bundle)
		require.NoError(t, w.seq.Verify(bg, sub))
		_, err = w.seq.slots.Refunds.Rebate(&sequence.Terms{Rebate: 1})
		require.NoError(t, err)
	})
}
