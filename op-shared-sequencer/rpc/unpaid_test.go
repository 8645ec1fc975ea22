package rpc

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestSimulationsNeedAllowanceOrCredit(t *testing.T) {
	still := func() time.Time { return time.Unix(1, 0) }
	book := credit.NewBook(still)
	pool := bundlepool.New(bundlepool.DefaultConfig(chainA), log.NewLogger(log.DiscardHandler()))
	cfg := Config{SlotSeconds: 1, Credit: book, Now: still, SimulationTime: time.Second}
	api, err := NewAPI(cfg, pool, &fakeSimulator{result: new(bundlepool.BundleResult)}, nil, nil, nil)
	require.NoError(t, err)
	b := &sequence.Bundle{Items: []sequence.BundleItem{{Chain: chainA, Transaction: signed(t, chainA, 0)}}}
	for range 2 { // strangers' simulations, which have all of the allowance
		_, err := api.unpaid.Reserve(t.Context(), 30_000_000)
		require.NoError(t, err)
	}
	_, err = api.simulate(t.Context(), b)
	require.Equal(t, CodeBusy, ErrorCode(err))
	require.ErrorContains(t, err, "allowance")

	e, err := pool.Check(b)
	require.NoError(t, err)
	book.Earn(e.Declared())
	_, err = api.simulate(t.Context(), b)
	require.NoError(t, err)
}
