package rpc

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestSimulationsNeedAllowanceOrCredit(t *testing.T) {
	still := func() time.Time { return time.Unix(1, 0) }
	book := credit.NewBook(still)
	pool := bundlepool.New(bundlepool.DefaultConfig(chainA), log.NewLogger(log.DiscardHandler()))
	cfg := Config{SlotSeconds: 1, Credit: book, Now: still, SimulationTime: pace.Of(time.Second)}
	api, err := NewAPI(cfg, pool, &fakeSimulator{result: new(bundlepool.BundleResult)}, nil, nil, nil)
	require.NoError(t, err)
	b := &sequence.Bundle{Items: []sequence.BundleItem{{Chain: chainA, Transaction: signed(t, chainA, 0)}}}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	for i := 0; err == nil; i++ { // the simulations of many strangers, which have all of the allowance
		_, err = api.unpaid.Reserve(impatient, fmt.Sprint(i), 10_000)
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
