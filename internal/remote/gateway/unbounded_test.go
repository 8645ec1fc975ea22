package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// stockGeth answers any search. Each of its logs has a megabyte of JSON, and has cost 5 million gas.
type stockGeth struct {
	logs    []int        // of each block
	largest atomic.Int64 // answer, in logs
	forking atomic.Bool  // each search changes its blocks
	fork    atomic.Int64
}

var megabyte = strings.Repeat("a", 1<<20)

type stockLog struct {
	BlockNumber hexutil.Uint64 `json:"blockNumber"`
	Data        string         `json:"data"`
}

type logRange struct {
	From hexutil.Uint64 `json:"fromBlock"`
	To   hexutil.Uint64 `json:"toBlock"`
}

func (g *stockGeth) GetBlockByNumber(number gethrpc.BlockNumber, _ bool) map[string]any {
	if number == gethrpc.LatestBlockNumber {
		number = gethrpc.BlockNumber(len(g.logs) - 1)
	}
	if int(number) >= len(g.logs) {
		return nil
	}
	return map[string]any{"number": number, "gasLimit": hexutil.Uint64(60_000_000), "hash": common.Hash{byte(g.fork.Load())}}
}

func (g *stockGeth) FeeHistory(count, last hexutil.Uint64, _ []float64) map[string]any {
	var ratios []float64
	for _, logs := range g.logs[last+1-min(count, 1024) : last+1] {
		ratios = append(ratios, float64(50_000+logs*5_000_000)/60_000_000)
	}
	return map[string]any{"gasUsedRatio": ratios}
}

func (g *stockGeth) GetLogs(between logRange) []stockLog {
	found := []stockLog{}
	for n := between.From; n <= between.To; n++ {
		found = append(found, slices.Repeat([]stockLog{{n, megabyte}}, g.logs[n])...)
	}
	g.largest.Store(max(g.largest.Load(), int64(len(found))))
	if g.forking.Load() {
		g.fork.Add(1)
	}
	return found
}

func (g *stockGeth) NewFilter(logRange) string { return "0x1" }

func worldAt(t *testing.T, client http.Handler) *world {
	behind := httptest.NewServer(client)
	t.Cleanup(behind.Close)
	return newWorld(t, func(cfg *Config) {
		c, err := Dial(behind.URL)
		require.NoError(t, err)
		cfg.Clients = map[sequence.ChainID]*Client{chainA: c}
	})
}

func TestStockGethIsSearchedInParts(t *testing.T) {
	geth := &stockGeth{logs: make([]int, 100_000)}
	for _, n := range []int{3, 4, 1500, 1501, 1502, 1503} {
		geth.logs[n] = 2
	}
	geth.logs[1600] = 11
	server := gethrpc.NewServer()
	require.NoError(t, server.RegisterName("eth", geth))
	w := worldAt(t, server)
	blocksOf := func(method string, arg any) (numbers []hexutil.Uint64) {
		var logs []stockLog
		require.NoError(t, w.user.Call(&logs, method, arg))
		for _, log := range logs {
			numbers = append(numbers, log.BlockNumber)
		}
		return numbers
	}

	require.EqualError(t, w.fails("eth_getLogs", map[string]any{"fromBlock": "0x1"}),
		"query exceeds max results: the logs have more than 10 MiB. Try with this block range [0x1, 0x5dd]")
	fitting := []hexutil.Uint64{3, 3, 4, 4, 1500, 1500, 1501, 1501}
	require.Equal(t, fitting, blocksOf("eth_getLogs", logRange{1, 0x5dd}))
	require.Equal(t, fitting, blocksOf("eth_getFilterLogs", w.ask("eth_newFilter", logRange{1, 0x5dd})))
	require.ErrorContains(t, w.fails("eth_getFilterLogs", w.ask("eth_newFilter", logRange{1, 1599})), "[0x1, 0x5dd]")
	require.ErrorContains(t, w.fails("eth_getFilterLogs", "0x2"), "filter not found")
	require.EqualValues(t, 2, geth.largest.Load(), "the client has built no large answer")

	require.ErrorContains(t, w.fails("eth_getLogs", logRange{1600, 1601}), "[0x640, 0x640]")
	require.Len(t, blocksOf("eth_getLogs", logRange{1600, 1600}), 11, "one block has no limit")

	var suggested logRange
	_, hint, _ := strings.Cut(w.fails("eth_getLogs", logRange{2000, 99_999}).Error(), "so many blocks. Try with this block range ")
	_, err := fmt.Sscanf(hint, "[%v, %v]", &suggested.From, &suggested.To)
	require.NoError(t, err)
	require.Empty(t, blocksOf("eth_getLogs", suggested))
	require.ErrorContains(t, w.fails("eth_getLogs", logRange{2000, 100_000}), "beyond current head")

	geth.forking.Store(true)
	require.ErrorContains(t, w.fails("eth_getLogs", logRange{2000, 2999}), "429", "parts of different chains are no answer")
}

func TestClientsThatBoundSearchesGetThemWhole(t *testing.T) {
	w := newWorld(t)
	w.set("eth_maxLogsSize", "0xa00000")
	w.set("eth_getLogs", []any{"ours"})
	require.Equal(t, []any{"ours"}, w.ask("eth_getLogs", logRange{0, 1 << 30}))

	w.set("eth_maxLogsSize", errors.New("Method not found"))
	w.set("web3_clientVersion", "op-reth/v2.10.0-0123456/x86_64-unknown-linux-gnu")
	w.set("eth_getLogs", errors.New("query exceeds max results 20000, retry with the range 0-255"))
	require.EqualError(t, w.fails("eth_getLogs", logRange{0, 1 << 30}),
		"query exceeds max results 20000, retry with the range 0-255. Try with this block range [0x0, 0xff]")
}

