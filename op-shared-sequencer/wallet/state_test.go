package wallet

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// simulates has a chain answer eth_simulateV1: all calls succeed, and the last has the given result. The SDK's tests ask a real chain.
func (w *world) simulates(chain sequence.ChainID, last func(block) any) {
	w.chains[chain].answers["eth_simulateV1"] = func(params []any) any {
		var out []any
		blocks := params[0].(map[string]any)["blockStateCalls"].([]block)
		for i, b := range blocks {
			calls := make([]any, len(b.Calls))
			if i == len(blocks)-1 {
				calls[len(calls)-1] = last(b)
			}
			out = append(out, map[string]any{"calls": calls})
		}
		return out
	}
}

// withBundle is a world whose session has a transaction on chain A.
func withBundle(t *testing.T) *world {
	w := newWorld(t)
	w.ask(chainA, "session_open")
	require.NoError(t, w.send(chainA, w.sign(chainA, 7, 10)))
	return w
}

func TestNeverTheStateBeforeTheBundle(t *testing.T) {
	w := withBundle(t)
	w.chains[chainA].answers["eth_simulateV1"] = errors.New("timeout")
	none := map[string]any{}
	for _, number := range []any{nil, "latest", "pending", map[string]any{"blockNumber": "latest"}} {
		for _, request := range [][]any{
			{"eth_getBalance", w.user, number}, {"eth_getCode", w.user, number}, {"eth_getStorageAt", w.user, "0x1", number},
			{"eth_call", none, number}, {"eth_call", none, number, none}, {"eth_estimateGas", none, number, nil, none},
		} {
			method := request[0].(string)
			w.chains[chainA].answers[method] = "0x64"
			require.ErrorContains(t, w.call(chainA, nil, method, request[1:]...), "does not answer eth_simulateV1", "%v", request)
		}
	}
	require.ErrorContains(t, w.call(chainA, nil, "eth_getStorageAt", w.user, "one"), "expected at most 64 hex digits")
}

func TestParamsKeepTheirPlaces(t *testing.T) {
	w := newWorld(t)
	for method, params := range map[string][]any{
		"eth_call":        {map[string]any{}, "latest", nil, map[string]any{"time": "0x99"}},
		"eth_estimateGas": {map[string]any{}, nil, map[string]any{}},
		"eth_getLogs":     {map[string]any{"topics": []any{nil, secret}}},
	} {
		w.chains[chainA].answers[method] = "0x1"
		w.ask(chainA, method, params...)
		want, err := json.Marshal(params)
		require.NoError(t, err)
		passed, err := json.Marshal(w.chains[chainA].params[method])
		require.NoError(t, err)
		require.JSONEq(t, string(want), string(passed))
	}
}

func TestEstimateHasRun(t *testing.T) {
	w := withBundle(t)
	needs := func(least hexutil.Uint64) {
		w.simulates(chainA, func(b block) any {
			if gas, limited := b.Calls[1].(map[string]any)["gas"].(hexutil.Uint64); limited && gas < least {
				return result{Error: &ethrpc.CallError{Code: 3, Message: "AA95 out of gas", Data: "0x"}}
			}
			return result{GasUsed: 100_000}
		})
	}
	needs(500_000)
	require.Equal(t, hexutil.EncodeUint64(600_000), w.ask(chainA, "eth_estimateGas", map[string]any{}))
	needs(20_000_000)
	require.EqualError(t, w.call(chainA, nil, "eth_estimateGas", map[string]any{}), "AA95 out of gas")
}

func TestAuthorizationsUseNonces(t *testing.T) {
	w := withBundle(t)
	tx := &types.SetCodeTx{Nonce: 8, Gas: 200_000, GasFeeCap: uint256.NewInt(10), To: common.Address{1}}
	for _, a := range [][2]uint64{{901, 9}, {0, 10}, {902, 11}, {901, 12}} { // the last two are invalid
		signed, err := types.SignSetCode(w.key, types.SetCodeAuthorization{ChainID: *uint256.NewInt(a[0]), Nonce: a[1]})
		require.NoError(t, err)
		tx.AuthList = append(tx.AuthList, signed)
	}
	require.NoError(t, w.send(chainA, types.MustSignNewTx(w.key, signer(chainA), tx)))
	require.Equal(t, "0xb", w.ask(chainA, "eth_getTransactionCount", w.user, "pending"))
	require.NoError(t, w.send(chainA, w.sign(chainA, 11, 10)))
}

func TestTransactionOfAnotherChain(t *testing.T) {
	w := withBundle(t)
	require.Nil(t, w.ask(chainB, "eth_getTransactionByHash", w.sign(chainA, 7, 10).Hash()))
}

func TestLargeAnswer(t *testing.T) {
	public := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":1,"result":"%s"}`, strings.Repeat("a", ethrpc.MaxResponse))
	}))
	defer public.Close()
	c, err := Dial(public.URL)
	require.NoError(t, err)
	s := &server{Config: Config{Chains: map[sequence.ChainID]Chain{chainA: c}}}
	require.ErrorContains(t, s.chain(chainA).Ask(t.Context(), new(string), "eth_getLogs"), "ask for less")
}
