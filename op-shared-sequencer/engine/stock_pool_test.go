package engine_test

import (
	"bytes"
	"context"
	"encoding/json"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
)

// poolRig is a stock engine that hears of its client's pool through a proxy, which loses messages as op-reth does.
type poolRig struct {
	*rig
	engine *stock.Engine
	client *rpc.Client // without the proxy

	noBodies  atomic.Bool // news with whole transactions are lost
	noHashes  atomic.Bool
	noLasting atomic.Bool // also those of the filter that is never replaced
	noContent atomic.Bool // txpool_content fails, so only news can help

	sawBodies, sawHashes atomic.Bool
	last                 atomic.Pointer[websocket.Conn]
	polls, copies        atomic.Int64
}

// latch is a contract that sets its slot 0 to 1.
var latch = common.HexToAddress("0x1a7c")

func newPoolRig(t *testing.T) *poolRig {
	t.Parallel()
	p := new(poolRig)
	chain := enginetest.NewChain(901, 4)
	chain.Genesis.Alloc[latch] = types.Account{Nonce: 1, Balance: new(big.Int), Code: common.FromHex("0x60015f5500")}
	p.rig = newRig(t, chain, func(r *rig) engine.Engine {
		r.node.Backend().TxPool().SetGasTip(new(big.Int)) // op-reth's default
		return r.stockAt(r.node.AuthEndpoint(), p.proxy(t, r.node.WSEndpoint()), "")
	})
	p.engine = p.e.(*stock.Engine)
	var err error
	p.client, err = rpc.Dial(p.node.WSEndpoint())
	require.NoError(t, err)
	t.Cleanup(p.client.Close)
	return p
}

func (p *poolRig) proxy(t *testing.T, client string) string {
	toClient := func(msg []byte) []byte {
		p.polls.Add(int64(bytes.Count(msg, []byte("txpool_status"))))
		p.copies.Add(int64(bytes.Count(msg, []byte("txpool_content"))))
		if p.noContent.Load() {
			return bytes.ReplaceAll(msg, []byte("txpool_content"), []byte("txpool_nothing"))
		}
		return msg
	}
	fromClient := func(msg []byte) []byte {
		var answers []map[string]json.RawMessage // to a poll: the second and fifth have hashes, the sixth transactions
		if json.Unmarshal(msg, &answers) != nil || len(answers) != 8 || !bytes.Contains(answers[0]["result"], []byte("queued")) {
			return msg
		}
		for i, kind := range []struct{ lost, saw *atomic.Bool }{{&p.noHashes, &p.sawHashes}, {&p.noBodies, &p.sawBodies}} {
			if len(answers[4+i]["result"]) <= len("[]") {
				continue
			}
			kind.saw.Store(true)
			if kind.lost.Load() {
				answers[4+i]["result"] = json.RawMessage("[]")
			}
		}
		if p.noLasting.Load() && bytes.HasPrefix(answers[1]["result"], []byte("[")) {
			if !p.noHashes.Load() { // op-reth drops none between two filters, as op-geth can
				answers[4]["result"] = answers[1]["result"]
			}
			answers[1]["result"] = json.RawMessage("[]")
		}
		msg, _ = json.Marshal(answers)
		return msg
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		near, err := websocket.Accept(w, req, nil)
		if err != nil {
			return
		}
		defer near.CloseNow()
		p.last.Store(near)
		far, _, err := websocket.Dial(req.Context(), client, nil) //nolint:bodyclose // the connection owns it
		if err != nil {
			return
		}
		defer far.CloseNow()
		go pass(req.Context(), far, near, fromClient)
		pass(req.Context(), near, far, toClient)
	}))
	t.Cleanup(s.Close)
	return "ws" + strings.TrimPrefix(s.URL, "http")
}

// pass copies messages until a connection ends.
func pass(ctx context.Context, from, to *websocket.Conn, change func([]byte) []byte) {
	from.SetReadLimit(-1)
	for {
		kind, msg, err := from.Read(ctx)
		if err != nil {
			return
		}
		if to.Write(ctx, kind, change(msg)) != nil {
			return
		}
	}
}

func (p *poolRig) transfer(account int, nonce uint64, tip int64) *types.Transaction {
	return p.chain.Tx(account, &types.DynamicFeeTx{
		Nonce: nonce, To: new(to(1)), Gas: params.TxGas, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(params.GWei * (1 + tip)),
	})
}

