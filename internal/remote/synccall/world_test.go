package synccall_test

import (
	"context"
	"maps"
	"math/big"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/stretch"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const slot = sequence.Slot(enginetest.GenesisTime + 2)

// world is a slot in which every chain has an open block.
type world struct {
	t       testing.TB
	ctx     context.Context
	blocks  map[sequence.ChainID]*builder.Block
	check   *executor.Slot
	relayer *relay.Relayer
	way     way
	logs    map[uint64][]*types.Log // of what execute has included
}

// noHistory has no messages before the slot.
type noHistory struct{ executor.History }

func (noHistory) Contains(sequence.ChainID, eth.BlockID, messages.ContainsQuery) error {
	return executor.ErrNoSuchMessage
}

func (noHistory) Head(sequence.ChainID) (eth.BlockRef, bool) { return eth.BlockRef{}, false }

func newWorld(t testing.TB) *world { return firstIntent.world(t) }

func (y way) world(t testing.TB) *world {
	w := &world{t: t, ctx: context.Background(), blocks: map[sequence.ChainID]*builder.Block{}, relayer: must(relay.New(operator.Key, relay.Config{}))}
	w.way, w.logs = y, map[uint64][]*types.Log{}
	deps := map[eth.ChainID]*depset.StaticConfigDependency{}
	parents := map[sequence.ChainID]eth.BlockID{}
	cfg := executor.Config{History: noHistory{}}
	for _, ch := range y.chains() {
		deps[ch.ID.ID()], parents[ch.ID] = &depset.StaticConfigDependency{}, ch.head.ID()
		cfg.Chains = append(cfg.Chains, executor.ChainConfig{ID: ch.ID, BlockTime: 1, InteropTime: new(uint64), GenesisTime: enginetest.GenesisTime})
		s, err := ch.engine.Open(w.ctx, ch.head.ID(), ch.Attributes(ch.head))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Discard(w.ctx)) })
		w.blocks[ch.ID] = &builder.Block{Chain: ch.ID, Session: s, Synchronous: true}
	}
	cfg.DependencySet = must(depset.NewStaticConfigDependencySet(deps))
	w.check = must(executor.New(cfg)).Begin(slot, parents)
	w.prepareUser()
	return w
}

func (w *world) session(chain uint64) engine.Session {
	return w.blocks[sequence.ChainID(chain)].Session
}

// mark returns a function that takes back all that has happened since.
func (w *world) mark() (undo func()) {
	points := map[engine.Session]engine.Savepoint{}
	for _, b := range w.blocks {
		points[b.Session] = must(b.Session.Savepoint(w.ctx))
	}
	logs, own := w.check.Mark(), maps.Clone(w.logs)
	return func() {
		w.logs = maps.Clone(own)
		for s, p := range points {
			require.NoError(w.t, s.Rollback(w.ctx, p))
			points[s] = must(s.Savepoint(w.ctx))
		}
		require.NoError(w.t, w.check.Rollback(logs))
	}
}

// results commit to all that the rollups' blocks have so far.
func (w *world) results() (out []any) {
	for _, id := range rollups {
		logs, _ := w.check.Logs(sequence.ChainID(id))
		out = append(out, must(w.session(id).Result(w.ctx)), logs)
	}
	return out
}

func (w *world) attempt() *builder.Attempt {
	return &builder.Attempt{Version: protocol.V4, Slot: slot, Blocks: w.blocks, Check: w.check, Relayer: w.relayer, SyncChains: slices.Sorted(maps.Keys(w.blocks))}
}

// lead runs an intent as a leader does, and returns what its calls have returned. A follower must get the same blocks from
// the steps, and a failure must leave no trace.
func (w *world) lead(in *intent.Intent) ([][]byte, *bundlepool.Failure) {
	w.t.Helper()
	before, undo := w.results(), w.mark()
	outcome, steps, err := w.attempt().Run(w.ctx, bundleFor(w.subject(in), chainA), nil)
	require.NoError(w.t, err)
	if failed := outcome.Result.Failed; failed != nil {
		require.Equal(w.t, before, w.results(), "a failure leaves no trace")
		return nil, failed
	}
	led := w.results()
	undo()
	returned := w.returned(in, steps[0])
	require.NoError(w.t, w.follow(steps))
	require.Equal(w.t, led, w.results(), "the follower has the leader's blocks, so probes leave no trace")
	return must(synccall.Results(returned)), nil
}

// returned says what an intent's calls would return, given its first step. Engines do not keep that.
func (w *world) returned(in *intent.Intent, first sequence.Step) []byte {
	calls := []engine.Call{{Raw: first.Transactions[0]}}
	if first.Carrier {
		calls = append(calls, *w.subject(in).Tx)
	}
	return w.last(uint64(first.Chain), calls...).ReturnData
}

// last probes calls one after the other, and returns the run of the last.
func (w *world) last(chain uint64, calls ...engine.Call) engine.Probed {
	calls[0].Then = calls[1:]
	run := must(engine.Probe(w.ctx, w.session(chain), calls[0]))
	return append([]engine.Probed{run}, run.Then...)[len(run.Then)]
}

