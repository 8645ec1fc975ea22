package synccall_test

import (
	"context"
	"maps"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// byProxies returns steps of a chain's actor that reach other chains by the second router's proxies, as unmodified contracts do.
func byProxies(chain uint64, steps ...step) []step {
	steps = slices.Clone(steps)
	for i := range steps {
		if s := &steps[i]; s.kind >= opCall {
			s.inner = byProxies(s.to.chain, s.inner...)
			if s.to.chain != chain {
				s.to = actor{chain, intent.ProxyOfV2(s.to.chain, s.to.Address)}
			}
		}
	}
	return steps
}

// syncItem is a transaction of the user, so many nonces ahead, in which actor a takes steps.
func (w *world) syncItem(ahead uint64, steps ...step) sequence.BundleItem {
	tx := &types.DynamicFeeTx{Nonce: ahead, To: &a.Address, Gas: 2_000_000, Data: call(a, byProxies(chainA, steps...)...).input()}
	return sequence.BundleItem{Chain: sequence.ChainID(chainA), Transaction: w.sign(user, chainA, tx), Sync: true, MayRevert: true}
}

func bundleOf(items ...sequence.BundleItem) *sequence.Bundle {
	return &sequence.Bundle{Expiry: slot + 10, Items: items}
}

// leadBundle is lead for any bundle. A pool that has never seen it must learn the same items from its steps.
func (w *world) leadBundle(bundle *sequence.Bundle) (*bundlepool.Outcome, []sequence.Step) {
	w.t.Helper()
	before, undo := w.results(), w.mark()
	outcome, steps, err := w.attempt().Run(w.ctx, bundle, nil)
	require.NoError(w.t, err)
	if outcome.Kind != bundlepool.Execute {
		require.Equal(w.t, before, w.results(), "a failure leaves no trace")
		return outcome, nil
	}
	led := w.results()
	undo()
	require.NoError(w.t, w.follow(steps))
	require.Equal(w.t, led, w.results())
	pool := w.newLeader().pool
	pool.Agreed([]*sequence.Subblock{{Slot: slot, Steps: steps}}, nil)
	require.True(w.t, slices.EqualFunc(outcome.Result.Items, must(pool.Status(bundle.Hash())).Items, func(x, y bundlepool.ItemResult) bool {
		return x.Item == y.Item && x.Chain == y.Chain && x.TxHash == y.TxHash
	}))
	return outcome, steps
}

// leader builds subblocks from a pool.
type leader struct {
	*builder.Builder
	w    *world
	pool *bundlepool.Pool
}

func (w *world) newLeader() *leader {
	ids, now := slices.Sorted(maps.Keys(w.blocks)), clock.NewDeterministicClock(time.Unix(int64(slot), 0))
	cfg := bundlepool.DefaultConfig(ids...)
	cfg.Credit = credit.NewBook(func() time.Time { return time.Unix(int64(slot), 0) })
	cfg.Storage = func(sequence.ChainID, common.Address, []common.Hash) []common.Hash {
		return []common.Hash{{}, common.BigToHash(wide(funds))} // an unused nonce, and a deposit
	}
	cfg.Signed = func(in *intent.Intent, account common.Address, signature []byte) bool {
		return dryrun.Accepts(w.ctx, w.session(chainA), in, account, signature)
	}
	l := &leader{w: w, pool: bundlepool.New(cfg, testflags.Log(w.t))}
	l.pool.Advance(slot)
	l.pool.SetProtocol(protocol.V4)
	l.pool.SetSyncChains(ids)
	l.Builder = builder.New(builder.Config{
		Bundles: l.pool, Relayer: w.relayer, Relays: relay.DefaultPolicy(), Refunds: refund.Off{}, Fills: engine.Priority, Failsafe: func() bool { return false },
		Clock: leaping{now}, Log: testflags.Log(w.t), Metrics: uncounted{},
	})
	l.Credit = cfg.Credit
	return l
}

// agree builds a subblock on some chains, has a voter check it, and tells the pool.
func (l *leader) agree(on ...uint64) *builder.Order {
	w, now := l.w, l.Clock.Now()
	task := builder.Task{
		Slot: slot, Check: w.check, Times: builder.Times{Fill: now.Add(time.Second), Cut: now.Add(2 * time.Second), Rest: time.Second / 2, MinFill: time.Minute},
		Surviving: func(context.Context, common.Hash) ([]builder.Kept, error) { return nil, nil }, SyncChains: w.attempt().SyncChains, Version: protocol.V4,
	}
	for _, id := range on {
		task.Blocks = append(task.Blocks, w.blocks[sequence.ChainID(id)])
	}
	undo := w.mark()
	order := must(l.Build(w.ctx, task))
	led := w.results()
	undo()
	require.NoError(w.t, w.follow(order.Steps))
	require.Equal(w.t, led, w.results())
	l.report(order)
	return order
}

func (l *leader) report(order *builder.Order) {
	sub := &sequence.Subblock{Slot: slot, Steps: order.Steps}
	(&builder.Agreed{Subblock: sub, Order: order, Results: order.Results, Bundles: l.pool, Credit: l.Credit, Log: l.Log}).Report()
}

func (l *leader) status(hash common.Hash) bundlepool.Status { return must(l.pool.Status(hash)) }

func spend(x actor, gas uint64) step { return raw(x, toActor("waste", wide(gas))).catching(bare) }

func TestWhatBecomesOfATransaction(t *testing.T) {
	echo := func(size int) step { return call(b, raw(a, append(toActor("state"), make([]byte, size-4)...))) }
	for name, tc := range map[string]struct {
		steps     []step
		txs       int    // in the blocks
		reason    string // why it reverts
		writesOnB bool
	}{
		"calls nobody":             {steps: []step{write}, txs: 1},
		"reads":                    {steps: []step{read(b)}, txs: 4},
		"writes":                   {steps: []step{call(b, write)}, txs: 4, writesOnB: true},
		"four chains":              {steps: []step{call(b, write, call(c, read(d), call(a, write)))}, txs: 6, writesOnB: true},
		"ether out and home":       {steps: []step{pay(b, ether, 100, write, pay(a, ether, 30))}, txs: 4, writesOnB: true},
		"a callback refuses ether": {steps: []step{call(b, write, pay(a, ether, 30, revert).catching(bare))}, txs: 4, writesOnB: true},
		"much remote gas":          {steps: []step{call(b, write, spend(b, 3_000_000))}, txs: 4, writesOnB: true},
		"16 calls":                 {steps: slices.Repeat([]step{call(b, write)}, 16), txs: 4, writesOnB: true},
		"a remote revert":          {steps: []step{call(b, write, revert)}, txs: 4, reason: "0x"},
		"reverts after it":         {steps: []step{call(b, write), revert}, txs: 1, reason: "reverted"},
		"17 calls":                 {steps: slices.Repeat([]step{call(b, write)}, 17), txs: 1, reason: "more than 16 calls"},
		"too much remote gas":      {steps: []step{call(b, write, spend(b, 6_000_000))}, txs: 1, reason: "TooLittleGas"},
		"too many bytes":           {steps: []step{call(b, call(b, raw(a, make([]byte, 17<<10))))}, txs: 1, reason: "bytes, expected at most"},
		"many bytes":               {steps: []step{echo(4 << 10)}, txs: 4},
		"catches an abort":         {steps: []step{write, call(a, call(b, write), revert).catching(bare)}, txs: 1},
		"and calls again":          {steps: []step{call(a, call(b, write), revert).catching(bare), call(c)}, txs: 1, reason: "caught a revert"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			outcome, steps := w.leadBundle(bundleOf(w.syncItem(0, tc.steps...)))
			require.Len(t, steps, tc.txs, "%+v", outcome.Result)
			require.Equal(t, tc.writesOnB, w.state(b).Sign() != 0)
			own := outcome.Result.Items[min(tc.txs-1, sequence.BracketUser)]
			require.Equal(t, tc.reason == "", own.Status == 1, own.RevertReason)
			require.Contains(t, own.RevertReason, tc.reason)
		})
	}
}

