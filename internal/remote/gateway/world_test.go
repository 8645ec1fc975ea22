package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	chainA = sequence.ChainID(901)
	now    = sequence.Slot(1000)
)

var (
	key, _ = crypto.ToECDSA(common.Hash{1}.Bytes())
	user   = crypto.PubkeyToAddress(key.PublicKey)

	touchesWant = map[string]any{"accessList": []any{map[string]any{"address": synccall.Want, "storageKeys": []any{}}}}
)

// world has a gateway with a real pool, before a client whose answers the test sets. It is the Sequencer too.
type world struct {
	t       *testing.T
	pool    *bundlepool.Pool
	url     string
	gateway *Gateway
	clock   *clock.DeterministicClock
	user    *gethrpc.Client
	heads   *gethrpc.Server // the client's WebSocket

	mu       sync.Mutex
	answers  map[string]any // by method, or by method and a part of its params
	asked    map[string]int
	requests int              // over HTTP, where a batch is one
	answer   *synccall.Answer // nil: the sequencer is busy
	tried    *engine.Tried    // nil: the node's engine is not the client
	forwards bool             // the engine says so
	offerErr error
	logs     []*types.Log // of the events that a trial asks for
	pooled   []hexutil.Bytes
	watched  *engine.WatchedCall // nil: the engine cannot watch
	head     dryrun.Head
}

func newWorld(t *testing.T, changes ...func(*Config)) *world {
	quiet := log.NewLogger(log.DiscardHandler())
	w := &world{t: t, pool: bundlepool.New(bundlepool.DefaultConfig(chainA), quiet), heads: gethrpc.NewServer(), asked: map[string]int{}, answers: map[string]any{
		"eth_blockNumber": "0x64", "eth_getTransactionCount": "0x0", "eth_getBalance": "0xffffffffff", "eth_getCode": "0xf1", "eth_call": "0x01",
		"eth_createAccessList": map[string]any{}, "eth_sendRawTransaction": common.Hash{}, "eth_newBlockFilter": "0x1", "debug_traceMemory": "0x10000000",
	}}
	w.clock = clock.NewDeterministicClock(time.Unix(int64(now), 0))
	w.pool.Advance(now)
	w.pool.SetProtocol(protocol.V3)
	w.pool.SetSyncChains([]sequence.ChainID{chainA})
	require.NoError(t, w.heads.RegisterName("eth", oneHead{}))
	behind := httptest.NewServer(w)
	t.Cleanup(behind.Close)
	c, err := Dial(behind.URL)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	least := (*hexutil.Big)(big.NewInt(10))
	cfg := Config{
		Clients: map[sequence.ChainID]*Client{chainA: c}, Sequencer: w, Pool: w.pool, Log: quiet, ListTime: time.Hour, Clock: w.clock, MeasureAgain: 10 * time.Millisecond,
		Prices: func(sequence.ChainID) (fees.Prices, bool) { return fees.Prices{}, false }, Behind: func() string { return "" },
		Engines: map[sequence.ChainID]engine.Engine{chainA: ownEngine{w: w}},
		Head: func(sequence.ChainID) (head dryrun.Head) {
			w.locked(func() { head = w.head })
			return head
		},
		Rollups: map[sequence.ChainID]*rollup.Config{chainA: {BlockTime: 1}},
		Tips:    func([]sequence.ChainID) []client.Tips { return []client.Tips{{Minimum: least, Suggested: least}} },
	}
	for _, change := range changes {
		change(&cfg)
	}
	g, err := New(cfg)
	require.NoError(t, err)
	t.Cleanup(g.Stop)
	w.gateway = g
	front := httptest.NewServer(g)
	t.Cleanup(front.Close)
	w.url = front.URL + Path + chainA.String()
	w.user, err = gethrpc.Dial(w.url)
	require.NoError(t, err)
	return w
}

// ownEngine answers every trial with world.tried.
type ownEngine struct {
	engine.Engine
	w *world
}

func (e ownEngine) Front() engine.Front { return e }

func (e ownEngine) UninstallFilter(context.Context, string) (had bool, _ error) {
	e.w.locked(func() { had = e.w.tried != nil })
	return had, nil
}

func (e ownEngine) WatchCall(context.Context, common.Address, ...any) (engine.WatchedCall, error) {
	var watched *engine.WatchedCall
	if e.w.locked(func() { watched = e.w.watched }); watched == nil {
		return engine.WatchedCall{}, errors.ErrUnsupported
	}
	return *watched, nil
}

