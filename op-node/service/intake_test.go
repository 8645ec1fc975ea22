package service

import (
	"io"
	"math/big"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/intake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/wallet"
)

func TestGossipUsesTheAllowanceOfBundles(t *testing.T) {
	still := func() time.Time { return time.Unix(1, 0) }
	g := gossiped{testPool(901), 1 << 20, refund.Off{}, intake.NewBundles(credit.NewBook(still), still)}
	large := func() *sequence.Bundle {
		key, err := crypto.GenerateKey()
		require.NoError(t, err)
		raw, err := types.MustSignNewTx(key, types.LatestSignerForChainID(big.NewInt(901)), &types.DynamicFeeTx{
			Gas: 2_000_000, To: &common.Address{1}, GasFeeCap: big.NewInt(1e9), Data: make([]byte, 120<<10),
		}).MarshalBinary()
		require.NoError(t, err)
		return &sequence.Bundle{Expiry: testSlot + 5, Items: []sequence.BundleItem{{Chain: 901, Transaction: raw}}}
	}
	for range 3 {
		data := large().Encode()
		require.NoError(t, g.take(data))
		require.ErrorIs(t, g.take(data), cometbft.ErrKnown)
	}
	require.NoError(t, g.intake.Admit(large(), g.pool.Check), "copies do not count")
	require.ErrorIs(t, g.intake.Admit(large(), g.pool.Check), bundlepool.ErrPoolFull)
	require.NoError(t, g.take(large().Encode()), "another operator has accepted it")
}

// Only package intake gives this answer, so it stands before each handler.
func TestRequestsPassTheIntake(t *testing.T) {
	cfg, engines := realConfig(t)
	s := running(t, cfg, Options{Engines: engines})
	defer func() { require.NoError(t, s.Stop(t.Context())) }()
	defer http.DefaultClient.CloseIdleConnections()
	for _, path := range []string{"/", wallet.Path + "x"} {
		chunked := io.MultiReader(strings.NewReader(strings.Repeat(" ", 5<<20+1)))
		res, err := http.Post(s.SharedSequencerURL()+path, "application/json", chunked)
		require.NoError(t, err)
		answer, err := io.ReadAll(res.Body)
		require.NoError(t, err)
		require.NoError(t, res.Body.Close())
		require.Contains(t, string(answer), "the request is too large", path)
	}
}
