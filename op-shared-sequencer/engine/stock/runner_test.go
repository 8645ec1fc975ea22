package stock

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// Contracts that read what no cache has.
var (
	wide       = common.Address{0xc0, 1} // 7,800 slots, whose keys depend on the block's number
	deep       = common.Address{0xc0, 2} // 500 slots, each named by the one before
	deepByTime = common.Address{0xc0, 3} // 100 such slots, from a start that depends on the block's number and time
	rerouted   = common.Address{0xc0, 4} // 300 such slots. A call with data redirects the way through them, five times
	shallow    = common.Address{0xc0, 5} // 3 such slots, from a start in the call's data
	accounts   = common.Address{0xc0, 6} // 2,000 balances, of addresses that depend on the block's number
)

func word(i int) common.Hash { return common.BigToHash(big.NewInt(int64(i))) }

// walker is a contract in which each slot names the next. It walks from the slot that start leaves on the stack.
func walker(start string, steps, slots int) types.Account {
	a := types.Account{Nonce: 1, Balance: new(big.Int), Storage: map[common.Hash]common.Hash{}}
	for i := range slots {
		a.Storage[word(i+1)] = word(i + 2)
	}
	a.Code = slices.Concat(common.FromHex(start), bytes.Repeat([]byte{byte(vm.SLOAD)}, steps), common.FromHex("5f5260205fa000")) // logs the end
	return a
}

func coldChain() *enginetest.Chain {
	chain := enginetest.NewChain(901, 4)
	alloc := chain.Genesis.Alloc
	alloc[wide] = types.Account{Nonce: 1, Balance: new(big.Int), Code: enginetest.ReadsByBlock(vm.SLOAD, 7800)}
	alloc[accounts] = types.Account{Nonce: 1, Balance: new(big.Int), Code: enginetest.ReadsByBlock(vm.BALANCE, 2000)}
	alloc[deep] = walker("6001", 500, 500)
	// 1 + 200 × (number + time - the genesis' time)
	alloc[deepByTime] = walker(fmt.Sprintf("67%016x4203430160c802600101", chain.Genesis.Timestamp), 100, 3000)
	alloc[shallow] = walker("5f35", 3, 1000)
	a := walker("36610200576001", 300, 1300) // with data, it jumps to 0x200
	a.Code = append(common.RightPadBytes(a.Code, 0x200), byte(vm.JUMPDEST))
	for i := range 5 {
		a.Code = append(a.Code, common.FromHex(fmt.Sprintf("61%04x61%04x55", 200*(i+1), 200*i+40))...)
	}
	alloc[rerouted] = a
	return chain
}

// coldBench is an Engine whose requests for state are counted.
type coldBench struct {
	*bench
	inSlot context.Context // marks the requests of a call
	marked atomic.Int64
	all    atomic.Int64
}

// newColdBench has a client without the given methods.
func newColdBench(t *testing.T, without ...string) *coldBench {
	return newColdBenchOn(t, coldChain(), without...)
}

func newColdBenchOn(t *testing.T, chain *enginetest.Chain, without ...string) *coldBench {
	cfg := startClient(t, chain)
	client, err := url.Parse(cfg.Public)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(client)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	b := &coldBench{inSlot: rpc.NewContextWithHeaders(t.Context(), http.Header{"In-Slot": {"1"}})}
	cfg.Public = serve(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		for _, method := range without {
			body = bytes.ReplaceAll(body, []byte(method), []byte(method[:len(method)-1]+"X"))
		}
		if req.Header.Get("In-Slot") != "" {
			b.marked.Add(1)
		}
		if !bytes.Contains(body, []byte("txpool_")) {
			b.all.Add(1)
		}
		req.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, req)
	}))
	b.bench = newBench(t, chain, cfg)
	b.seal(b.run(nil, chain.Transfer(3, 0, enginetest.Recipient(1)))) // reads what every transaction needs
	return b
}

func (b *coldBench) call(nonce uint64, to common.Address, data ...byte) []byte {
	return b.chain.Call(0, nonce, to, data, params.MaxTxGas)
}

// trips returns the round trips of a call, whose transactions must succeed.
func (b *coldBench) trips(call func(ctx context.Context) ([]engine.TxResult, error)) int {
	before := b.marked.Load()
	res, err := call(b.inSlot)
	require.NoError(b.t, err)
	require.NotEmpty(b.t, res)
	for _, r := range res {
		require.NoError(b.t, r.Err)
		require.True(b.t, r.Succeeded())
	}
	return int(b.marked.Load() - before)
}

func (b *coldBench) execute(s engine.Session, txs ...[]byte) int {
	return b.trips(func(ctx context.Context) ([]engine.TxResult, error) { return s.Execute(ctx, txs, false) })
}

func (b *coldBench) include(s engine.Session, tx []byte) int {
	return b.trips(func(ctx context.Context) ([]engine.TxResult, error) {
		r, err := s.Include(ctx, tx)
		return []engine.TxResult{r}, err
	})
}