func (e ownEngine) Offer(_ context.Context, t engine.Trial, submit bool) (out engine.Offered, err error) {
	e.w.locked(func() {
		e.w.asked["offer"]++
		out, err = engine.Offered{Tried: *e.w.tried, Pooled: append([]hexutil.Bytes{}, e.w.pooled...), Forwards: e.w.forwards}, e.w.offerErr
		if len(t.Events) > 0 {
			out.Logs = e.w.logs
		}
	})
	out.Balance = (*hexutil.Big)(big.NewInt(params.Ether))
	out.Submitted = submit && out.InTurn && !out.Reaches && len(out.Logs) == 0
	return out, err
}

// handled is an answer of the client that a test writes itself.
type handled func(out http.ResponseWriter, id json.RawMessage)

func status(code int) handled {
	return func(out http.ResponseWriter, _ json.RawMessage) { out.WriteHeader(code) }
}

type oneHead struct{}

func (oneHead) NewHeads(ctx context.Context) (*gethrpc.Subscription, error) {
	notifier, _ := gethrpc.NotifierFromContext(ctx)
	sub := notifier.CreateSubscription()
	return sub, notifier.Notify(sub.ID, "head")
}

func (w *world) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		w.heads.WebsocketHandler(nil).ServeHTTP(out, r)
		return
	}
	var body json.RawMessage
	json.NewDecoder(r.Body).Decode(&body)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests++
	var batch, answers []json.RawMessage
	if json.Unmarshal(body, &batch) != nil {
		w.serve(out, body)
		return
	}
	if write, ok := w.answers["a batch"].(handled); ok {
		write(out, nil)
		return
	}
	for _, call := range slices.Backward(batch) { // a client may choose the order
		one := httptest.NewRecorder()
		w.serve(one, call)
		answers = append(answers, one.Body.Bytes())
	}
	json.NewEncoder(out).Encode(answers)
}

// serve answers one call. It needs the lock.
func (w *world) serve(out http.ResponseWriter, call json.RawMessage) {
	var request struct {
		ID, Params json.RawMessage
		Method     string
	}
	json.Unmarshal(call, &request)
	w.asked[request.Method]++
	result := w.answers[request.Method]
	for name, special := range w.answers {
		if part, ok := strings.CutPrefix(name, request.Method+" "); ok && bytes.Contains(request.Params, []byte(part)) {
			result = special
		}
	}
	if write, ok := result.(handled); ok {
		write(out, request.ID)
		return
	}
	answer := map[string]any{"jsonrpc": "2.0", "id": request.ID, "result": result}
	if err, ok := result.(error); ok {
		answer["error"] = map[string]any{"code": -32000, "message": err.Error()}
	}
	json.NewEncoder(out).Encode(answer)
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) set(method string, answer any) { w.locked(func() { w.answers[method] = answer }) }

func (w *world) forwarded() (n int) {
	w.locked(func() { n = w.asked["eth_sendRawTransaction"] })
	return n
}

func (w *world) Trace(context.Context, common.Hash) (*client.Execution, error) {
	return nil, errors.ErrUnsupported
}

func (w *world) Query(context.Context, synccall.Query) (a *synccall.Answer, _ error) {
	if w.locked(func() { a = w.answer }); a == nil {
		return nil, errors.New("busy")
	}
	return a, nil
}

func (w *world) SendMeasured(b *sequence.Bundle, measure *fees.Measure) (*client.SendResult, error) {
	hash, err := w.pool.AddMeasured(b, measure)
	if err != nil {
		return nil, err
	}
	o := bundlepool.Outcome{Kind: bundlepool.Retry, Result: bundlepool.BundleResult{Failed: &bundlepool.Failure{Reason: "the block is full"}}}
	return nil, w.pool.Done(hash, o)
}

func (w *world) fails(method string, args ...any) error {
	return w.user.CallContext(w.t.Context(), nil, method, args...)
}

func (w *world) ask(method string, args ...any) (out any) {
	w.t.Helper()
	require.NoError(w.t, w.user.CallContext(w.t.Context(), &out, method, args...))
	return out
}

func (w *world) send(tx *types.Transaction) error {
	return ethclient.NewClient(w.user).SendTransaction(w.t.Context(), tx)
}

// pools puts transactions into the client's mempool.
func (w *world) pools(txs ...*types.Transaction) {
	byNonce := map[uint64]*types.Transaction{}
	for _, tx := range txs {
		byNonce[tx.Nonce()] = tx
	}
	w.set("txpool_contentFrom", map[string]any{"queued": byNonce})
}

func newTx(nonce uint64, price int64) *types.Transaction {
	return types.MustSignNewTx(key, types.LatestSignerForChainID(chainA.ID().ToBig()), &types.DynamicFeeTx{
		Nonce: nonce, To: &common.Address{1}, Data: []byte{1}, Gas: 100_000, GasTipCap: big.NewInt(price), GasFeeCap: big.NewInt(price),
	})
}