func (p *poolRig) raw(tx *types.Transaction) []byte {
	raw, err := tx.MarshalBinary()
	require.NoError(p.t, err)
	return raw
}

func (p *poolRig) submit(tx *types.Transaction) error {
	return p.client.CallContext(ctxFor(p.t), nil, "eth_sendRawTransaction", hexutil.Bytes(p.raw(tx)))
}

func (p *poolRig) send(txs ...*types.Transaction) {
	p.t.Helper()
	for _, tx := range txs {
		require.NoError(p.t, p.submit(tx))
	}
}

// await waits until the engine has the transactions, or no longer has them. It gives up after fewer polls than it makes
// before the engine reads the whole pool without a reason.
func (p *poolRig) await(pooled bool, txs ...*types.Transaction) {
	p.t.Helper()
	most := p.polls.Load() + 1000*int64(len(txs))
	wait.Until(p.t, func() bool {
		require.LessOrEqual(p.t, p.polls.Load(), most, "the polls do not bring it")
		return !slices.ContainsFunc(txs, func(tx *types.Transaction) bool { return p.engine.Pooled(tx.Hash()) != pooled })
	})
}

// awaitNews returns when the client has begun to send news. From then on the engine has no other source.
func (p *poolRig) awaitNews() {
	p.t.Helper()
	var sent []*types.Transaction
	for !p.sawBodies.Load() || !p.sawHashes.Load() {
		require.Less(p.t, len(sent), 16, "no news")
		tx := p.transfer(3, uint64(len(sent)), 1)
		p.send(tx)
		p.await(true, tx)
		sent = append(sent, tx)
	}
	p.block(sent...)
	p.noContent.Store(true)
}

func (p *poolRig) loseNews(lost bool) {
	p.noBodies.Store(lost)
	p.noHashes.Store(lost)
	p.noLasting.Store(lost)
}

// fills checks what a fill adds to a block.
func (p *poolRig) fills(s engine.Session, opts engine.FillOptions, want ...*types.Transaction) {
	p.t.Helper()
	opts.MaxTime = time.Minute
	res, _, err := s.Fill(ctxFor(p.t), opts)
	require.NoError(p.t, err)
	var got, hashes []common.Hash
	for _, r := range res {
		got = append(got, r.Hash)
	}
	for _, tx := range want {
		hashes = append(hashes, tx.Hash())
	}
	require.Equal(p.t, hashes, got)
}

// block makes the next block, which must take these transactions from the pool.
func (p *poolRig) block(want ...*types.Transaction) {
	p.t.Helper()
	p.await(true, want...)
	s := p.open()
	p.fills(s, engine.FillOptions{}, want...)
	p.seal(s)
}

// The client has the block that funds an account a moment before the engine follows it.
func TestStockPoolSpendAfterFunding(t *testing.T) {
	p, ctx := newPoolRig(t), ctxFor(t)
	p.awaitNews()
	key, err := crypto.ToECDSA(common.Hash{7}.Bytes())
	require.NoError(t, err)
	s := p.open()
	p.execute(s, false, p.raw(p.chain.Tx(0, &types.DynamicFeeTx{To: new(crypto.PubkeyToAddress(key.PublicKey)), Gas: params.TxGas, Value: big.NewInt(params.Ether)})))
	funding, err := s.Seal(ctx)
	require.NoError(t, err)
	hash := funding.ExecutionPayload.BlockHash
	require.NoError(t, p.engine.Insert(ctx, hash))
	require.NoError(t, p.engine.Client.SetHead(ctx, hash, common.Hash{}, common.Hash{}))

	spend := types.MustSignNewTx(key, types.LatestSigner(p.chain.Genesis.Config), &types.DynamicFeeTx{
		ChainID: p.chain.Rollup.L2ChainID, To: new(to(1)), Gas: params.TxGas, GasTipCap: big.NewInt(1), GasFeeCap: big.NewInt(params.GWei),
	})
	wait.Until(t, func() bool { return p.submit(spend) == nil }, "the client's pool follows its head")
	p.block(spend)
}

