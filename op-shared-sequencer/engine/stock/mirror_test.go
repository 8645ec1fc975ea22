package stock

import (
	"maps"
	"math/big"
	"testing"
	"time"

	"github.com/holiman/uint256"
	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

type fixedNonces map[common.Address]uint64

func (f fixedNonces) knownNonce(_ *types.Header, account common.Address) (uint64, bool) {
	nonce, ok := f[account]
	return nonce, ok
}

func (fixedNonces) learnNonces([]*types.Transaction) {}

type mirrorTest struct {
	*mirror
	chain *enginetest.Chain
	known fixedNonces
}

func newMirrorTest() *mirrorTest {
	m := &mirrorTest{chain: enginetest.NewChain(901, 1), known: fixedNonces{}}
	m.mirror = newMirror(types.LatestSigner(m.chain.Genesis.Config), m.known)
	return m
}

func (m *mirrorTest) tx(nonce uint64, tip int64) types.Transactions {
	return types.Transactions{m.chain.Tx(0, &types.DynamicFeeTx{Nonce: nonce, Gas: 21000, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(100)})}
}

// offered returns the nonces that a fill gets.
func (m *mirrorTest) offered(filter txpool.PendingFilter) (nonces []uint64) {
	pending, _ := m.Pending(filter)
	for _, tx := range pending[m.chain.Accounts[0].Addr] {
		nonces = append(nonces, tx.Tx.Nonce())
	}
	return nonces
}

// The pool's content can arrive after news that are newer.
func TestMirrorSlowAnswer(t *testing.T) {
	m := newMirrorTest()
	old, replacement, added, evicted := m.tx(0, 1), m.tx(0, 2), m.tx(1, 1), m.tx(2, 1)
	m.put(evicted, m.mark())
	asked := m.mark()
	m.put(append(replacement, added...), m.mark())
	m.keepOnly(map[common.Hash]bool{old[0].Hash(): true}, asked)
	m.put(old, asked)
	pending, _ := m.ContentFrom(m.chain.Accounts[0].Addr)
	require.Equal(t, []*types.Transaction{replacement[0], added[0]}, pending)
	require.False(t, m.Has(old[0].Hash()))
}

func TestMirrorOffers(t *testing.T) {
	m := newMirrorTest()
	for nonce, tip := range map[uint64]int64{3: 9, 4: 5, 5: 9, 7: 9} {
		m.put(m.tx(nonce, tip), m.mark())
	}
	for name, tt := range map[string]struct {
		filter txpool.PendingFilter
		want   []uint64
	}{
		"up to the gap":      {want: []uint64{3, 4, 5}},
		"least tip":          {txpool.PendingFilter{MinTip: uint256.NewInt(6)}, []uint64{3}},
		"no room for a tip":  {txpool.PendingFilter{MinTip: uint256.NewInt(1), BaseFee: uint256.NewInt(100)}, nil},
		"just the base fee":  {txpool.PendingFilter{MinTip: uint256.NewInt(0), BaseFee: uint256.NewInt(100)}, []uint64{3, 4, 5}},
		"below the base fee": {txpool.PendingFilter{BaseFee: uint256.NewInt(101)}, nil},
		"gas":                {txpool.PendingFilter{GasLimitCap: 20999}, nil},
		"data":               {txpool.PendingFilter{MaxDATxSize: big.NewInt(99)}, nil},
	} {
		require.Equal(t, tt.want, m.offered(tt.filter), name)
	}
	for next, want := range map[uint64][]uint64{2: nil, 5: {5}, 7: {7}} {
		m.known[m.chain.Accounts[0].Addr] = next
		require.Equal(t, want, m.offered(txpool.PendingFilter{}), "next nonce %d", next)
	}
}

// floodedNonces are those of a client that answers only when it is told to.
type floodedNonces struct {
	fixedNonces
	answers chan fixedNonces
}

func (f floodedNonces) learnNonces([]*types.Transaction) { maps.Copy(f.fixedNonces, <-f.answers) }

func TestFillsDoNotWaitForAFloodedClientsNonces(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMirrorTest()
		client := floodedNonces{m.known, make(chan fixedNonces)}
		m.nonces = client
		m.put(append(m.tx(0, 1), m.tx(1, 1)...), m.mark())
		head, began := &types.Header{Number: common.Big1}, time.Now()
		m.Reset(nil, head)
		require.Equal(t, newsWait, time.Since(began))
		require.Equal(t, head.Hash(), m.Head())
		require.Equal(t, []uint64{0, 1}, m.offered(txpool.PendingFilter{}))

		client.answers <- fixedNonces{m.chain.Accounts[0].Addr: 1}
		time.Sleep(time.Millisecond)
		pending, _ := m.Stats()
		require.Equal(t, 1, pending, "the late answer removes what is used")
	})
}

func TestMirrorRetriesRejected(t *testing.T) {
	m := newMirrorTest()
	txs := m.tx(0, 1)
	m.put(txs, m.mark())
	txs[0].SetTime(time.Now().Add(time.Hour))
	txs[0].SetRejected()
	require.False(t, m.wants(txs[0].Hash()))
	txs[0].SetTime(time.Now().Add(-2 * retryRejected))
	require.True(t, m.wants(txs[0].Hash()))
	m.put(m.tx(0, 1), m.mark())
	require.Equal(t, []uint64{0}, m.offered(txpool.PendingFilter{}))
}

func TestMirrorOffersNoMarkedTransaction(t *testing.T) {
	m := newMirrorTest()
	marked := m.chain.Tx(0, &types.DynamicFeeTx{Nonce: 1, Gas: 30_000, AccessList: types.AccessList{{Address: mark.Address}}})
	m.put(types.Transactions{m.tx(0, 1)[0], marked, m.tx(2, 1)[0]}, m.mark())
	require.Equal(t, []uint64{0}, m.offered(txpool.PendingFilter{}))
	require.False(t, m.wants(marked.Hash()), "it is not fetched again")
	m.put(m.tx(1, 2), m.mark())
	require.Equal(t, []uint64{0, 1, 2}, m.offered(txpool.PendingFilter{}), "its sender has replaced it")
}
