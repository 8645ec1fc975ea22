package statuspage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

type fakeFinder struct{ *fakeSource }

func (fakeFinder) Transaction(_ context.Context, hash common.Hash) (*Place, error) {
	switch hash[0] {
	case 5:
		return &Place{Chain: chainB, Block: 8, Slot: 101}, nil
	case 6:
		return nil, errors.New("dial engine.internal")
	}
	return nil, nil
}

func TestFind(t *testing.T) {
	items := []bundlepool.ItemResult{{Chain: chainA, TxHash: common.Hash{9}, BlockNumber: 7}}
	p := New(Config{}, fakeFinder{&fakeSource{bundles: map[common.Hash]bundlepool.Status{
		{1}: {State: bundlepool.Safe, Slot: 100, Items: items},
		{2}: {State: bundlepool.Pending},
		{3}: {State: bundlepool.Failed},
	}}})
	find := func(hash any, code int) string {
		w := httptest.NewRecorder()
		p.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprint("/api/find?hash=", hash), nil))
		require.Equal(t, code, w.Code, hash)
		return w.Body.String()
	}
	require.JSONEq(t, fmt.Sprintf(`{"fate":"safe","slot":100,"transactions":[{"hash":"%s","chain":"901","block":7,"reverted":true}]}`, common.Hash{9}), find(common.Hash{1}, http.StatusOK))
	require.JSONEq(t, fmt.Sprintf(`{"slot":101,"transactions":[{"hash":"%s","chain":"902","block":8}]}`, common.Hash{5}), find(common.Hash{5}, http.StatusOK))
	for _, secret := range []common.Hash{{2}, {3}, {4}} {
		require.JSONEq(t, `{"transactions":[]}`, find(secret, http.StatusOK), "as one that is not known")
	}
	require.NotContains(t, find(common.Hash{6}, http.StatusServiceUnavailable), "internal")
	find("0x12", http.StatusBadRequest)
	p.searches.Add(maxSearches)
	find(common.Hash{1}, http.StatusTooManyRequests)
}

type fakeTracer struct {
	*fakeSource
	execution *client.Execution
}

func (f fakeTracer) Execution(_ context.Context, hash common.Hash) (*client.Execution, error) {
	switch hash[0] {
	case 9:
		return f.execution, nil
	case 6:
		return nil, calltree.ErrBusy
	}
	return nil, calltree.ErrUnknown
}

func TestFindExecution(t *testing.T) {
	item := bundlepool.ItemResult{Chain: chainA, TxHash: common.Hash{9}, BlockNumber: 7}
	e := &client.Execution{Slot: 100, Transactions: []client.ExecutionTx{{ChainID: 901, Hash: item.TxHash, BlockNumber: 7}}}
	p := New(Config{}, fakeTracer{&fakeSource{bundles: map[common.Hash]bundlepool.Status{
		{1}: {State: bundlepool.Safe, Slot: 100, Items: []bundlepool.ItemResult{item}},
		{2}: {State: bundlepool.Safe, Slot: 100, Items: []bundlepool.ItemResult{item, item}},
		{3}: {State: bundlepool.Pending, Items: []bundlepool.ItemResult{item}},
	}}, e})
	row := foundTx{item.TxHash, "901", 7, true}
	for hash, want := range map[common.Hash]found{
		{9}: {Slot: 100, Transactions: []foundTx{row}, Execution: e},
		{1}: {Fate: "safe", Slot: 100, Transactions: []foundTx{row}, Execution: e},
		{2}: {Fate: "safe", Slot: 100, Transactions: []foundTx{row, row}},
		{3}: {Transactions: []foundTx{}},
		{6}: {Transactions: []foundTx{}, Trouble: calltree.ErrBusy.Error()},
	} {
		got, err := p.search(t.Context(), hash)
		require.NoError(t, err)
		require.Equal(t, want, got, hash)
	}
}
