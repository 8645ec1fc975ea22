package executor_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/interoptest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func newJudge(w *world) *interoptest.Judge {
	j := &interoptest.Judge{Activation: w.activation, Expiry: w.expiry, Chains: map[chainID]*interoptest.Chain{}}
	for _, c := range w.chains {
		j.Chains[c.cfg.ID] = &interoptest.Chain{Genesis: c.cfg.GenesisTime, Interval: c.cfg.BlockTime, Forms: map[uint64]interoptest.Block{}}
	}
	return j
}

func judged(b memoryBlock) interoptest.Block { return interoptest.Block{Ref: b.ref, Logs: b.logs} }

// verify has upstream verify all sealed blocks.
func (w *world) verify(t *testing.T, j *interoptest.Judge) *interop.Interop {
	for _, c := range w.chains {
		for _, b := range c.blocks {
			j.Chains[c.cfg.ID].Blocks = append(j.Chains[c.cfg.ID].Blocks, judged(b))
		}
	}
	return j.Run(t, w.slot)
}

// Upstream's verification and the executor have the same verdicts. The executor builds slots. Into some
// of them the test forces a transaction that the executor refused. Upstream has to invalidate exactly the
// blocks that the executor refuses, and those that depend on them. The test does not force messages that
// are only not declared: upstream accepts them.
func TestAgainstUpstream(t *testing.T) {
	t.Parallel()
	for _, seed := range testflags.Seeds(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			w := newWorld()
			w.chains, w.whole = w.chains[:3], true
			h := newMemory()
			r := newRun(t, seedDraw{rand.New(rand.NewPCG(uint64(seed), 1))}, h, w)
			j := newJudge(w)
			want := map[uint64][]chainID{}
			for range 60 {
				for chain := range r.judgedSlot(j) {
					want[w.slot] = append(want[w.slot], chain)
				}
			}
			activity := w.verify(t, j)
			defer func() { require.NoError(t, activity.Stop(context.Background())) }()
			for _, m := range []map[uint64][]chainID{want, j.Invalidated} {
				for _, chains := range m {
					slices.Sort(chains)
				}
			}
			require.Equal(t, want, j.Invalidated)
			require.NotEmpty(t, want)
			for _, c := range w.chains {
				head, _, err := activity.LatestVerifiedL2Block(c.cfg.ID.ID())
				require.NoError(t, err)
				require.Equal(t, c.head().ID(), head)
			}
			t.Log(r.tally)
		})
	}
}

// judgedSlot builds a slot, may force a bad transaction into it, and says which chains'
// blocks the executor refuses for it.
func (r *run) judgedSlot(j *interoptest.Judge) map[chainID]bool {
	w := r.w
	parents := w.begin(r.d)
	slot := r.x.Begin(sequence.Slot(w.slot), parents)
	var order []*worldTx
	for range 2 + r.d.intn(8) {
		if tx := w.makeTx(r.d, 10); tx != nil && r.apply(slot, tx) {
			order = append(order, tx)
		}
	}
	if tx := w.makeTx(r.d, 80); tx != nil && w.slot >= w.activation && w.chance(r.d, 50) {
		_, broken := w.judge(tx)
		if !slices.Equal(broken, []executor.Rule{executor.RuleDeclared}) {
			if !r.apply(slot, tx) {
				tx.take()
				r.tally["forced"]++
			}
			order = append(order, tx)
		}
	}

	// Refused blocks are replaced by empty ones, and what depended on them falls too.
	refused := map[chainID]bool{}
	for {
		slot = r.x.Begin(sequence.Slot(w.slot), parents)
		more := map[chainID]bool{}
		for _, tx := range order {
			id := tx.chain.cfg.ID
			if refused[id] || more[id] {
				continue
			}
			err := slot.Apply(id, []executor.Tx{tx.tx})
			if _, ok := errors.AsType[*executor.MessageError](err); ok {
				more[id] = true
			} else {
				require.NoError(r.t, err)
			}
		}
		if len(more) == 0 {
			break
		}
		maps.Copy(refused, more)
	}
	for _, c := range w.openChains() {
		if !refused[c.cfg.ID] {
			continue
		}
		j.Chains[c.cfg.ID].Forms[c.open.ref.Number] = judged(*c.open)
		w.salt++
		c.open = &memoryBlock{ref: c.open.ref}
		c.open.ref.Hash = blockHash(c.cfg.ID, c.open.ref.Number, w.salt)
	}
	// slot has some logs of refused blocks. A fresh one has only the remaining transactions.
	slot = r.x.Begin(sequence.Slot(w.slot), parents)
	for _, tx := range order {
		if !refused[tx.chain.cfg.ID] {
			require.NoError(r.t, slot.Apply(tx.chain.cfg.ID, []executor.Tx{tx.tx}))
		}
	}
	require.NoError(r.t, r.x.Commit(context.Background(), slot, w.seal()))
	return refused
}

