package engine_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/trie"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// The client restarts while a block is under construction.
func TestStockRestart(t *testing.T) {
	t.Parallel()
	r := newRig(t, enginetest.NewChain(901, 9), fronts[0].new)
	ctx := ctxFor(t)
	require.NoError(t, r.node.Close())
	r.cfg.DataDir = filepath.Join(t.TempDir(), "data")
	r.cfg.Auth.Port = freePort(t)
	r.cfg.WS = &embedded.Listen{Port: freePort(t)}
	r.start()
	r.e = r.stock()
	r.seal(r.open())
	goesOn, fails := r.open(), r.open()
	require.True(t, r.execute(goesOn, false, r.chain.Transfer(0, 0, to(1)))[0].Succeeded())

	require.NoError(t, r.node.Close())
	_, err := fails.Execute(ctx, [][]byte{r.chain.Transfer(2, 0, to(2))}, false)
	require.ErrorIs(t, err, engine.ErrSessionClosed, "an account that was not read before")
	require.ErrorIs(t, err, engine.ErrUnavailable)
	require.True(t, r.execute(goesOn, false, r.chain.Transfer(0, 1, to(1)))[0].Succeeded(), "all it needs is known")

	r.start()
	require.Len(t, r.seal(goesOn).ExecutionPayload.Transactions, 3)
	r.addToPool(r.chain.Transfer(3, 0, to(3))) // waits until the copy has it
	s := r.open()
	res, _, err := s.Fill(ctx, engine.FillOptions{})
	require.NoError(t, err)
	require.Len(t, res, 1, "the pool is copied again")
	r.seal(s)
}

// The client hangs: calls end with their contexts. Blocks go on when it answers again.
func TestStockHang(t *testing.T) {
	t.Parallel()
	r := newRig(t, enginetest.NewChain(901, 3), fronts[0].new)
	require.NoError(t, r.node.Close())
	r.cfg.HTTP = &embedded.Listen{}
	r.start()
	var hangs atomic.Bool
	r.e = r.stockAt(r.node.AuthEndpoint(), between(t, r.node.HTTPEndpoint(), func(body []byte) []byte {
		for hangs.Load() {
			time.Sleep(time.Millisecond)
		}
		return body
	}), "")
	s := r.open()

	hangs.Store(true)
	defer hangs.Store(false)
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	_, err := s.Execute(ctx, [][]byte{r.chain.Transfer(0, 0, to(1))}, false)
	require.ErrorIs(t, err, engine.ErrSessionClosed)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	hangs.Store(false)
	r.seal(r.open())
}

// A client that leaves a transaction out makes another block, which is refused.
func TestStockDiffers(t *testing.T) {
	t.Parallel()
	r := newRig(t, enginetest.NewChain(901, 2), fronts[0].new)
	dir := filepath.Join(t.TempDir(), "differences")
	r.e = r.stockAt(between(t, r.node.AuthHTTPEndpoint(), withoutLast), r.node.WSEndpoint(), dir)
	s, tx := r.open(), r.chain.Transfer(0, 0, to(1))
	r.execute(s, false, tx)
	_, err := s.Seal(ctxFor(t))
	require.ErrorIs(t, err, engine.ErrDiffers)
	require.ErrorIs(t, err, engine.ErrSessionClosed)
	require.ErrorContains(t, err, "transactions: 1, here 2; gas used: 22930, here 43930; receipts root: ")
	closedCalls(t, s, tx)

	// The next attempt at the same height differs too.
	s = r.open()
	r.execute(s, false, r.chain.Transfer(1, 0, to(1)))
	_, again := s.Seal(ctxFor(t))
	require.ErrorIs(t, again, engine.ErrDiffers)
	var files []string
	wait.Until(t, func() bool {
		files, err = filepath.Glob(filepath.Join(dir, "*.json"))
		return len(files) > 0 && err == nil
	})
	require.Len(t, files, 1)
	require.ErrorContains(t, again, ". Both sides are in "+files[0])
	data, err := os.ReadFile(files[0])
	require.NoError(t, err)
	var kept struct {
		Client                   string
		Differences              []string
		FirstTransaction         int
		Parent                   eth.BlockID
		Attributes               *eth.PayloadAttributes
		Receipts, ClientReceipts types.Receipts
		Payload                  eth.ExecutionPayloadEnvelope
	}
	require.NoError(t, json.Unmarshal(data, &kept))
	require.Contains(t, kept.Client, "Geth/")
	require.Len(t, kept.Differences, 4)
	require.Equal(t, 1, kept.FirstTransaction)
	require.Len(t, kept.Payload.ExecutionPayload.Transactions, 1)
	require.Len(t, kept.ClientReceipts, 1)

	// Anybody can run the block again.
	c, err := engine.Dial(ctxFor(t), log.NewLogger(log.DiscardHandler()), r.chain.Rollup, r.node.AuthEndpoint(), jwtSecret, engine.Options{Standard: true})
	require.NoError(t, err)
	defer c.Close()
	p, err := c.Build(ctxFor(t), kept.Parent.Hash, kept.Attributes)
	require.NoError(t, err)
	require.Equal(t, types.DeriveSha(kept.Receipts, trie.NewStackTrie(nil)), common.Hash(p.ExecutionPayload.ReceiptsRoot))
}

