package bundlepool

import (
	"fmt"
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func walletTxBy(name string, tip, feeCap int64, expiry sequence.Slot) *sequence.Bundle {
	return WalletTxBundle(chainA, sign(name, chainA, &types.DynamicFeeTx{To: &common.Address{1}, Gas: 21000, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(feeCap)}), expiry)
}

func walletTxPool(cfg Config) *Pool {
	p := newPool(cfg)
	p.SetProtocol(protocol.V3)
	return p
}

func TestWalletTxReplacementInAnyOrder(t *testing.T) {
	fees := []int64{100, 110, 121}
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		p := walletTxPool(Config{MaxPerSender: 1})
		for _, i := range order {
			if _, err := p.Add(walletTxBy("alice", fees[i], fees[i], now)); err != nil {
				require.ErrorIs(t, err, ErrUnderpriced)
			}
		}
		require.Len(t, p.Pending(now), 1)
		require.EqualValues(t, 121, p.WalletTxByNonce(chainA, alice, 0).Tx.GasTipCap().Int64())
	}
}

func TestWalletTxStaysIfItsReplacementHasNoRoom(t *testing.T) {
	p := walletTxPool(Config{MaxBytes: 500})
	old := add(t, p, walletTxBy("alice", 100, 100, now))
	large := sign("alice", chainA, &types.LegacyTx{To: &alice, Gas: 100_000, GasPrice: big.NewInt(200), Data: make([]byte, 500)})
	_, err := p.Add(WalletTxBundle(chainA, large, now))
	require.ErrorIs(t, err, ErrPoolFull)
	require.Equal(t, []*Entry{old}, p.Pending(now))
}

func TestNoStrangerDisplacesAWalletTransaction(t *testing.T) {
	p := walletTxPool(Config{})
	abandoned := add(t, p, walletTxBy("alice", 500, 5000, now))
	require.NoError(t, p.Done(abandoned.Hash, failed(Fail, "no plan")))
	add(t, p, walletTxBy("alice", 500, 5000, now+1))
	own := add(t, p, walletTxBy("alice", 100, 1000, now+10))
	postponed := walletTxBy("alice", 600, 6000, now+2)
	postponed.Terms = &sequence.Terms{First: now + 2}
	for _, b := range []*sequence.Bundle{
		walletTxBy("alice", 500, 5000, now+2), walletTxBy("alice", 100, 1000, now), walletTxBy("bob", 900, 9000, now), postponed,
		walletTxBy("alice", 109, 1100, now), walletTxBy("alice", 110, 1099, now),
	} {
		add(t, p, b)
		require.Equal(t, Pending, state(t, p, own.Hash))
	}
	p.Advance(now + 3)
	require.True(t, p.WalletTxByHash(chainA, own.Transactions[0].Hash()).Live(), "though its copy has expired")
	require.Nil(t, p.WalletTxByHash(chainB, own.Transactions[0].Hash()))

	p.Advance(now + 11)
	p.Advance(now + 12 + p.cfg.Retention)
	require.Empty(t, p.walletTxByHash)
	require.Empty(t, p.walletTxByNonce)
}

func TestWalletTxKeepsWhatItOutbidsOutOfFills(t *testing.T) {
	plain := types.NewTx(&types.LegacyTx{GasPrice: big.NewInt(100)})
	cfg := Config{Pooled: func(sequence.ChainID, common.Address, uint64) *types.Transaction { return plain }}
	p := walletTxPool(cfg)
	add(t, p, walletTxBy("alice", 109, 109, now))
	require.Empty(t, p.Reserved(chainA, now))
	add(t, p, walletTxBy("alice", 110, 110, now))
	restarted := walletTxPool(cfg)
	require.NoError(t, restarted.Restore(p.Snapshot()))
	restarted.Weed(now)
	for _, p := range []*Pool{p, restarted} {
		require.Equal(t, []common.Hash{plain.Hash()}, p.Reserved(chainA, now))
		require.Empty(t, p.Reserved(chainB, now))
		p.Advance(now + 1)
		require.Empty(t, p.Reserved(chainA, now+1))
	}
}

func TestWhatFillsAGapHasAPlace(t *testing.T) {
	p := walletTxPool(Config{MaxPerSender: 2, Known: func([]Sent) []Known { return []Known{{Balance: big.NewInt(1e18)}} }})
	for _, c := range []struct {
		nonce uint64
		want  error
	}{{5, nil}, {4, nil}, {6, ErrSenderLimit}, {3, nil}, {2, nil}, {1, ErrSenderLimit}, {0, nil}} {
		_, err := p.Add(WalletTxBundle(chainA, transfer("alice", chainA, c.nonce).Transaction, now))
		require.ErrorIs(t, err, c.want, "nonce %d", c.nonce)
	}
	_, err := p.Add(walletTxBy("alice", 1, 1e9+1, now))
	require.ErrorIs(t, err, ErrSenderLimit, "the next nonce has only one")
	var offered []uint64
	for _, e := range p.Pending(now) {
		offered = append(offered, e.Transactions[0].Nonce())
	}
	require.Equal(t, []uint64{2, 3, 4, 5, 0}, offered)
	p.Advance(now + 1)
	require.False(t, p.WalletTxWaits(chainA, alice))
}

func TestMeasuredTransactionsHaveAQuarterOfThePool(t *testing.T) {
	p := walletTxPool(Config{MaxBundles: 8})
	addMeasured := func(name string, tip int64) (common.Hash, error) {
		return p.AddMeasured(walletTxBy(name, tip, tip, now+100), fees.Alone(fees.Measured{}))
	}
	flood := func(tip int64) {
		for i := range 8 {
			_, _ = p.Add(walletTxBy(fmt.Sprint(tip, i), tip, tip, now+100))
		}
	}
	flood(1e6)
	high, low := must(addMeasured("a", 1000)), must(addMeasured("b", 100))
	flood(1e9)
	_, err := addMeasured("c", 109)
	require.ErrorContains(t, err, "tip 110 wei per gas or more")
	p.Advance(now + staleAfter)
	must(addMeasured("c", 110))
	require.Equal(t, []State{Pending, Failed}, []State{state(t, p, high), state(t, p, low)})
	p.Advance(now + staleAfter + 1)
	must(addMeasured("d", 1))
	require.Equal(t, Failed, state(t, p, high), "a tip that is never paid holds no place")
}

func TestAnUnmeasuredTransactionRanksWithItsPredecessor(t *testing.T) {
	p := walletTxPool(Config{MaxBundles: 8})
	flood := func(tip int64) {
		for i := range 8 {
			_, _ = p.Add(walletTxBy(fmt.Sprint(tip, i), tip, tip, now+100))
		}
	}
	withNonce := func(nonce uint64) *sequence.Bundle {
		return WalletTxBundle(chainA, sign("alice", chainA, &types.DynamicFeeTx{Nonce: nonce, To: &common.Address{1}, Gas: 21000, GasTipCap: common.Big1, GasFeeCap: common.Big1}), now+100)
	}
	flood(1e6)
	must(p.AddMeasured(withNonce(0), fees.Alone(fees.Measured{})))
	_, err := p.Add(withNonce(2))
	require.ErrorIs(t, err, ErrPoolFull, "behind a gap")
	second := add(t, p, withNonce(1))
	flood(1e9)
	require.Equal(t, Pending, state(t, p, second.Hash))
}
