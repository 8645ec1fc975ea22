package command

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

func TestLogsPastTheHead(t *testing.T) {
	r := deployed(t)
	r.a.Write(countOnB)
	upTo := func(block string) map[string]any {
		return map[string]any{"address": devtest.Forward.Address, "fromBlock": "0x0", "toBlock": block}
	}
	require.Len(t, r.a.Do("eth_getLogs", upTo("0xffff")), 1)
	require.Len(t, r.a.Do("eth_getLogs", upTo("pending")), 1)
	require.Empty(t, r.a.Do("eth_getLogs", upTo("0x1")))
	require.Error(t, r.a.Try("eth_getLogs", map[string]any{"fromBlock": "0xfff", "toBlock": "0xffff"}), "as at anvil")

	filter := r.a.Do("eth_newFilter", upTo("0xffff"))
	r.a.Write(countOnB)
	require.Len(t, r.a.Do("eth_getFilterLogs", filter), 2)
	require.Equal(t, true, r.a.Do("eth_uninstallFilter", filter))
	require.ErrorContains(t, r.a.Try("eth_getFilterLogs", filter), "filter not found")
}

func TestEachSendIsPendingOnce(t *testing.T) {
	r := deployed(t)
	filter, events := r.a.Do("eth_newPendingTransactionFilter"), make(chan common.Hash, 16)
	_, err := devtest.Dial(t, "ws"+r.a.URL[4:]).EthSubscribe(t.Context(), events, "newPendingTransactions")
	require.NoError(t, err)

	id := r.a.Do("evm_snapshot")
	sent := []common.Hash{r.a.Send(countHere.With("value", 1)), r.a.Send(countOnB)}
	r.a.Do("evm_revert", id)
	r.a.Do("evm_setAutomine", false)
	sent = append(sent, r.a.Send(countHere), r.a.Send(countHere))
	r.a.Do("anvil_dropTransaction", sent[3])
	sent = append(sent, r.a.Send(countHere.With("value", 2)))

	for _, hash := range sent {
		require.Equal(t, hash, wait.Next(t, events))
	}
	var polled []common.Hash
	wait.Until(t, func() bool {
		polled = append(polled, devtest.Ask[[]common.Hash](r.a, "eth_getFilterChanges", filter)...)
		return len(polled) >= len(sent)
	})
	require.Equal(t, sent, polled)
}

func TestRemoteReadsSeeTheHead(t *testing.T) {
	r := deployed(t)
	clock := program.New().Op(vm.TIMESTAMP, vm.PUSH0, vm.MSTORE).Return(0, 32)
	r.b.Do("anvil_setCode", devtest.Counter.Address, hexutil.Bytes(clock.Bytes()))
	now := r.a.Head().Time
	r.a.Do("evm_setNextBlockTimestamp", now+week)
	for _, block := range []any{nil, "latest", "finalized", map[string]any{"blockNumber": "latest"}} {
		require.Equal(t, word(now), devtest.Ask[common.Hash](r.a, "eth_call", countOnB, block), block)
	}
	traced := devtest.Ask[struct{ Output common.Hash }](r.a, "debug_traceCall", countOnB, "latest", map[string]any{"tracer": "callTracer"})
	require.Equal(t, word(now), traced.Output)
	require.Contains(t, r.a.Do("dev_trace", countOnB), word(now).Hex())
	require.Equal(t, word(now+week), devtest.Ask[common.Hash](r.a, "eth_call", countOnB, "pending"))
}

func TestSuggestedFees(t *testing.T) {
	r := start(t)
	require.Equal(t, hexutil.EncodeUint64(params.GWei), r.a.Do("eth_maxPriorityFeePerGas"))
	baseFees := func(blocks int, newest string) []hexutil.Uint64 {
		return devtest.Ask[struct{ BaseFeePerGas []hexutil.Uint64 }](r.a, "eth_feeHistory", blocks, newest, []int{50}).BaseFeePerGas
	}
	r.a.Do("evm_mine")
	want := []hexutil.Uint64{baseFees(1, "latest")[0], 100 * params.GWei}
	r.a.Do("anvil_setNextBlockBaseFeePerGas", want[1])
	require.Equal(t, want, baseFees(1, "latest"))
	r.a.Do("evm_mine")
	require.Equal(t, want, baseFees(1, "0x1"))
	require.Equal(t, want, baseFees(2, "latest")[:2])
	require.Len(t, baseFees(1, "pending"), 2)
	require.Empty(t, baseFees(0, "latest"))
}

func TestCodeForLackOfFunds(t *testing.T) {
	r := deployed(t)
	for _, tx := range []devtest.Tx{countHere, countOnB} {
		for _, method := range []string{"eth_call", "eth_estimateGas", "eth_createAccessList", "eth_fillTransaction", "eth_sendUnsignedTransaction"} {
			var refusal gethrpc.Error
			require.ErrorAs(t, r.a.Try(method, tx.With("from", common.Address{0xaa}).With("value", "0x1")), &refusal, method)
			require.Equal(t, -32003, refusal.ErrorCode(), "%s: %v", method, refusal)
		}
	}
}

func TestBlocksTakeAnyTracer(t *testing.T) {
	r := deployed(t)
	mined := r.a.Write(countHere)
	for method, block := range map[string]any{"debug_traceBlockByNumber": "latest", "debug_traceBlockByHash": mined.BlockHash} {
		traces := devtest.Ask[[]struct{ Result struct{ StructLogs []any } }](r.a, method, block)
		require.NotEmpty(t, traces[mined.TransactionIndex].Result.StructLogs)
		require.Len(t, r.a.Do(method, block, map[string]any{"tracer": "4byteTracer"}), len(traces))
	}
}

func TestEncryptionPointsToTheDevnet(t *testing.T) {
	r := start(t)
	for _, method := range []string{"sharedseq_encryptionKey", "sharedseq_sendEncryptedBundle"} {
		require.EqualError(t, r.sequencer.Try(method), "a network for tests takes no encrypted bundles: use `devnet up`")
	}
}

func TestTracesNameTheRouter(t *testing.T) {
	r := deployed(t)
	call := through(devtest.Forward, intent.RouterV2, devtest.Encode("proxyOf(uint256,address)", 902, devtest.Counter.Address))
	require.Contains(t, r.a.Do("dev_trace", call), "SyncRouterV2 proxyOf")
}