func TestOnlyAWalletsTransactionSucceedsAlone(t *testing.T) {
	w := newWorld(t)
	aborts := w.syncItem(0, write, call(a, call(b, write), revert).catching(bare))
	withTerms := bundleOf(aborts)
	withTerms.Terms = &sequence.Terms{First: slot}
	for _, bundle := range []*sequence.Bundle{withTerms, bundleOf(aborts, w.syncItem(1, write))} {
		outcome, _ := w.leadBundle(bundle)
		require.Equal(t, bundlepool.Fail, outcome.Kind)
		require.Contains(t, outcome.Result.Failed.Reason, "caught a revert")
	}
}

// A call is for no block. So it may undo a remote write, as quoters do, and make more calls than a transaction.
func TestCallsBeyondTheRulesOfTransactions(t *testing.T) {
	w := newWorld(t)
	ask := func(estimate bool, steps ...step) *synccall.Answer {
		return w.ask(synccall.Query{Call: engine.Call{From: user.Addr, To: a.Address, Data: call(a, byProxies(chainA, steps...)...).input()}, EstimateGas: estimate})
	}
	quote := call(a, call(b, write), revert).catching(bare)
	_, quoted := lastCall(ask(false, quote).ReturnData)
	require.Len(t, quoted, 32, "the quoter's own revert")
	_, quoted = lastCall(ask(true, quote).ReturnData)
	require.Equal(t, "NotInExecution", errorName(quoted), "a transaction would run alone")

	reads := func(n int) (out []step) {
		for i := range n {
			out = append(out, step{kind: opRead, to: b, data: slices.Concat(toActor("state"), []byte{byte(i)}), catches: bare})
		}
		return out
	}
	page := ask(false, reads(25)...)
	require.True(t, page.Succeeded, page.Reason)
	ok, _ := lastCall(page.ReturnData)
	require.True(t, ok)
	require.Contains(t, ask(false, reads(100)...).Reason, "make fewer calls", "and not what its catches make of that")
}

