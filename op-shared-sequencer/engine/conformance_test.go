package engine_test

// The conformance tests are scenarios that every Engine has to pass, against a real op-geth in this process:
//
//	embedded   direct calls
//	ws, http   Client over the authenticated port, with JWT
//	stock      the EVM in this process, over the state that op-geth serves to everybody
//	reth       the same over an op-reth, if the environment variable RETH has its path
//	second     ws, with another op-geth that has to find the sealed blocks valid
//
// This file has what they share. The scenarios are in open_test.go, execute_test.go, fill_test.go,
// blocks_test.go and lifetime_test.go.

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/second"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m,
		// One pool per process, never stopped.
		goleak.IgnoreTopFunction("github.com/ethereum/go-ethereum/core.(*txSenderCacher).cache"),
		// Ends a second after its database was closed (op-geth's node database).
		goleak.IgnoreTopFunction("github.com/syndtr/goleveldb/leveldb.(*DB).mpoolDrain"),
		// op-geth does not end filters when its node stops.
		goleak.IgnoreAnyFunction("github.com/ethereum/go-ethereum/eth/filters.(*FilterAPI).NewPendingTransactionFilter.func1"),
		goleak.IgnoreAnyFunction("github.com/ethereum/go-ethereum/eth/filters.(*FilterAPI).NewPendingTransactionFilter"),
		goleak.IgnoreAnyFunction("github.com/ethereum/go-ethereum/eth/filters.(*FilterAPI).UninstallFilter"),
		// If that is in a call, the server's end of the connection waits for it. A client of ours that stays is still found.
		goleak.IgnoreAnyFunction("github.com/ethereum/go-ethereum/rpc.(*handler).close"),
		goleak.IgnoreAnyFunction("github.com/ethereum/go-ethereum/rpc.(*Server).ServeCodec"),
		goleak.IgnoreTopFunction("github.com/ethereum/go-ethereum/rpc.(*Client).read"),
	)
}

var jwtSecret = [32]byte{1, 2, 3}

// rig is a node, and the engine under test that uses it.
type rig struct {
	test  testing.TB // at its end the node and open sessions are closed
	t     testing.TB // the step that runs, or the test
	chain *enginetest.Chain
	cfg   embedded.Config
	node  *embedded.Node
	e     engine.Engine
	front func(*rig) engine.Engine

	auth, public string // WebSocket URLs of the client
	process      bool   // the client is a process, and node is closed
}

type front struct {
	name string
	new  func(*rig) engine.Engine
}

var fronts = []front{
	{"embedded", func(r *rig) engine.Engine { return r.node.Engine() }},
	{"ws", func(r *rig) engine.Engine { return r.dial(r.node.AuthEndpoint()) }},
	{"http", func(r *rig) engine.Engine { return r.dial(r.node.AuthHTTPEndpoint()) }},
	{"stock", (*rig).stock},
	{"second", func(r *rig) engine.Engine { return r.second(r.dial(r.node.AuthEndpoint())) }},
}

// local says whether blocks under construction live in the caller's process, and the engine in another.
func (r *rig) local() bool {
	_, ok := r.e.(*stock.Engine)
	return ok
}

// differs stands for a test of what holds only for our op-geth. One of the two tables of differences must have a row of that name.
func differs(t *testing.T, row string) {
	t.Helper()
	var tables []byte
	for _, name := range []string{"docs/engines.md", "op-geth-patches/README.md"} {
		page, err := os.ReadFile(filepath.Join("..", "..", name))
		require.NoError(t, err)
		tables = append(tables, page...)
	}
	require.Contains(t, string(tables), "\n| "+row+" |", "neither docs/engines.md nor op-geth-patches/README.md has a row %q", row)
}

// stock uses only what every client has.
func (r *rig) stock() engine.Engine { return r.stockAt(r.auth, r.public, "") }

func (r *rig) stockAt(auth, public, differences string) engine.Engine {
	r.t.Helper()
	e, err := stock.Dial(ctxFor(r.t), stock.Config{
		Rollup: r.chain.Rollup, Auth: auth, JWT: jwtSecret, Public: public, Log: log.NewLogger(log.DiscardHandler()), Differences: differences,
	})
	require.NoError(r.t, err)
	r.test.Cleanup(e.Close)
	return e
}

// second has the blocks of an engine judged by a node of its own.
func (r *rig) second(own engine.Engine) engine.Engine {
	r.t.Helper()
	n, err := embedded.Start(embedded.Config{Chain: r.chain.ID, Genesis: r.chain.Genesis, JWTSecret: jwtSecret})
	require.NoError(r.t, err)
	r.test.Cleanup(func() { n.Close() })
	l := log.NewLogger(log.DiscardHandler())
	e := second.New(own, second.Config{
		Mode: second.Require, Patience: time.Minute, Clock: clock.SystemClock, Log: l,
		Dial: func(ctx context.Context, waiting func(error)) (second.Client, error) {
			return engine.Dial(ctx, l, r.chain.Rollup, n.AuthEndpoint(), jwtSecret, engine.Options{Standard: true, Waiting: waiting})
		},
		Judged: func(v second.Verdict) {
			if v == second.Invalid {
				r.test.Error("the second client calls a block invalid")
			}
		},
		Trouble: func(string) {},
	})
	r.test.Cleanup(e.Stop)
	require.NoError(r.t, e.Await(ctxFor(r.t)))
	return e
}

func (r *rig) dial(addr string) *engine.Client {
	r.t.Helper()
	c, err := engine.Dial(ctxFor(r.t), log.NewLogger(log.DiscardHandler()), r.chain.Rollup, addr, jwtSecret, engine.Options{})
	require.NoError(r.t, err)
	r.test.Cleanup(c.Close)
	return c
}

