package bundlepool

import (
	"math/big"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// countRecoveries counts the senders that the pool asks for. After a restart none is remembered, so each costs a recovery.
func countRecoveries(p *Pool) func() int64 {
	count := new(atomic.Int64)
	for _, chain := range p.admission.chains {
		sender := chain.sender
		chain.sender = func(id *big.Int, tx *types.Transaction) (common.Address, error) {
			count.Add(1)
			return sender(id, tx)
		}
	}
	return count.Load
}

func TestLoadRecoversSendersOfPendingBundlesOnly(t *testing.T) {
	t.Parallel()
	p, q := newFilledPool(t), newPool(Config{})
	count := countRecoveries(q)
	require.NoError(t, q.Restore(p.Snapshot()))
	require.EqualValues(t, 3, count())

	undone, _ := q.Get(p.undone.Hash)
	require.Equal(t, p.undone.Senders, undone.Senders)
	cancel := accounts.TextHash([]byte(CancelText(p.executed.Hash)))
	require.ErrorIs(t, q.Cancel(p.executed.Hash, must(crypto.Sign(cancel, key("carol")))), ErrNotPending)
	require.ErrorIs(t, q.Cancel(p.executed.Hash, must(crypto.Sign(cancel, key("dave")))), ErrNotSender)

	add(t, q, p.failed.Bundle)
	q.Replaced(chainA, 10)
	require.Len(t, q.Pending(now+5), 5)
	for _, e := range q.Pending(now + 5) {
		sent, _ := p.Get(e.Hash)
		require.Equal(t, sent.Senders, e.Senders)
	}
}

func TestEndedBundleWithNewReplacementIDStaysNoRepeat(t *testing.T) {
	t.Parallel()
	p := newPool(Config{})
	for id := range byte(2) {
		e := add(t, p, paying("bob", 0, 100, &sequence.Terms{ReplacementID: common.Hash{1, id}}))
		require.NoError(t, p.Done(e.Hash, failed(Fail, "no")))
	}
	require.NoError(t, p.Restore(p.Snapshot()))
	require.Len(t, p.finished.byHash, 2)
}

// slotWith executes a bundle of transactions in the blocks of a number, which are those of slot now+number.
func slotWith(b *sequence.Bundle, number uint64) []*sequence.Subblock {
	sub := &sequence.Subblock{Slot: now + sequence.Slot(number)}
	for _, it := range b.Items {
		sub.Openings = append(sub.Openings, sequence.Opening{Chain: it.Chain, ParentNumber: number - 1})
		step := sequence.Step{Chain: it.Chain, Bundle: b.Hash(), Expiry: b.Expiry, MayRevert: it.MayRevert, Sync: it.Sync}
		step.Transactions = append(step.Transactions, it.Transaction)
		sub.Steps = append(sub.Steps, step)
	}
	return []*sequence.Subblock{sub}
}

func TestBundlesFromTheLedgerGetSendersInAReorg(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{MaxRecent: 4})
	count := countRecoveries(p.Pool)
	for nonce := range uint64(20) {
		b := bundle(now+500, transfer("alice", chainA, nonce), transfer("alice", chainB, nonce))
		require.Len(t, p.Agreed(slotWith(b, nonce+1), nil), 1)
	}
	p.save()
	p.save()
	require.Zero(t, count())

	p.start(p.cfg)
	require.NotEmpty(t, p.archive.pages)
	p.Replaced(chainA, 1)
	require.Len(t, p.Pending(now+21), 20)
	for _, e := range p.Pending(now + 21) {
		require.Equal(t, []common.Address{alice, alice}, e.Senders)
	}

	p.Agreed(slotWith(WalletTxBundle(chainA, transfer("alice", chainA, 20).Transaction, now+500), 21), nil)
	require.NotNil(t, p.WalletTxByNonce(chainA, alice, 20), "a wallet transaction is found by its sender")
}
