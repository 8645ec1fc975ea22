package synccall_test

import (
	"encoding/json"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// verdict is what a tool learns of a call.
type verdict struct {
	failed       bool
	data, reason string
}

func verdictOf(f client.Frame) verdict {
	return verdict{f.Error != "", f.Output.String(), f.RevertReason}
}

func (n *node) verdict(t *testing.T, method string, args ...any) (v verdict) {
	if strings.HasPrefix(method, "debug_") {
		var f client.Frame
		require.NoError(t, n.gateway.Client().Call(&f, method, args...))
		return verdictOf(f)
	}
	if err := n.gateway.Client().Call(&v.data, method, args...); err != nil {
		data, reverts := ethclient.RevertErrorData(err)
		require.True(t, reverts, err)
		return verdict{true, hexutil.Encode(data), strings.TrimPrefix(err.Error(), "execution reverted: ")}
	}
	return v
}

// withActors gives the actors of chains A and B their tokens and proxies.
func (n *node) withActors() *node {
	for _, id := range []uint64{chainA, chainB} {
		r := n.rollups[id]
		setup := [][]byte{r.Call(1, 0, predeploys.DeterministicDeploymentProxyAddr, slices.Concat(make([]byte, 32), contract("TokenBridge")().Bytecode.Object), 8_000_000)}
		for _, x := range actors {
			to, data := token, toToken("mint", x.Address, wide(funds))
			if x.chain != id {
				to, data = intent.RouterV2, toRouter("makeProxy", wide(x.chain), x.Address)
			}
			setup = append(setup, r.Call(1, uint64(len(setup)), to, data, 500_000))
		}
		require.False(n.t, engine.Failed(must(r.session.Execute(n.ctx, setup, false))))
	}
	n.seal()
	return n
}

// remoteTree draws steps on chain A that begin with a remote call. Some fail at their end, as by a check of slippage.
func remoteTree(seed int64) []step {
	g := &grower{Rand: rand.New(rand.NewSource(seed)), chains: 2}
	g.calls = g.Intn(10)
	first := call(b, g.body(chainB, 1, nil, false)...).catching(uint8(g.Intn(3)))
	steps := append([]step{first}, g.body(chainA, 1, nil, false)...)
	switch g.Intn(8) {
	case 0, 1:
		steps = append(steps, revert)
	case 2:
		steps = append(steps, call(a, call(b, write), revert).catching(bare))
	}
	return bracketed.possible(steps)
}

// eth_call, the estimate, the transaction and all traces agree, and so does the call at the parent block later.
func TestToolsAgreeOnCallTrees(t *testing.T) {
	endings, all := map[string]int{}, testflags.Seeds(*trees)
	for seeds := range slices.Chunk(all, 50) { // a client keeps 128 states
		t.Run(fmt.Sprint("from seed ", seeds[0]), func(t *testing.T) {
			n := newNode(t, 0).withActors()
			var later []func(*testing.T)
			for i, seed := range seeds {
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					ending, lookBack := n.compareTools(t, i, remoteTree(seed))
					endings[ending]++
					later = append(later, lookBack)
				})
			}
			for i, lookBack := range later {
				t.Run(fmt.Sprint("seed ", seeds[i], " later"), lookBack)
			}
		})
	}
	if t.Log(endings); len(all) >= 300 {
		require.Len(t, endings, 6, "each ending occurs")
	}
}

func (n *node) compareTools(t *testing.T, wallet int, steps []step) (ending string, lookBack func(*testing.T)) {
	from, data, tracer := wallets[wallet], hexutil.Bytes(call(a, steps...).input()), object{"tracer": "callTracer"}
	args := object{"from": from.Addr, "to": a.Address, "data": data}
	called, estimate := n.verdict(t, "eth_call", args), n.verdict(t, "eth_estimateGas", args)
	require.Equal(t, called, n.verdict(t, "debug_traceCall", args, "latest", tracer))

	gas := uint64(3_000_000)
	if !estimate.failed {
		gas = hexutil.MustDecodeUint64(estimate.data)
	}
	tx := types.MustSignNewTx(from.Key, types.LatestSignerForChainID(wide(chainA)), &types.DynamicFeeTx{
		To: &a.Address, Data: data, Gas: gas, GasTipCap: wide(params.GWei), GasFeeCap: wide(2 * params.GWei),
	})
	previewed := n.simulateBundle(t, tx)
	require.NoError(t, n.send(tx))
	n.block()
	receipt := n.receipt(tx)
	require.NotNil(t, receipt)

	e := must(n.api.Trace(n.ctx, tx.Hash()))
	mined, want := verdictOf(e.Calls[0]), predict(steps)
	require.Equal(t, mined.failed, receipt.Status == types.ReceiptStatusFailed)
	require.Equal(t, mined, n.verdict(t, "debug_traceTransaction", tx.Hash(), tracer))
	require.Equal(t, mined, n.verdict(t, "debug_traceTransaction", tx.Hash(), object{"tracer": "callTracer", "tracerConfig": object{"onlyTopCall": true}}))
	require.Equal(t, mined, verdictOf(*previewed.Items[0].Trace))
	require.Empty(t, previewed.Warnings)
	require.NotContains(t, string(must(json.Marshal([]any{e, previewed}))), "NotInExecution")
	switch want {
	case executed:
		require.Nil(t, e.Abort)
		require.False(t, mined.failed)
	case reverted:
		require.True(t, called.failed)
	default:
		require.Contains(t, e.Abort.Reason, want)
	}

	// The manual names the two differences.
	ending = fmt.Sprintf("alone %t, failed %t", e.Abort != nil, mined.failed)
	if estimate.failed && !mined.failed {
		ending, mined = "it succeeds only alone", verdict{true, e.Abort.Data.String(), e.Abort.Reason}
	}
	if estimate.failed || mined.failed {
		require.Equal(t, mined, estimate)
	}
	if called.failed && !mined.failed {
		ending = "a call that writes fails where its transaction would run alone"
		require.Contains(t, []string{abortCaught, abortTooMany}, want)
		require.Equal(t, e.Abort.Reason, called.reason)
	} else {
		require.Equal(t, mined, called)
	}
	return ending, func(t *testing.T) {
		parent := hexutil.Uint64(receipt.BlockNumber.Uint64() - 1)
		require.Equal(t, called, n.verdict(t, "eth_call", args, parent))
		require.Equal(t, called, n.verdict(t, "debug_traceCall", args, parent, tracer))
	}
}

// simulateBundle traces a wallet's transaction as a bundle, and leaves out its carriers.
func (n *node) simulateBundle(t *testing.T, tx *types.Transaction) (s client.Simulation) {
	server := gethrpc.NewServer()
	defer server.Stop()
	for _, api := range n.api.Register() {
		require.NoError(t, server.RegisterName(api.Namespace, api.Service))
	}
	item := object{"chainId": hexutil.Uint64(chainA), "tx": hexutil.Bytes(must(tx.MarshalBinary())), "sync": true, "mayRevert": true}
	require.NoError(t, gethrpc.DialInProc(server).Call(&s, "sharedseq_simulateBundle", object{"items": []object{item}}, client.SimulateOptions{Trace: true}))
	require.True(t, s.Success, "%+v", s.Failure)
	s.Items = slices.DeleteFunc(s.Items, func(it client.Item) bool { return it.TxHash != tx.Hash() })
	return s
}