func TestBracketsInABundle(t *testing.T) {
	w := newWorld(t)
	message := raw(b, toActor("addByMessage", wide(chainC), c.Address, wide(1), wide(0)))
	bundle := bundleOf(w.syncItem(0, call(b, write)), w.syncItem(1, write), w.syncItem(2, call(c), message),
		sequence.BundleItem{Chain: sequence.ChainID(chainC)}, w.syncItem(3, read(c)), w.syncItem(4, revert))
	bundle.Items[5].MayRevert = false
	outcome, _ := w.leadBundle(bundle)
	require.Equal(t, 5, outcome.Result.Failed.Item, "all chains that it has reached are rolled back")

	bundle.Items = bundle.Items[:5]
	bundle.Items[0].MayRevert = false
	bundle.Terms = &sequence.Terms{Logs: []sequence.RequiredLog{{Address: predeploys.CrossL2InboxAddr}}}
	outcome, _ = w.leadBundle(bundle)
	require.Contains(t, outcome.Result.Failed.Reason, "required log", "those of carriers do not count")

	bundle.Terms = nil
	undo := w.mark()
	outcome, steps := w.leadBundle(bundle)
	require.Len(t, steps, 4+1+5+1+4)
	require.NotZero(t, w.state(c).Sign(), "the message that a remote callee has sent")
	undo()

	for name, survives := range map[string]uint64{"home": chainA, "a join": chainB} {
		var kept []builder.Kept
		for _, it := range outcome.Result.Items {
			if uint64(it.Chain) == survives {
				kept = append(kept, builder.Kept{ItemResult: it, Slot: slot})
			}
		}
		rest, _, err := w.attempt().Run(w.ctx, bundle, kept)
		require.NoError(t, err)
		require.Contains(t, rest.Result.Failed.Reason, "have yet to be replaced", name)
	}
}