// untimed disables the first timeout that is derived from it: package context sets no timer if the parent ends earlier.
type untimed struct {
	context.Context
	asked atomic.Bool
}

func (u *untimed) Deadline() (time.Time, bool) { return time.Time{}, !u.asked.Swap(true) }

// A fill takes what the client has accepted just before, although nothing has polled for it. Here its short wait for the
// news has no end.
func TestStockPoolFillAsksForNews(t *testing.T) {
	p := newPoolRig(t)
	p.awaitNews()
	stays := p.transfer(1, 0, 1) // an empty pool may be idle, and is then not asked
	require.NoError(t, p.engine.SetMinTip(big.NewInt(2)))
	p.send(stays)
	p.await(true, stays)
	var filter string
	require.NoError(t, p.client.Call(&filter, "eth_newPendingTransactionFilter"))
	for nonce := range uint64(3) { // a regular poll happens to bring one in fifty
		s, tx := p.open(), p.transfer(0, nonce, 2)
		p.send(tx)
		wait.Until(t, func() bool {
			var told []common.Hash
			return p.client.Call(&told, "eth_getFilterChanges", filter) == nil && slices.Contains(told, tx.Hash())
		}, "op-geth announces in the background")
		res, _, err := s.Fill(&untimed{Context: ctxFor(t)}, engine.FillOptions{})
		require.NoError(t, err)
		require.Len(t, res, 1)
		p.seal(s)
	}
}

// A voter opens its next block up to a slot after the client's pool has dropped the last one's transactions. That is no
// reason to read the whole pool.
func TestStockPoolIsNotCopiedAfterEachBlock(t *testing.T) {
	p, ctx := newPoolRig(t), ctxFor(t)
	p.awaitNews()
	s, tx := p.open(), p.transfer(0, 0, 1)
	p.send(tx)
	p.await(true, tx)
	p.fills(s, engine.FillOptions{}, tx)
	block, err := s.Seal(ctx)
	require.NoError(t, err)
	require.NoError(t, p.engine.Insert(ctx, block.ExecutionPayload.BlockHash))
	require.NoError(t, p.engine.Client.SetHead(ctx, block.ExecutionPayload.BlockHash, common.Hash{}, common.Hash{}))
	polls, copies := p.polls.Load(), p.copies.Load()
	wait.Until(t, func() bool {
		if now := p.copies.Load(); now != copies {
			polls, copies = p.polls.Load(), now
		}
		return p.polls.Load() >= polls+6
	}, "six polls in a row without a copy")
}

// op-reth announces only the hashes of transactions that have waited for a nonce.
func TestStockPoolNoncesOutOfOrder(t *testing.T) {
	p := newPoolRig(t)
	p.awaitNews()
	p.noBodies.Store(true)
	p.noLasting.Store(true) // it answers only after a block
	first, second, third := p.transfer(0, 0, 1), p.transfer(0, 1, 1), p.transfer(0, 2, 1)
	p.send(third, second)
	p.block()
	p.send(first)
	p.block(first, second, third)
}

func TestStockPoolTips(t *testing.T) {
	p := newPoolRig(t)
	none, low := p.transfer(0, 0, 0), p.transfer(1, 0, 5)
	p.send(none, low)
	p.block(low, none)

	low, enough := p.transfer(0, 1, 5), p.transfer(1, 1, 6)
	require.NoError(t, p.engine.SetMinTip(big.NewInt(6)))
	p.send(low, enough)
	p.await(true, low)
	p.block(enough)
}

func TestStockPoolThrottle(t *testing.T) {
	p := newPoolRig(t)
	txs := []*types.Transaction{p.transfer(0, 0, 1), p.transfer(0, 1, 1), p.transfer(0, 2, 1), p.transfer(0, 3, 1)}
	p.send(txs...)
	p.await(true, txs...)
	p.engine.SetMaxDASize(big.NewInt(99), nil) // a transfer counts as 100 bytes
	p.block()
	p.engine.SetMaxDASize(big.NewInt(100), big.NewInt(150))
	p.block(txs[0])
	p.engine.SetMaxDASize(new(big.Int), new(big.Int))
	p.block(txs[1:]...)
}