// orderCase is a slot with a block on each of the chains 901 and 903.
type orderCase struct {
	// logs returns the logs of 901's block a and of 903's block b.
	logs        func(a, b eth.BlockRef) (onA, onB []*types.Log)
	invalidated []chainID // by upstream
	valid       bool      // for the executor
}

var orderCases = map[string]orderCase{
	"sent first": {
		func(a, _ eth.BlockRef) ([]*types.Log, []*types.Log) {
			l := plain(0, "x")
			return []*types.Log{l}, []*types.Log{executing(0, identify(901, a, l))}
		}, nil, true,
	},
	"sent later in the global order": {
		func(_, b eth.BlockRef) ([]*types.Log, []*types.Log) {
			l := plain(0, "x")
			return []*types.Log{executing(0, identify(903, b, l))}, []*types.Log{l}
		}, nil, false,
	},
	"a cycle": {
		func(a, b eth.BlockRef) ([]*types.Log, []*types.Log) {
			// 901: [0] executes 903's [1], [1] is sent. 903: [0] executes 901's [1], [1] is sent.
			onA, onB := plain(1, "a"), plain(1, "b")
			return []*types.Log{executing(0, identify(903, b, onB)), onA}, []*types.Log{executing(0, identify(901, a, onA)), onB}
		}, []chainID{901, 903}, false,
	},
	"itself, earlier": {
		func(a, _ eth.BlockRef) ([]*types.Log, []*types.Log) {
			l := plain(0, "x")
			return []*types.Log{l, executing(1, identify(901, a, l))}, nil
		}, nil, true,
	},
	"itself, later in the transaction": {
		func(a, _ eth.BlockRef) ([]*types.Log, []*types.Log) {
			l := plain(1, "x")
			return []*types.Log{executing(0, identify(901, a, l)), l}, nil
		}, []chainID{901}, false,
	},
	// 901's block is valid and depends on 901 alone, but 903 depends on it.
	"itself, after a message of another chain": {
		func(a, b eth.BlockRef) ([]*types.Log, []*types.Log) {
			sent := plain(0, "x")
			onA := executing(1, identify(901, a, sent))
			return []*types.Log{sent, onA}, []*types.Log{executing(0, identify(901, a, onA)), executing(1, identify(903, b, plain(1, "x")))}
		}, []chainID{903}, false,
	},
	"undecodable": {
		func(a, _ eth.BlockRef) ([]*types.Log, []*types.Log) {
			l := executing(0, identify(901, a, plain(0, "x")))
			l.Data = l.Data[1:]
			return []*types.Log{l}, nil
		}, nil, false,
	},
}

// Where the executor is stricter than upstream, and where it must not be.
func TestOrderAgainstUpstream(t *testing.T) {
	t.Parallel()
	for name, c := range orderCases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.run(t)
		})
	}
}

func (c *orderCase) run(t *testing.T) {
	w := newWorld()
	w.chains, w.whole = []*worldChain{w.chains[0], w.chains[2]}, true
	h := newMemory()
	d := seedDraw{rand.New(rand.NewPCG(1, 1))}
	r := newRun(t, d, h, w)
	j := newJudge(w)
	for w.slot < 1004 {
		w.begin(d)
		w.seal()
	}
	parents := w.begin(d)
	a, b := w.chains[0], w.chains[1]
	onA, onB := c.logs(a.open.ref, b.open.ref)
	slot := r.x.Begin(sequence.Slot(w.slot), parents)
	tx := func(logs []*types.Log) []executor.Tx {
		var ms []messages.Message
		for _, l := range logs {
			if m, _ := messages.MessageFromLog(l); m != nil {
				ms = append(ms, *m)
			}
		}
		return []executor.Tx{{Logs: logs, AccessList: declare(ms...)}}
	}
	err := slot.Apply(901, tx(onA))
	if err == nil {
		err = slot.Apply(903, tx(onB))
	}
	require.Equal(t, c.valid, err == nil, "%v", err)
	a.open.logs, b.open.logs = onA, onB
	for _, chain := range w.chains { // so that both can be invalidated
		forms := j.Chains[chain.cfg.ID].Forms
		forms[chain.open.ref.Number] = judged(*chain.open)
		chain.open = &memoryBlock{ref: chain.open.ref}
		chain.open.ref.Hash[0]++
	}
	w.seal()
	require.NoError(t, w.verify(t, j).Stop(context.Background()))
	slices.Sort(j.Invalidated[w.slot])
	require.Equal(t, c.invalidated, j.Invalidated[w.slot])
}
