package bundlepool

import (
	"fmt"
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Large bundles offer fees that they will never pay.
func TestUncoveredBundlesGiveWay(t *testing.T) {
	t.Parallel()
	const gas = 2_000_000
	large := func(name string, nonce uint64, tip int64) *sequence.Bundle {
		return bundle(now+9, sequence.BundleItem{Chain: chainA, Transaction: sign(name, chainA, &types.DynamicFeeTx{
			Nonce: nonce, Gas: gas, To: &alice, Data: make([]byte, 100_000), GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(tip),
		})})
	}
	book := credit.NewBook(time.Now)
	book.Earn(credit.Work{alice: gas / 2})
	p := newPool(Config{MaxBundles: 3, Credit: book})
	for i := range 3 {
		add(t, p, large(fmt.Sprint("stranger ", i), 0, 1e12))
	}
	paying := add(t, p, large("alice", 0, 1))
	_, err := p.Add(large("alice", 1, 1))
	require.ErrorContains(t, err, "of priority fees or more", "her credit covers one")
	small := add(t, p, bundle(now+9, tipped("bob", 0, 1)))
	other := add(t, p, bundle(now+9, tipped("carol", 0, 1)))

	_, err = p.Add(large("stranger 3", 0, 1e15))
	require.ErrorIs(t, err, ErrPoolFull)
	require.ErrorContains(t, err, "lower its gas limits")
	require.Equal(t, []*Entry{paying, small, other}, p.Pending(now))
}