// resigned changes the carrier of a step.
func resigned(t testing.TB, st *sequence.Step, change func(*types.DynamicFeeTx)) {
	tx := enginetest.Decode(t, st.Transactions[0])
	fields := &types.DynamicFeeTx{Nonce: tx.Nonce(), To: tx.To(), Value: tx.Value(), Gas: tx.Gas(), Data: slices.Clone(tx.Data()), AccessList: tx.AccessList()}
	change(fields)
	st.Transactions = [][]byte{must(chains()[uint64(st.Chain)].Tx(slices.Index(accounts, operator), fields).MarshalBinary())}
}

// One more declared message would let a chain mint what another burns only later in the call stack.
func TestCarriersAreExactlyThePlans(t *testing.T) {
	w := newWorld(t)
	sent := w.does(someone, chainC, c.Address, 0, toActor("addByMessage", wide(chainB), b.Address, wide(1), wide(0))).Logs[0]
	declared := enginetest.Decode(t, must(w.relayer.Transaction(sequence.ChainID(chainB), w.session(chainB).Header(), 0, sequence.ChainID(chainC), slot, sent))).AccessList()
	script := pay(b, ether, 100, pay(a, ether, 30))
	for _, bundle := range []*sequence.Bundle{bundleOf(w.syncItem(0, script)), sequence.IntentBundle(intend(call(a, script)))} {
		undo := w.mark()
		_, honest := w.leadBundle(bundle)
		require.NotEmpty(t, honest)
		for i := range honest {
			undo()
			require.Error(t, w.follow(slices.Delete(slices.Clone(honest), i, i+1)), "without step %d", i)
			if !honest[i].Relay {
				continue
			}
			for name, change := range map[string]func(*types.DynamicFeeTx){
				"":         func(*types.DynamicFeeTx) {},
				"an entry": func(tx *types.DynamicFeeTx) { tx.AccessList = append(tx.AccessList, declared...) },
				"more keys": func(tx *types.DynamicFeeTx) {
					tx.AccessList[0].StorageKeys = append(tx.AccessList[0].StorageKeys, declared[0].StorageKeys...)
				},
				"a value": func(tx *types.DynamicFeeTx) { tx.Value = new(big.Int).Add(tx.Value, common.Big1) },
				"padding": func(tx *types.DynamicFeeTx) { tx.Data = append(tx.Data, 0) },
			} {
				undo()
				steps := slices.Clone(honest)
				resigned(t, &steps[i], change)
				if err := w.follow(steps); name == "" {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, "is not the carrier", "step %d with %s", i, name)
				}
			}
		}
		undo()
	}
}

func TestBracketWaitsForTheChainThatItCalls(t *testing.T) {
	for _, order := range []builder.BundleOrder{builder.Arrival, builder.Auction} {
		w := newWorld(t)
		l := w.newLeader()
		l.BundleOrder = order
		first, second := must(l.pool.Add(bundleOf(w.syncItem(0, call(b, write))))), must(l.pool.Add(bundleOf(w.syncItem(1, call(c, write)))))
		for range 3 {
			require.Empty(t, l.agree(chainA, chainC).Steps)
		}
		require.Contains(t, l.status(first).Failure.Reason, "chain 902, which has no block")
		require.EqualValues(t, 1, l.status(first).Attempts)
		w.blocks[sequence.ChainID(chainB)].L1Origin.Number++
		require.Empty(t, l.agree(rollups...).Steps)
		w.blocks[sequence.ChainID(chainB)].L1Origin.Number--
		l.agree(rollups...)
		l.agree(rollups...)
		require.Equal(t, bundlepool.Executed, l.status(first).State)
		require.Equal(t, bundlepool.Executed, l.status(second).State)
		require.Len(t, l.pool.Reserved(sequence.ChainID(chainB), slot), 1, "the join stays out of fills after a reorg")
	}
}