// each runs a scenario against every implementation.
func each(t *testing.T, test func(t *testing.T, r *rig)) { eachOf(t, fronts, test) }

func eachOf(t *testing.T, some []front, test func(t *testing.T, r *rig)) {
	for _, f := range some {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			test(t, newRig(t, enginetest.NewChain(901, 20), f.new))
		})
	}
}

func newRig(t testing.TB, chain *enginetest.Chain, front func(*rig) engine.Engine) *rig {
	r := &rig{test: t, t: t, chain: chain, front: front}
	r.cfg = embedded.Config{Chain: chain.ID, Genesis: chain.Genesis, JWTSecret: jwtSecret, WS: &embedded.Listen{}}
	r.start()
	r.e = front(r)
	return r
}

// step runs a named part of a scenario. Later steps use what earlier ones have done, so the first that fails
// ends the test.
func (r *rig) step(name string, run func(t *testing.T)) {
	r.test.Helper()
	ok := r.test.(*testing.T).Run(name, func(t *testing.T) {
		r.t = t
		defer func() { r.t = r.test }()
		run(t)
	})
	if !ok {
		r.test.FailNow()
	}
}

func (r *rig) start() {
	n, err := embedded.Start(r.cfg)
	require.NoError(r.t, err)
	r.node = n
	r.auth = n.AuthEndpoint()
	r.public = n.WSEndpoint()
	r.test.Cleanup(func() { n.Close() }) // a second time after a test that stops it
}

// ctxFor ends with the test, or when it hangs.
func ctxFor(t testing.TB) context.Context { return wait.Context(t) }

func (r *rig) head() engine.BlockInfo {
	r.t.Helper()
	h, err := r.e.Head(ctxFor(r.t))
	require.NoError(r.t, err)
	return h
}

// open starts a block on the head.
func (r *rig) open(forced ...[]byte) engine.Session {
	r.t.Helper()
	return r.openOn(r.e, r.head(), forced...)
}

func (r *rig) openOn(e engine.Engine, parent engine.BlockInfo, forced ...[]byte) engine.Session {
	r.t.Helper()
	s, err := e.Open(ctxFor(r.t), parent.ID(), r.chain.Attributes(parent, forced...))
	require.NoError(r.t, err)
	r.test.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), pace.Hung())
		defer cancel()
		s.Discard(ctx) // the node may have stopped
	})
	return s
}

func (r *rig) execute(s engine.Session, atomic bool, txs ...[]byte) []engine.TxResult {
	r.t.Helper()
	res, err := s.Execute(ctxFor(r.t), txs, atomic)
	require.NoError(r.t, err)
	return res
}

func (r *rig) account(s engine.Session, addr common.Address) engine.Account {
	r.t.Helper()
	a, err := s.Account(ctxFor(r.t), addr)
	require.NoError(r.t, err)
	return a
}

func (r *rig) result(s engine.Session) sequence.Result {
	r.t.Helper()
	res, err := s.Result(ctxFor(r.t))
	require.NoError(r.t, err)
	return res
}

// seal ends the session, stores its block and makes it the head.
func (r *rig) seal(s engine.Session) *eth.ExecutionPayloadEnvelope {
	r.t.Helper()
	ctx := ctxFor(r.t)
	p, err := s.Seal(ctx)
	require.NoError(r.t, err)
	hash := p.ExecutionPayload.BlockHash
	require.NoError(r.t, r.e.Insert(ctx, hash))
	require.NoError(r.t, r.e.SetHead(ctx, hash, common.Hash{}, common.Hash{}))
	return p
}

func (r *rig) addToPool(raw ...[]byte) {
	r.t.Helper()
	txs := make([]*types.Transaction, len(raw))
	for i, b := range raw {
		txs[i] = enginetest.Decode(r.t, b)
	}
	r.submit(txs...)
}

// submit returns when the engine can take the transactions from the pool.
func (r *rig) submit(txs ...*types.Transaction) {
	r.t.Helper()
	if !r.process {
		require.NoError(r.t, errors.Join(r.node.Backend().TxPool().Add(txs, true)...))
	} else {
		for _, tx := range txs {
			raw, err := tx.MarshalBinary()
			require.NoError(r.t, err)
			require.NoError(r.t, r.call(nil, "eth_sendRawTransaction", hexutil.Bytes(raw)))
		}
	}
	r.awaitPool()
}

// call asks the client's public RPC.
func (r *rig) call(result any, method string, args ...any) error {
	ctx, cancel := context.WithTimeout(context.Background(), pace.Hung())
	defer cancel()
	c, err := rpc.DialContext(ctx, r.public)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.CallContext(ctx, result, method, args...)
}

// executable are the transactions of the client's pool that a block can take.
func (r *rig) executable() (all []*types.Transaction, err error) {
	var content struct {
		Pending map[common.Address]map[string]*types.Transaction
	}
	err = r.call(&content, "txpool_content")
	for _, txs := range content.Pending {
		all = slices.AppendSeq(all, maps.Values(txs))
	}
	return all, err
}

// awaitPool waits until the engine knows what a block can take from the node's pool: a copy is a moment behind.
func (r *rig) awaitPool() {
	r.t.Helper()
	e, ok := r.e.(*stock.Engine)
	if !ok {
		return
	}
	wait.Until(r.t, func() bool {
		txs, err := r.executable() // each time: a new head takes some away
		return err == nil && !slices.ContainsFunc(txs, func(tx *types.Transaction) bool { return !e.Pooled(tx.Hash()) })
	})
}

func to(i int) common.Address { return enginetest.Recipient(i) }

func freePort(t testing.TB) int {
	port, err := freeport.Reserve()
	require.NoError(t, err)
	return port
}

func asJSON(t testing.TB, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	require.NoError(t, err)
	return string(b)
}
