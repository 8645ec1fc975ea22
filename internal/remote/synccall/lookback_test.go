package synccall_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
	"reflect"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/eth/filters"
	"github.com/ethereum/go-ethereum/ethclient"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// answers returns those of the plain client and of the gateway to an eth_call.
func (n *node) answers(args ...any) (out [2]string) {
	for i, chain := range []uint64{single, chainA} {
		var result json.RawMessage
		err := n.rpcOf(chain).Client().Call(&result, "eth_call", args...)
		data, _ := ethclient.RevertErrorData(err)
		out[i] = fmt.Sprintf("%s %s %x", result, kind(err), data)
	}
	return out
}

type object = map[string]any

// At every block, also with overrides, a remote call gives what the local one gives.
func TestCallsAtNamedBlocks(t *testing.T) {
	n, rng := newNode(t, 0), rand.New(rand.NewSource(1))
	for i := range 8 {
		for _, from := range wallets[3*i : 3*i+rng.Intn(4)] {
			o := order{from: from, to: []common.Address{counts, counts, trades}[rng.Intn(3)], gas: 200_000, tip: common.Big1}
			require.NoError(t, errors.Join(n.send(o.signed(chainA)), n.send(o.signed(single))))
		}
		n.block()
	}
	from, word := wallets[0].Addr, common.Hash{7}
	blocks := []any{"latest"}
	for number := range n.rollups[chainA].head.Number {
		blocks = append(blocks, hexutil.Uint64(number+1))
	}
	for _, block := range blocks {
		for _, to := range []common.Address{counts, refuses, trades, refuels, strays} {
			overrides := []object{
				{from.Hex(): object{"nonce": "0x9"}},
				{from.Hex(): object{"balance": hexutil.EncodeBig(ethers(100))}},
				{trades.Hex(): object{"state": object{}}},
				{trades.Hex(): object{"stateDiff": object{common.Hash{}.Hex(): common.Hash{31: 1}}}},
			}[rng.Intn(4)]
			got := n.answers(object{"from": from, "to": to, "data": word}, block, overrides)
			require.Equal(t, got[0], got[1], "%s at %v with %v", to, block, overrides)
		}
	}

	first, call := must(n.rollups[chainA].Engine().Block(n.ctx, 1)), order{to: counts}.call()
	require.EqualValues(t, 1, must(n.gateway.CallContractAtHash(n.ctx, call, first.Hash))[31])
	var trace client.Frame
	require.NoError(t, n.gateway.Client().Call(&trace, "debug_traceCall", object{"to": counts}, "0x1", object{"tracer": "callTracer"}))
	require.Equal(t, counter, trace.Calls[0].To)
	require.EqualValues(t, 1, trace.Calls[0].Output[31])

	// A bundler's helper exists only in its overrides.
	helper := object{word.Hex()[:42]: object{"code": hexutil.Bytes(apps(chainA)[counts].Bytes())}}
	var gas hexutil.Uint64
	require.NoError(t, n.gateway.Client().Call(&gas, "eth_estimateGas", object{"to": word.Hex()[:42]}, "latest", helper))
	require.InEpsilon(t, must(n.gateway.EstimateGas(n.ctx, call)), uint64(gas), 0.1)

	rich := object{from.Hex(): object{"balance": common.MaxHash}}
	require.NoError(t, n.gateway.Client().Call(new(any), "eth_call", object{"from": from, "to": counts}, "latest", rich))

	lost := n.rollups[chainA].head
	n.reorg(lost.Number - 1)
	_, err := n.gateway.CallContractAtHash(n.ctx, call, lost.Hash)
	require.ErrorContains(t, err, "not canonical")
}

// A newer op-geth may bring methods, which the gateway has to list.
func TestGatewayHasEveryReadOfTheClient(t *testing.T) {
	n := newNode(t, 0)
	backend := n.rollups[chainA].Backend()
	var withheld []string
	for _, api := range append(backend.APIs(), gethrpc.API{Namespace: "eth", Service: new(filters.FilterAPI)}) {
		for m := range reflect.TypeOf(api.Service).Methods() {
			if api.Namespace != "eth" || m.Type.NumOut() > 0 && m.Type.Out(0) == reflect.TypeFor[*gethrpc.Subscription]() {
				continue
			}
			err := n.gateway.Client().Call(nil, "eth_"+strings.ToLower(m.Name[:1])+m.Name[1:], make([]any, 9)...) // too many params to run
			if strings.Contains(err.Error(), "does not exist") {
				withheld = append(withheld, m.Name)
			}
		}
	}
	require.ElementsMatch(t, strings.Fields("Sign SignTransaction SendTransaction Resend PendingTransactions NewPendingTransactionFilter SubscribeSyncStatus MaxLogsSize"), withheld)
}