func TestChainsThatTakeNoBrackets(t *testing.T) {
	w := newWorld(t)
	for chain, reason := range map[uint64]string{999: "has not opted in", routerless: "has no router"} {
		w.does(someone, chainA, intent.RouterV2, 0, toRouter("makeProxy", wide(chain), b.Address))
		outcome, steps := w.leadBundle(bundleOf(w.syncItem(0, call(actor{chain, b.Address}))))
		require.Len(t, steps, 1)
		require.Contains(t, outcome.Result.Items[0].RevertReason, reason)
	}
	undo := w.mark()
	bundle := bundleOf(w.syncItem(0, call(b)))
	_, steps := w.leadBundle(bundle)
	undo()
	w.blocks[sequence.ChainID(chainB)].Synchronous = false
	require.ErrorContains(t, w.follow(steps), "has not opted in")

	_, err := bundlepool.Valid(bundle)
	require.ErrorContains(t, err, "cannot be encrypted")
	l := w.newLeader()
	l.pool.SetProtocol(protocol.V2)
	_, err = l.pool.Add(bundle)
	require.ErrorIs(t, err, bundlepool.ErrVersion)
}

func TestWhoPaysForABracket(t *testing.T) {
	w := newWorld(t)
	l := w.newLeader()
	var terms *sequence.Terms
	run := func(tip uint64, steps ...step) bundlepool.Status {
		tx := &types.DynamicFeeTx{To: &a.Address, Gas: 2_000_000, GasTipCap: wide(tip), GasFeeCap: wide(1e13), Data: call(a, byProxies(chainA, steps...)...).input()}
		bundle := bundleOf(sequence.BundleItem{Chain: sequence.ChainID(chainA), Transaction: w.sign(user, chainA, tx), Sync: true, MayRevert: true})
		bundle.Terms = terms
		hash := must(l.pool.Add(bundle))
		l.agree(rollups...)
		return l.status(hash)
	}
	heavy := call(b, spend(b, 3_000_000))
	l.Relays.CapsCarriers = true
	require.Contains(t, run(1, heavy).Failure.Reason, "this operator pays for 2000000")
	require.Equal(t, bundlepool.Executed, run(1e12, heavy).State)

	const full = 60_000_000
	l.Credit.Earn(credit.Work{user.Addr: full})
	spent := func() uint64 { return l.Credit.Uncovered(credit.Attempts, credit.Work{user.Addr: full}) }
	require.Equal(t, bundlepool.Executed, run(1, call(b, call(a)), read(c)).State)
	require.Zero(t, spent())
	require.Len(t, run(1, heavy, revert).Items, 1)
	require.Zero(t, spent(), "a wallet's receipt pays for its search")

	terms = &sequence.Terms{First: 1} // so it is no wallet's
	require.Equal(t, bundlepool.Executed, run(1, call(b, call(a)), read(c)).State)
	require.Zero(t, spent())
	require.Len(t, run(1, heavy, revert).Items, 1)
	require.Greater(t, spent(), uint64(3_000_000), "a bundle's cheap receipt does not pay for a long search")
}

func TestAdvanceBeyondTheRelayersBalance(t *testing.T) {
	w := newWorld(t)
	w.relayer = must(relay.New(must(crypto.GenerateKey()), relay.Config{}))
	outcome, _ := w.leadBundle(bundleOf(w.syncItem(0, call(b, pay(a, ether, 30)))))
	require.Equal(t, bundlepool.Retry, outcome.Kind, "another leader may be richer")
	require.Contains(t, outcome.Result.Failed.Reason, "30 wei come home")
}