func (b *coldBench) fill(s engine.Session) int {
	return b.trips(func(ctx context.Context) ([]engine.TxResult, error) {
		res, _, err := s.Fill(ctx, engine.FillOptions{})
		return res, err
	})
}

// send returns when a fill can take the transaction.
func (b *coldBench) send(tx []byte) {
	var hash common.Hash
	require.NoError(b.t, b.public.CallContext(b.t.Context(), &hash, "eth_sendRawTransaction", hexutil.Bytes(tx)))
	b.await(func() bool {
		return b.Pooled(hash) && len(b.unread.list()) == 0
	})
}

func (b *coldBench) await(done func() bool) {
	wait.Until(b.t, done)
}

// atMost logs a count of round trips, and bounds it.
func (b *coldBench) atMost(most, trips int, what string) {
	b.t.Helper()
	b.t.Logf("%s: %d round trips", what, trips)
	require.LessOrEqual(b.t, trips, most, what)
}

// However a transaction gets into a block, its reads cost few round trips there. The client makes each block, and so checks
// the results.
func TestColdReads(t *testing.T) {
	t.Parallel()
	b := newColdBench(t)
	require.NoError(t, (&examination{public: b.public, head: b.head()}).traces(t.Context()))

	tx := b.call(0, wide)
	b.send(tx)
	s := b.run(nil)
	b.atMost(0, b.fill(s), "7,800 reads from the pool, read ahead for this block")
	b.seal(s)

	s = b.run(nil)
	b.atMost(6, b.execute(s, b.call(1, wide)), "7,800 reads at a follower")
	b.atMost(10, b.execute(s, b.call(2, accounts)), "2,000 accounts")
	b.seal(s)

	s = b.run(nil)
	b.atMost(6, b.include(s, b.call(3, wide)), "7,800 reads in a bundle")
	b.atMost(12, b.include(s, b.call(4, deepByTime)), "100 dependent reads, by number and time")
	b.atMost(12, b.execute(s, b.call(5, deep)), "500 dependent reads")
	b.execute(s, b.call(6, rerouted, 1))
	b.atMost(25, b.include(s, b.call(7, rerouted)), "300 reads that depend on the block's changes")
	var txs [][]byte
	for i := range 200 {
		txs = append(txs, b.chain.Call(1, uint64(i), shallow, word(1+4*i).Bytes(), 100_000))
	}
	b.atMost(25, b.execute(s, txs...), "200 transactions with 3 dependent reads")
	b.seal(s)

	var deposits [][]byte
	for i, to := range []common.Address{wide, deepByTime} {
		raw, err := types.NewTx(&types.DepositTx{SourceHash: word(i + 1), From: common.Address{0xd0}, To: &to, Gas: 17_000_000 >> (4 * i)}).MarshalBinary()
		require.NoError(t, err)
		deposits = append(deposits, raw)
	}
	before := b.all.Load() // Open takes no context for its reads, so this counts those in the background too
	s = b.run(deposits)
	b.atMost(40, int(b.all.Load()-before), "both kinds in deposits")
	for _, r := range s.Forced() {
		require.True(t, r.Succeeded())
	}
	b.seal(s)
}

// A transaction that has missed the block for which it was read is read again for the next, before a fill comes.
func TestColdInNextBlock(t *testing.T) {
	t.Parallel()
	b := newColdBench(t)
	tx := b.chain.Call(0, 0, wide, nil, 2_000_000) // runs out of gas, after 900 reads
	b.send(tx)
	b.seal(b.run(nil))
	s := b.run(nil)
	b.await(func() bool {
		b.cold.mu.RLock()
		defer b.cold.mu.RUnlock()
		watched := b.cold.txs[coldKey{hash: enginetest.Decode(t, tx).Hash()}]
		return watched != nil && watched.read == s.Header().Number
	})
	res, _, err := s.Fill(b.inSlot, engine.FillOptions{})
	require.NoError(t, err)
	require.Len(t, res, 1)
	require.Zero(t, b.marked.Load())
	b.seal(s)
}