func TestStockGethKeepsFewFiltersOfLogs(t *testing.T) {
	w := newWorld(t)
	w.set("eth_maxLogsSize", errors.New("the method does not exist"))
	for i := range 130 {
		w.set("eth_newFilter", fmt.Sprint(i))
		w.ask("eth_newFilter", struct{}{})
	}
	w.locked(func() { require.Equal(t, 2, w.asked["eth_uninstallFilter"]) })
}

func TestUnpatchedClientSimulatesFewCalls(t *testing.T) {
	w := newWorld(t)
	w.pool.SetSyncChains(nil)
	simulate := func(count int, call map[string]any) error {
		block := map[string]any{"calls": slices.Repeat([]any{call}, count/2), "transactions": []any{}}
		return w.fails("eth_simulateV1", map[string]any{"blockStateCalls": []any{block, block}})
	}
	unlimited, transfer := map[string]any{"gas": nil}, map[string]any{"gas": hexutil.Uint64(100_000)}
	require.NoError(t, simulate(1000, unlimited), "our op-geth bounds the answer")

	w.set("eth_maxLogsSize", errors.New("the method does not exist"))
	require.NoError(t, simulate(32, unlimited))
	require.NoError(t, simulate(126, transfer))
	require.ErrorContains(t, simulate(34, unlimited), "simulate at most 32 at a time, or give each a gas limit")
	require.ErrorContains(t, simulate(128, transfer), "with at most 12500000 in all")
	require.ErrorContains(t, w.fails("eth_callMany", []any{map[string]any{"transactions": slices.Repeat([]any{unlimited}, 33)}}), "at most 32")
	w.locked(func() { require.Equal(t, 3, w.asked["eth_simulateV1"]) })
}

// slowUser takes no byte of its answer until it may.
type slowUser struct {
	*httptest.ResponseRecorder
	may chan struct{}
}

func (u slowUser) Write(part []byte) (int, error) {
	<-u.may
	return u.ResponseRecorder.Write(part)
}

func (w *world) askAs(ctx context.Context, user http.ResponseWriter, method string) {
	request := httptest.NewRequestWithContext(ctx, http.MethodPost, w.url, strings.NewReader(fmt.Sprintf(`{"jsonrpc":"2.0","id":"mine","method":%q,"params":[]}`, method)))
	request.Header.Set("Content-Type", "application/json")
	w.gateway.ServeHTTP(user, request)
}

func TestClientHoldsNoAnswerForASlowUser(t *testing.T) {
	const size = 32 << 20 // more than a connection's buffers take
	w, sent, done := newWorld(t), make(chan struct{}), make(chan struct{})
	w.set("eth_getBlockReceipts", textOf(size, func() { close(sent) }))
	user := slowUser{httptest.NewRecorder(), make(chan struct{})}
	go func() {
		defer close(done)
		w.askAs(t.Context(), user, "eth_getBlockReceipts")
	}()
	<-sent
	close(user.may)
	<-done
	var answer struct{ ID, Result string }
	require.NoError(t, json.Unmarshal(user.Body.Bytes(), &answer))
	require.Equal(t, "mine", answer.ID)
	require.Equal(t, size, len(answer.Result)) //nolint:testifylint // Len would print it
}

func TestSlowUsersKeepNoPlaces(t *testing.T) {
	w, user := newWorld(t), slowUser{httptest.NewRecorder(), make(chan struct{})}
	w.set("eth_getBlockReceipts", strings.Repeat("a", 1<<20))
	w.set("eth_getTransactionReceipt", map[string]any{})
	require.NoError(t, w.link().held.Hold(t.Context(), ration.MaxHeld))
	var slow sync.WaitGroup
	for range usualPlaces() {
		slow.Go(func() {
			w.askAs(t.Context(), slowUser{httptest.NewRecorder(), user.may}, "eth_getBlockReceipts")
		})
	}
	wait.Until(t, func() (asked bool) {
		w.locked(func() { asked = w.asked["eth_getBlockReceipts"] == usualPlaces() })
		return asked
	})
	require.NoError(t, w.fails("eth_getTransactionReceipt", common.Hash{}))
	close(user.may)
	slow.Wait()
}

func TestUserWhoHangsUpKeepsItsPlace(t *testing.T) {
	var running, abandoned atomic.Int64
	end := make(chan struct{})
	defer close(end)
	w := worldAt(t, http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		var request struct{ Method string }
		if json.NewDecoder(r.Body).Decode(&request) == nil && request.Method == "eth_getBlockReceipts" {
			running.Add(1)
			<-end
		}
		fmt.Fprint(out, `{"id":1,"result":null}`)
	}))
	w.link().reads["eth_getBlockReceipts"] = ration.NewPlaces("reads", 1, 1, ration.Terms{Proxied: true})
	impatient, hangUp := context.WithCancel(t.Context())
	go func() {
		w.askAs(impatient, httptest.NewRecorder(), "eth_getBlockReceipts")
		abandoned.Add(1)
	}()
	wait.Until(t, func() bool { return running.Load() == 1 })
	hangUp()
	require.ErrorContains(t, w.fails("eth_getBlockReceipts"), "429")
	require.Zero(t, abandoned.Load())
}