func (w *world) ask(q synccall.Query) *synccall.Answer {
	place := func(_ context.Context, chain uint64) (synccall.Place, error) {
		logs, _ := w.check.Logs(sequence.ChainID(chain))
		return synccall.Place{Chain: chain, Number: w.session(chain).Header().Number, LogIndex: uint32(logs)}, nil
	}
	q.Call.User, q.Call.Gas = true, 16_000_000
	d := &synccall.Discovery{Subject: synccall.Subject{Tx: &q.Call}, From: synccall.Simulator, Reach: place}
	d.Plan = synccall.Plan{Time: uint64(slot), Places: []synccall.Place{must(place(w.ctx, chainA))}}
	d.Probe = func(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error) {
		return engine.Probe(ctx, w.session(chain), call)
	}
	return must(d.Answer(w.ctx, q, bundlepool.RevertReason))
}

func TestEstimatedGasSuffices(t *testing.T) {
	w := newWorld(t)
	w.include(chainA, w.sign(sponsor, chainA, &types.DynamicFeeTx{Gas: 200_000, Data: common.FromHex("600e8060095f395ff3" + "622625a05a10600a57005b5f5ffd")}))
	guard := raw(actor{chainA, crypto.CreateAddress(sponsor.Addr, 0)}, []byte{1}) // require(gasleft() >= 2_500_000)
	for name, steps := range map[string][]step{
		"a write":                 {call(b, write)},
		"a check of gasleft":      {guard, call(b, write)},
		"a callback that fails":   {call(b, write, call(a, spend(a, 200_000), revert).catching(bare))},
		"little here, much there": {call(b, write, spend(b, 2_000_000)), call(b), call(b)},
	} {
		undo := w.mark()
		data := call(a, byProxies(chainA, steps...)...).input()
		answer := w.ask(synccall.Query{Call: engine.Call{From: user.Addr, To: a.Address, Data: data}, EstimateGas: true, Trace: true})
		require.True(t, answer.Succeeded && answer.Remote, "%s: %s", name, answer.Reason)
		require.Less(t, answer.Gas, uint64(4_000_000), name)
		require.True(t, slices.ContainsFunc(answer.Trace.Calls, func(f client.Frame) bool { return f.ChainID != nil && f.To == b.Address }), name)
		raw := w.sign(user, chainA, &types.DynamicFeeTx{To: &a.Address, Gas: answer.Gas, Data: data})
		outcome, _ := w.leadBundle(bundleOf(sequence.BundleItem{Chain: sequence.ChainID(chainA), Transaction: raw, Sync: true}))
		require.Nil(t, outcome.Result.Failed, name)
		undo()
	}
}

func TestConstructorCallsAnotherChain(t *testing.T) {
	w := newWorld(t)
	// mstore(0, selector); require(call(gas, proxy, 0, 28, 4, 0, 0))
	code := slices.Concat([]byte{0x63}, toActor("state"), common.FromHex("5f525f5f6004601c5f73"), intent.ProxyOfV2(chainB, b.Address).Bytes(), common.FromHex("5af1602957fe5b"))
	answer := w.ask(synccall.Query{Call: engine.Call{From: user.Addr, Create: true, Data: code}, EstimateGas: true})
	require.Equal(t, []uint64{chainA, chainB}, answer.Chains)
	raw := w.sign(user, chainA, &types.DynamicFeeTx{Gas: answer.Gas, Data: code})
	_, steps := w.leadBundle(bundleOf(sequence.BundleItem{Chain: sequence.ChainID(chainA), Transaction: raw, Sync: true}))
	require.Len(t, steps, 4)
}

// A check of slippage comes after the remote write, so it leaves no plan. Wallets still have to decode its error.
func TestAnswerHasTheContractsOwnError(t *testing.T) {
	w := newWorld(t)
	for _, steps := range [][]step{{call(b, revert)}, {call(b, write), revert}, {call(b, call(c, write), revert)}} {
		answer := w.ask(synccall.Query{Call: engine.Call{From: user.Addr, To: a.Address, Data: call(a, byProxies(chainA, steps...)...).input()}})
		require.False(t, answer.Succeeded || answer.Aborted)
		require.Len(t, answer.ReturnData, 32)
	}
}