// between is the address of a proxy that sees each request to a server, and may change it.
func between(t *testing.T, server string, see func(body []byte) []byte) string {
	at, err := url.Parse(server)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(at)
	transport := http.DefaultTransport.(*http.Transport).Clone()
	proxy.Transport = transport
	t.Cleanup(transport.CloseIdleConnections)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		body = see(body)
		req.Body, req.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		proxy.ServeHTTP(w, req)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// withoutLast takes the last transaction out of a request to build a block.
func withoutLast(request []byte) []byte {
	var call map[string]any
	if json.Unmarshal(request, &call) != nil {
		return request
	}
	params, _ := call["params"].([]any)
	if len(params) < 2 {
		return request
	}
	attrs, _ := params[1].(map[string]any)
	if txs, _ := attrs["transactions"].([]any); len(txs) > 0 {
		attrs["transactions"] = txs[:len(txs)-1]
		request, _ = json.Marshal(call)
	}
	return request
}

// What transactions need was read when they came into the pool, also what depends on other values: a fill asks for nothing.
func TestStockReadsAhead(t *testing.T) {
	t.Parallel()
	contract := to(1 << 20)
	chain := enginetest.NewChain(901, 40)
	chain.Genesis.Alloc[contract] = types.Account{
		Nonce: 1, Code: common.FromHex("0x5f5454335500"), // slot[caller] = slot[slot[0]]
		Storage: map[common.Hash]common.Hash{{}: {31: 7}, {31: 7}: {31: 9}},
	}
	r := newRig(t, chain, fronts[0].new)
	require.NoError(t, r.node.Close())
	r.cfg.HTTP = &embedded.Listen{}
	r.start()
	var reads atomic.Int64
	r.e = r.stockAt(r.node.AuthEndpoint(), between(t, r.node.HTTPEndpoint(), func(body []byte) []byte {
		if !bytes.Contains(body, []byte(common.Bytes2Hex(chain.Accounts[39].Addr[:]))) { // the first block is read back at any time
			reads.Add(int64(bytes.Count(body, []byte("eth_getBalance")) + bytes.Count(body, []byte("eth_getStorage"))))
		}
		return bytes.ReplaceAll(body, []byte("Filter"), []byte("Absent")) // without news, nothing is offered before it is read
	}), "")
	first := r.open()
	r.execute(first, false, chain.Transfer(39, 0, to(1))) // reads who gets the fees
	r.seal(first)
	var txs [][]byte
	for i := range 19 {
		txs = append(txs, r.chain.Transfer(i, 0, to(100+i)), r.chain.Call(20+i, 0, contract, nil, 100_000))
	}
	r.addToPool(txs...)
	require.NotZero(t, reads.Load())
	s := r.open()
	before := reads.Load()
	res, _, err := s.Fill(ctxFor(t), engine.FillOptions{})
	require.NoError(t, err)
	require.Len(t, res, len(txs))
	require.Equal(t, before, reads.Load())
	r.seal(s)
}

// After a rewind, a user's simulation may still name the block that was taken back.
func TestStockSimulationMovesNoHead(t *testing.T) {
	t.Parallel()
	r := newRig(t, enginetest.NewChain(901, 2), (*rig).stock)
	first := r.head()
	r.seal(r.open())
	lost := r.head()
	other := r.openOn(r.e, first)
	r.execute(other, false, r.chain.Transfer(0, 0, to(1)))
	r.seal(other)
	head, leading := r.head(), r.open()
	r.addToPool(r.chain.Transfer(1, 0, to(1)))

	ctx := engine.Passive(ctxFor(t))
	_, err := r.e.Open(ctx, lost.ID(), r.chain.Attributes(lost))
	require.ErrorIs(t, err, engine.ErrUnavailable)
	require.Equal(t, head, r.head())
	older, err := r.e.Open(ctx, first.ID(), r.chain.Attributes(first))
	require.NoError(t, err)
	require.Zero(t, r.account(older, enginetest.Accounts(1)[0].Addr).Nonce)
	require.NoError(t, older.Discard(ctx))
	filled, _, err := leading.Fill(ctxFor(t), engine.FillOptions{})
	require.NoError(t, err)
	require.Len(t, filled, 1)
}
