package stock

import (
	"math/big"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// requests counts those that are sent.
type requests struct{ atomic.Int32 }

func (r *requests) RoundTrip(q *http.Request) (*http.Response, error) {
	r.Add(1)
	return http.DefaultTransport.RoundTrip(q)
}

// Accounts that are read ahead are as those that are read one by one.
func TestSurvey(t *testing.T) {
	chain := enginetest.NewChain(901, 3)
	code := []byte{0x60, 0x01, 0x60, 0x02, 0x01}
	others := types.GenesisAlloc{
		{1, 1}:   {Balance: big.NewInt(5)},
		{1, 2}:   {Balance: new(big.Int), Nonce: 7},
		{1, 3}:   {Balance: new(big.Int), Code: code},
		{1, 4}:   {Balance: big.NewInt(1), Nonce: 3, Code: code}, // the code is known by now
		{1, 5}:   {Balance: new(big.Int).Lsh(big.NewInt(1), 255), Storage: map[common.Hash]common.Hash{{1}: {2}}},
		surveyor: {Balance: big.NewInt(9), Nonce: 2},
	}
	for addr, a := range others {
		chain.Genesis.Alloc[addr] = a
	}
	n, err := embedded.Start(embedded.Config{Chain: chain.ID, Genesis: chain.Genesis, HTTP: &embedded.Listen{}})
	require.NoError(t, err)
	t.Cleanup(func() { n.Close() })
	head, err := n.Engine().Head(t.Context())
	require.NoError(t, err)
	requests := new(requests)
	client, err := rpc.DialOptions(t.Context(), n.HTTPEndpoint(), rpc.WithHTTPClient(&http.Client{Transport: requests}))
	require.NoError(t, err)
	t.Cleanup(client.Close)

	ahead, single := newStates(), newStates()
	for _, s := range []*states{ahead, single} {
		s.canonical(head.Hash, head.Hash)
	}
	s := newScout(ahead, client, ahead.layer(head.Hash))
	all := []common.Address{{}, {19: 1}}
	for i := range maxSurveyed { // more than a call asks for
		all = append(all, common.Address{2, byte(i >> 8), byte(i)})
	}
	for addr := range chain.Genesis.Alloc {
		all = append(all, addr)
	}
	for _, addr := range all {
		s.noteAccount(addr)
	}
	require.NoError(t, s.fetch(t.Context()))
	require.EqualValues(t, 2, requests.Load(), "one batch for both surveys, and one for the accounts that there are")
	one := &reader{states: single, rpc: client, layer: single.layer(head.Hash), ctx: t.Context()}
	for _, addr := range all {
		want, err := one.Account(addr)
		require.NoError(t, err)
		got, known, _, err := find(s.layer, addr, accountsOf)
		require.NoError(t, err)
		require.True(t, known)
		require.Equal(t, want, got, addr)
	}
	kept, _ := ahead.codes.Get(crypto.Keccak256Hash(code))
	require.Equal(t, code, kept)
}