// A client with only the oldest methods cannot tell keys that depend both on one another and on the block. Such a
// transaction waits until it is read, unless it has to run.
func TestTooCold(t *testing.T) {
	t.Parallel()
	b := newColdBench(t, "debug_traceCall", "eth_getStorageValues")
	s := b.run(nil)
	b.atMost(16, b.execute(s, b.call(0, deep)), "500 dependent reads, by an access list")

	tx, was := b.call(1, deepByTime), b.result(s)
	before := b.marked.Load()
	r, err := s.Include(b.inSlot, tx)
	require.NoError(t, err)
	require.ErrorIs(t, r.Err, engine.ErrCold)
	require.True(t, engine.MayFitLater(r.Err))
	b.atMost(45, int(b.marked.Load()-before), "until a bundle is left out")
	require.Equal(t, was, b.result(s))
	b.await(func() bool { return !b.cold.waits(enginetest.Decode(t, tx), false, s.Header().Number) })
	b.atMost(0, b.include(s, tx), "when it is warm")
	b.seal(s)

	s = b.run(nil)
	b.execute(s, b.call(2, deepByTime))
	b.seal(s)

	// A fill that is out of time leaves it out after one batch, and takes it when it is warm.
	s = b.run(nil)
	pooled := enginetest.Decode(t, b.call(3, deepByTime))
	require.NoError(t, b.mirror.hold(pooled, &held{})) // not read ahead
	before = b.marked.Load()
	res, _, err := s.Fill(engine.Hurried(b.inSlot, func() bool { return true }), engine.FillOptions{})
	require.NoError(t, err)
	require.Empty(t, res)
	b.atMost(10, int(b.marked.Load()-before), "until a late fill leaves it out")
	b.await(func() bool { return !b.cold.waits(pooled, true, s.Header().Number) })
	b.atMost(0, b.fill(s), "when it is warm")

	// A large batch is not begun late.
	r, err = s.Include(engine.Hurried(b.inSlot, func() bool { return true }), b.chain.Call(1, 0, wide, nil, 1_000_000))
	require.NoError(t, err)
	require.ErrorIs(t, r.Err, engine.ErrCold)
	b.seal(s)
}

func (b *coldBench) result(s engine.Session) any {
	r, err := s.Result(b.t.Context())
	require.NoError(b.t, err)
	return r
}

// A transaction that is too cold again and again is tried less and less often, but never given up.
func TestColdPauses(t *testing.T) {
	c, tx := newCold(), types.NewTx(&types.LegacyTx{})
	var tried []uint64
	for block := uint64(1); block < 200; block++ {
		if next := c.next(block); next != nil {
			c.done(next, block, 0)
		}
		if !c.waits(tx, false, block) {
			tried = append(tried, block)
			c.putOff(tx, false, block)
		}
	}
	require.Equal(t, []uint64{1, 2, 3, 5, 9, 17, 33, 65, 129, 193}, tried)

	c = newCold()
	c.putOff(tx, false, 1)
	require.True(t, c.waits(tx, false, coldBlocks))
	require.False(t, c.waits(tx, true, 1), "a bundle does not keep it out of fills")
	require.False(t, c.waits(tx, false, 1+coldBlocks), "others have kept the background busy")

	c = newCold()
	c.watch(tx, 1)
	require.False(t, c.waits(tx, true, 1))
	require.True(t, c.waits(tx, true, 2), "it has read much, so the background comes first")
	require.False(t, c.waits(tx, false, 2), "but not before a bundle")
	c.done(c.next(2), 2, manyValues)
	require.False(t, c.waits(tx, true, 2))
	c.done(c.next(3), 3, 0)
	require.False(t, c.waits(tx, true, 4), "its keys stay the same")
}

// Reading ahead trusts the rehearsals of a function only while they find all.
func TestManyCallsAreReadAhead(t *testing.T) {
	t.Parallel()
	b := newColdBench(t)
	var raw [][]byte
	var txs []*types.Transaction
	call := func(to common.Address, key int, gas uint64) {
		raw = append(raw, b.chain.Call(1, uint64(len(raw)), to, word(key).Bytes(), gas))
		txs = append(txs, new(types.Transaction))
		require.NoError(t, txs[len(txs)-1].UnmarshalBinary(raw[len(raw)-1]))
	}
	for i := range 100 {
		call(shallow, 1+4*i, 100_000)
	}
	for i := range 100 {
		call(shallow, 2000+i, 100_000) // an empty slot: a rehearsal is exact
	}
	call(deep, 0, params.MaxTxGas)
	call(deepByTime, 0, 300_000)
	b.ReadAhead(t.Context(), txs)
	b.atMost(0, b.execute(b.run(nil), raw...), "all were read ahead")
}

// Reading ahead passes over the light calls of a function that has missed nothing. The block still gets them right.
func TestWarmCallsAreNotRehearsed(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		warmCalls int
		gas       uint64
		read      bool
	}{
		"after a few warm calls": {enoughRuns - 1, 100_000, true},
		"after many":             {2 * enoughRuns, 100_000, false},
		"a heavy call":           {2 * enoughRuns, 1_000_000, true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newColdBench(t)
			b.seal(b.run(nil, b.call(0, shallow, word(1).Bytes()...)))
			raw := [][]byte{b.call(1, deep)} // its misses begin the rehearsals
			for i := range tc.warmCalls {
				raw = append(raw, b.chain.Call(1, uint64(i), shallow, word(1).Bytes(), 100_000))
			}
			raw = append(raw, b.chain.Call(2, 0, shallow, word(2000).Bytes(), tc.gas))
			var txs []*types.Transaction
			for _, tx := range raw {
				txs = append(txs, enginetest.Decode(t, tx))
			}
			b.ReadAhead(t.Context(), txs)
			s := b.run(nil)
			require.Equal(t, tc.read, b.execute(s, raw...) == 0)
			b.seal(s)
		})
	}
}
