package bundlepool

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func TestDroppedIsKeptWhileItsNonceIsFree(t *testing.T) {
	t.Parallel()
	chain := map[common.Address]Known{}
	var p *Pool
	p = walletTxPool(Config{MaxFinished: 2, Known: func(txs []Sent) (out []Known) {
		for _, tx := range txs {
			k := chain[tx.Sender]
			k.At = p.Slot()
			out = append(out, k)
		}
		return out
	}})
	entries := map[string]*Entry{}
	for _, name := range []string{"used", "unanswered", "pooled", "absent"} {
		entries[name] = add(t, p, walletTxBy(name, 1, 1, now))
		require.NoError(t, p.Done(entries[name].Hash, executed(entries[name], now, 1, "")))
	}
	p.Advance(now + 1)
	p.Replaced(chainA, 1)
	afterADay := func(kept ...string) {
		t.Helper()
		p.Advance(p.Slot() + p.cfg.UndoneRetention + 1)
		p.Weed(p.Slot())
		var want []common.Hash
		for _, name := range kept {
			want = append(want, entries[name].Transactions[0].Hash())
		}
		require.ElementsMatch(t, want, p.Reserved(chainA, p.Slot()))
		require.ElementsMatch(t, want, p.Dropped(chainA))
		require.Empty(t, p.Dropped(chainB))
	}
	tell := func(name string, k Known) {
		k.Balance = big.NewInt(1)
		chain[entries[name].Senders[0]] = k
	}
	tell("pooled", Known{Public: true})
	afterADay("used", "unanswered", "pooled", "absent")
	tell("used", Known{Nonce: 1})
	afterADay("unanswered", "pooled", "absent")
	tell("absent", Known{})
	afterADay("unanswered", "pooled") // there were too many
	tell("pooled", Known{})
	afterADay("unanswered", "pooled")
	p.cfg.MaxFinishedSize = entries["pooled"].Size
	afterADay("unanswered") // they were too large
}

// After a reorg an engine keeps its old head until it gets another block. There the transaction itself has used the nonce.
func TestDroppedOutlastsAnEngineOnTheOldBranch(t *testing.T) {
	t.Parallel()
	var head Known
	p := walletTxPool(Config{Known: func([]Sent) []Known { return []Known{head} }})
	e := add(t, p, walletTxBy("alice", 1, 1, now))
	require.NoError(t, p.Done(e.Hash, executed(e, now, 1, "")))
	head = Known{Nonce: 1, At: now + 2, Balance: big.NewInt(1)}
	p.Advance(now + 1)
	p.Replaced(chainA, 1)
	p.Advance(p.Slot() + p.cfg.UndoneRetention + 1)
	p.Weed(p.Slot())
	require.Equal(t, []common.Hash{e.Transactions[0].Hash()}, p.Dropped(chainA))

	head.At = p.Slot() // another transaction has used it
	p.Weed(p.Slot())
	require.Empty(t, p.Dropped(chainA))
}

// Operators notice a reorg at different moments, and only one of them may find that a transaction fails now.
func TestDroppedOnlyWhenNoLeaderRunsIt(t *testing.T) {
	t.Parallel()
	s := newSet(t, Config{})
	const expiry = now + 5
	var e *Entry
	for _, p := range s.pools {
		p.SetProtocol(protocol.V3)
		e = add(t, p, walletTxBy("alice", 1, 1, expiry))
		require.NoError(t, p.Done(e.Hash, executed(e, now, 1, "")))
	}
	tx := e.Transactions[0].Hash()
	s.slot = expiry
	s.lead(0)
	s.pools[0].Advance(expiry + 1) // as the leader of a slot that is never agreed on
	for _, p := range s.pools[:3] {
		p.Replaced(chainA, 1)
	}
	require.NoError(t, s.pools[1].Done(e.Hash, failed(Fail, "aborted")))
	require.Len(t, s.pools[2].Pending(now), 1)
	for i, p := range s.pools {
		require.True(t, p.WalletTxByHash(chainA, tx).Live(), "operator %d", i)
		require.Empty(t, p.UndoneWalletTxs(chainA, alice), "operator %d", i)
	}

	s.slot = expiry + 1
	s.lead(0)
	s.pools[3].Replaced(chainA, 1)
	for i, p := range s.pools {
		require.Equal(t, Undone, p.WalletTxByHash(chainA, tx).State, "operator %d", i)
		require.Empty(t, p.Pending(now), "operator %d, when the slots have gone back", i)
	}
}