// follow checks steps as package slots does.
func (w *world) follow(steps []sequence.Step) error {
	sub := &sequence.Subblock{Version: protocol.V4, Slot: slot, Index: 1, Steps: steps}
	for _, id := range slices.Sorted(maps.Keys(w.blocks)) {
		sub.Results = append(sub.Results, sequence.Result{Chain: id})
	}
	if err := sub.Check(); err != nil {
		return err
	}
	review := &builder.Review{Version: protocol.V4, Slot: slot, Steps: steps, Blocks: w.blocks, Refunds: refund.Off{}, Bundle: func(common.Hash) (*bundlepool.Entry, bool) { return nil, false }}
	if err := review.Admit(w.ctx); err != nil {
		return err
	}
	results := make([][]engine.TxResult, len(steps))
	for _, chain := range sequence.ChainsOf(steps) {
		for _, s := range stretch.Split(steps, chain, 0) {
			for _, i := range s.Steps {
				if err := review.Before(w.ctx, i); err != nil {
					return err
				}
			}
			left := w.execute(uint64(chain), s.Joined.Transactions...)
			if engine.Failed(left) {
				return left[len(left)-1].Err
			}
			for _, i := range s.Steps {
				results[i], left = left[:len(steps[i].Transactions)], left[len(steps[i].Transactions):]
			}
		}
	}
	for work := range sequence.Works(steps) {
		var txs [][]executor.Tx
		for i := range work.Steps {
			txs = append(txs, must(builder.Checked(results[work.First+i])))
		}
		if err := builder.CheckMessages(w.check, work.Steps, txs); err != nil {
			return err
		}
	}
	return review.After(results)
}

// executes requires that an intent is executed, and returns what its last call has returned.
func (w *world) executes(in *intent.Intent) []byte {
	w.t.Helper()
	results, failed := w.lead(in)
	require.Nil(w.t, failed, "%+v", failed)
	return results[len(results)-1]
}

func (w *world) fails(in *intent.Intent, reason string) *bundlepool.Failure {
	w.t.Helper()
	_, failed := w.lead(in)
	require.NotNil(w.t, failed, "expected: %s", reason)
	require.Contains(w.t, failed.Reason, reason)
	return failed
}

// send includes a plain transaction.
func (w *world) send(from enginetest.Account, chain uint64, to common.Address, value uint64, data []byte) engine.TxResult {
	w.t.Helper()
	return w.include(chain, w.sign(from, chain, &types.DynamicFeeTx{To: &to, Value: wide(value), Data: data, Gas: 12_000_000}))
}

func (w *world) sign(from enginetest.Account, chain uint64, tx *types.DynamicFeeTx) []byte {
	tx.Nonce += must(w.session(chain).Account(w.ctx, from.Addr)).Nonce
	return must(chains()[chain].Tx(slices.Index(accounts, from), tx).MarshalBinary())
}

func (w *world) execute(chain uint64, txs ...[]byte) []engine.TxResult {
	res := must(w.session(chain).Execute(w.ctx, txs, false))
	for _, r := range res {
		w.logs[chain] = slices.Concat(w.logs[chain], r.Logs)
	}
	return res
}

func (w *world) include(chain uint64, raw []byte) engine.TxResult {
	w.t.Helper()
	res := w.execute(chain, raw)
	require.NoError(w.t, res[0].Err)
	require.NoError(w.t, w.check.Apply(sequence.ChainID(chain), must(builder.Checked(res))))
	return res[0]
}

// does is send for a transaction that must succeed.
func (w *world) does(from enginetest.Account, chain uint64, to common.Address, value uint64, data []byte) engine.TxResult {
	w.t.Helper()
	r := w.send(from, chain, to, value, data)
	require.True(w.t, r.Succeeded(), "%s 0x%x", r.Halt, r.ReturnData)
	return r
}

func (w *world) probe(from common.Address, chain uint64, to common.Address, data []byte) engine.Probed {
	return must(engine.Probe(w.ctx, w.session(chain), engine.Call{From: from, To: to, Data: data, Gas: 12_000_000}))
}

func (w *world) view(chain uint64, to common.Address, data []byte) *big.Int {
	w.t.Helper()
	r := w.probe(someone.Addr, chain, to, data)
	require.True(w.t, r.Succeeded(), "%v %s 0x%x", r.Err, r.Halt, r.ReturnData)
	return new(big.Int).SetBytes(r.ReturnData)
}

func (w *world) balance(x actor, what common.Address) uint64 {
	if what == ether {
		return must(w.session(x.chain).Account(w.ctx, x.Address)).Balance.Uint64()
	}
	return w.view(x.chain, what, toToken("balanceOf", x.Address)).Uint64()
}

func (w *world) state(x actor) *big.Int { return w.view(x.chain, x.Address, toActor("state")) }

func (w *world) deposit(of common.Address) uint64 {
	return w.view(chainA, w.verifier(), toRouter("deposits", of)).Uint64()
}