// A full block that it only calls into holds a bracket back, without an attempt in every subblock.
func TestBracketsInFullBlocks(t *testing.T) {
	w := newWorld(t)
	l, there := w.newLeader(), w.blocks[sequence.ChainID(chainB)]
	session := there.Session
	there.Session = contested{session, 10_000 * params.GWei}
	var last common.Hash
	for nonce := range uint64(3) {
		last = must(l.pool.Add(bundleOf(w.syncItem(nonce, call(b, write)))))
	}
	l.agree(rollups...)
	require.Equal(t, bundlepool.Pending, l.status(last).State)
	require.Empty(t, l.agree(chainA).Bundles, "it knows which chain they need")
	there.Session = contested{session, 100}
	steps := l.agree(rollups...).Steps
	require.Equal(t, bundlepool.Executed, l.status(last).State)
	require.EqualValues(t, 101, enginetest.Decode(t, steps[len(steps)-1].Transactions[0]).GasTipCap().Int64())
}

func TestTipPaysForCarriers(t *testing.T) {
	w := newWorld(t)
	l := w.newLeader()
	l.Relays.SenderGas, l.Relays.CapsCarriers = 1, true
	send := func(value uint64) bundlepool.State {
		// pop(call(gas, router, callvalue, tip())); pop(call(gas, proxy, 0, state()))
		invoke := func(to common.Address, data []byte, value vm.OpCode) []byte {
			return slices.Concat([]byte{0x63}, data, common.FromHex("5f525f5f6004601c"), []byte{byte(value), 0x73}, to[:], common.FromHex("5af150"))
		}
		code := append(invoke(intent.RouterV2, crypto.Keccak256([]byte("tip()"))[:4], vm.CALLVALUE), invoke(intent.ProxyOfV2(chainB, b.Address), toActor("state"), vm.PUSH0)...)
		raw := w.sign(user, chainA, &types.DynamicFeeTx{Gas: 300_000, GasTipCap: common.Big1, Value: wide(value), Data: code})
		hash := must(l.pool.Add(bundleOf(sequence.BundleItem{Chain: sequence.ChainID(chainA), Transaction: raw, Sync: true})))
		l.agree(rollups...)
		return l.status(hash).State
	}
	require.Equal(t, bundlepool.Failed, send(1))
	require.Equal(t, bundlepool.Executed, send(params.Ether/10))
}

// What an operator lacks holds up no cancellation, and costs the sender no credit.
func TestLeaderThatCannotBracket(t *testing.T) {
	for reason, hinder := range map[string]func(*leader){
		"the failsafe is on": func(l *leader) { l.Failsafe = func() bool { return true } },
		"no relayer key":     func(l *leader) { l.Relayer = nil },
		"insufficient funds": func(l *leader) { l.Relayer = must(relay.New(must(crypto.GenerateKey()), relay.Config{})) },
	} {
		w := newWorld(t)
		l := w.newLeader()
		hinder(l)
		l.Credit.Earn(credit.Work{user.Addr: 30e6})
		plain, remote := must(l.pool.Add(bundleOf(w.syncItem(0, write)))), must(l.pool.Add(bundleOf(w.syncItem(1, call(b)))))
		l.agree(rollups...)
		l.agree(rollups...)
		require.Equal(t, bundlepool.Executed, l.status(plain).State)
		require.Contains(t, l.status(remote).Failure.Reason, reason)
		require.EqualValues(t, 1, l.status(remote).Attempts)
		require.Zero(t, l.Credit.Uncovered(credit.Attempts, credit.Work{user.Addr: 60e6}))
	}
}