func TestStockPoolLostNews(t *testing.T) {
	p := newPoolRig(t)
	p.awaitNews()
	p.noContent.Store(false)
	var burst []*types.Transaction
	for nonce := range uint64(12) {
		lost := nonce%4 == 1
		p.loseNews(lost)
		burst = append(burst, p.transfer(0, nonce, 1))
		p.send(burst[nonce])
		if lost {
			p.await(true, burst[nonce])
		}
	}
	p.block(burst...)
}

// op-geth can miss a transaction in the filters of both the poll before it and the poll after it. No count shows that of a
// replacement.
func TestStockPoolNewsBetweenFilters(t *testing.T) {
	p := newPoolRig(t)
	p.awaitNews()
	replaced, replacement := p.transfer(0, 0, 1), p.transfer(0, 0, 10)
	p.send(replaced)
	p.await(true, replaced)
	p.noBodies.Store(true)
	p.noHashes.Store(true)
	p.send(replacement)
	p.block(replacement)
}

// No client tells of evictions.
func TestStockPoolEviction(t *testing.T) {
	p := newPoolRig(t)
	evicted, kept := p.transfer(0, 0, 1), p.transfer(1, 0, 10)
	p.send(evicted, kept)
	p.await(true, evicted, kept)
	p.node.Backend().TxPool().SetGasTip(big.NewInt(5))
	p.await(false, evicted)
	p.block(kept)
}

// The client does not know what the operators have agreed on, so it accepts a replacement. That must not displace the
// agreed transaction, nor hold back its sender.
func TestStockPoolReplacement(t *testing.T) {
	p := newPoolRig(t)
	replaced, agreed, late, next := p.transfer(0, 0, 1), p.transfer(0, 0, 10), p.transfer(0, 0, 100), p.transfer(0, 1, 1)
	p.send(replaced)
	p.await(true, replaced)
	p.send(agreed)
	p.await(true, agreed)
	s := p.open()
	p.fills(s, engine.FillOptions{}, agreed)
	p.result(s)
	require.NoError(t, s.Publish(ctxFor(t), 2))

	p.send(late, next)
	p.await(true, late, next)
	p.fills(s, engine.FillOptions{}, next)
	require.EqualValues(t, p.raw(agreed), p.seal(s).ExecutionPayload.Transactions[1])
	p.await(false, late)
	p.block()
}

// The client keeps a transaction that a fill has rejected, and lists it again.
func TestStockPoolRejected(t *testing.T) {
	p := newPoolRig(t)
	bad, behind := p.transfer(0, 0, 1), p.transfer(0, 1, 1)
	p.send(bad, behind)
	p.await(true, bad, behind)
	s := p.open()
	p.fills(s, engine.FillOptions{Reject: []common.Hash{bad.Hash()}})
	p.seal(s)
	p.loseNews(true)
	other := p.transfer(1, 0, 1) // comes with the whole pool
	p.send(other)
	p.block(other)
	p.noBodies.Store(false)
	p.noLasting.Store(false) // for when op-geth drops it between two filters
	mended := p.transfer(0, 0, 10)
	p.send(mended)
	p.block(mended, behind)
}

// A reorg returns the transactions of the lost block.
func TestStockPoolReorg(t *testing.T) {
	p := newPoolRig(t)
	p.block()
	fork, tx := p.head(), p.transfer(0, 0, 1)
	p.send(tx)
	p.block(tx)
	p.await(false, tx)
	p.seal(p.openOn(p.e, fork))
	p.block(tx)
}

// The first transaction after a quiet time ends the rest, and so does a lost connection.
func TestStockPoolIdleIsNotPolled(t *testing.T) {
	p := newPoolRig(t)
	rest := func() (polls int64) {
		wait.Until(t, func() bool {
			polls = p.polls.Load()
			p.block()
			time.Sleep(1500 * time.Millisecond) // of more than two polls
			return p.polls.Load() == polls
		}, "the polls end")
		return polls
	}
	tx := p.transfer(0, 0, 1)
	hangUp := func() { p.last.Load().CloseNow() } // the subscription has the newest connection
	for _, wake := range []func(){hangUp, func() { p.send(tx) }} {
		polls := rest()
		wake()
		require.Eventually(t, func() bool { return p.polls.Load() > polls+1 }, 50*time.Second, 5*time.Millisecond, "at rest, two polls take a minute")
	}
	p.fills(p.open(), engine.FillOptions{}, tx)
}
