package intake

import (
	"crypto/ecdsa"
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const chain = 901

var (
	payer    = crypto.ToECDSAUnsafe(crypto.Keccak256([]byte("payer")))
	stranger = crypto.ToECDSAUnsafe(crypto.Keccak256([]byte("stranger")))
)

func still() time.Time { return time.Unix(1, 0) }

// paid makes a book in which the payer has paid for some gas.
func paid(gas uint64) *credit.Book {
	book := credit.NewBook(still)
	book.Earn(credit.Work{crypto.PubkeyToAddress(payer.PublicKey): gas})
	return book
}

// bundle has a transaction with so much data for each key.
func bundle(t testing.TB, size int, keys ...*ecdsa.PrivateKey) *sequence.Bundle {
	b := new(sequence.Bundle)
	for i, key := range keys {
		raw, err := types.MustSignNewTx(key, types.LatestSignerForChainID(big.NewInt(chain)), &types.DynamicFeeTx{
			Nonce: uint64(i), Gas: 2_000_000, To: &common.Address{1}, GasFeeCap: big.NewInt(1e9), Data: make([]byte, size),
		}).MarshalBinary()
		require.NoError(t, err)
		b.Items = append(b.Items, sequence.BundleItem{Chain: chain, Transaction: raw})
	}
	return b
}

func TestBundlesBeyondTheAllowance(t *testing.T) {
	const size = 100 << 10
	in := NewBundles(paid(size*7/2), still)
	checks := 0
	admit := func(b *sequence.Bundle) error {
		return in.Admit(b, func(b *sequence.Bundle) (*bundlepool.Entry, error) {
			checks++
			return bundlepool.Valid(b)
		})
	}
	require.NoError(t, admit(bundle(t, size, stranger, stranger, stranger, stranger, stranger)))
	require.ErrorIs(t, admit(bundle(t, size, stranger, stranger)), bundlepool.ErrPoolFull)
	require.NoError(t, admit(bundle(t, 0, stranger)))
	require.Zero(t, checks, "a stranger's bundle is refused unchecked")

	require.ErrorIs(t, admit(bundle(t, size, payer, stranger)), bundlepool.ErrPoolFull, "the payer answers only for its own")
	padded := bundle(t, 0, payer)
	padded.Terms = &sequence.Terms{Logs: []sequence.RequiredLog{{Data: make([]byte, size)}}}
	require.ErrorIs(t, admit(padded), bundlepool.ErrPoolFull, "anybody may have added the terms")

	require.NoError(t, admit(bundle(t, size, payer, payer, payer)), "refusals have cost it nothing")
	require.ErrorIs(t, admit(bundle(t, size, payer)), bundlepool.ErrPoolFull)
}

// A flood at every operator of a set gets no more in than one at a single operator.
func TestTheSetHasOneAllowance(t *testing.T) {
	const seconds = 64
	b := bundle(t, 120<<10, stranger)
	now := still()
	set := make([]*Bundles, 4)
	for i := range set {
		set[i] = NewBundles(paid(0), func() time.Time { return now })
	}
	taken := 0
	for range seconds {
		now = now.Add(time.Second)
		var origins []*Bundles
		for _, operator := range set { // all at once, before they hear from each other
			if operator.Admit(b, bundlepool.Valid) == nil {
				origins = append(origins, operator)
			}
		}
		for _, origin := range origins {
			taken += sizeOf(b)
			for _, operator := range set {
				if operator != origin {
					operator.Gossiped(b, bundlepool.Valid)
				}
			}
		}
	}
	require.InDelta(t, seconds*bundlesPerSecond, taken, bundlesAtOnce+maxOverdraft)
}

func TestGossipShutsNobodyOutForLong(t *testing.T) {
	now := still()
	in := NewBundles(paid(30_000_000), func() time.Time { return now })
	unpaid, paying := bundle(t, 120<<10, stranger), bundle(t, 120<<10, payer)
	for range 20 {
		in.Gossiped(paying, bundlepool.Valid)
	}
	now = now.Add(time.Second)
	require.NoError(t, in.Admit(unpaid, bundlepool.Valid), "what credit covers overdraws nothing")

	for range 40 {
		in.Gossiped(unpaid, bundlepool.Valid)
	}
	require.NoError(t, in.Admit(paying, bundlepool.Valid))
	now = now.Add(maxOverdraft / bundlesPerSecond * time.Second)
	require.ErrorIs(t, in.Admit(unpaid, bundlepool.Valid), bundlepool.ErrPoolFull)
	now = now.Add(time.Second)
	require.NoError(t, in.Admit(unpaid, bundlepool.Valid))
}

func FuzzSenderOf(f *testing.F) {
	f.Add(bundle(f, 0, payer).Items[0].Transaction)
	for _, inner := range []types.TxData{&types.LegacyTx{}, &types.LegacyTx{V: big.NewInt(35)}, &types.LegacyTx{V: big.NewInt(5)}, &types.DynamicFeeTx{}, &types.DepositTx{From: common.Address{1}}} {
		raw, err := types.NewTx(inner).MarshalBinary()
		require.NoError(f, err)
		_, ok := senderOf(raw)
		require.False(f, ok, "%T is not signed", inner)
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		sender, ok := senderOf(data)
		require.Equal(t, ok, sender != common.Address{})
	})
}
