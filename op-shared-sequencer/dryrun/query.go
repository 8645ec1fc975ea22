package dryrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Query runs a call that may reach other chains, each on its newest agreed state, and leaves no trace of it.
func (r *Runner) Query(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	newest, _ := r.current(ctx)
	r.mu.Lock()
	states := maps.Clone(r.latest.of)
	r.mu.Unlock()
	if newest == nil {
		return nil, ErrNoSlot
	}
	a, err := (&query{Runner: r, states: states, syncChains: newest.SyncChains}).run(ctx, q)
	if err != nil || !engine.NoRoom(a.Refused) {
		return a, err
	}
	for id, s := range states {
		states[id] = s.opening()
	}
	again, err := (&query{Runner: r, states: states, syncChains: newest.SyncChains}).run(ctx, q)
	if err == nil {
		again.Work += a.Work
	}
	return again, err
}

// query is one run of a synccall.Query.
type query struct {
	*Runner
	states     map[sequence.ChainID]*State
	syncChains []sequence.ChainID

	d       *synccall.Discovery
	blocks  map[sequence.ChainID]*builder.Block
	refused error
}

func (t *query) run(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	home := sequence.ChainID(q.Chain)
	t.d = &synccall.Discovery{Subject: synccall.Subject{Tx: &q.Call}, From: synccall.Simulator, Probe: t.probe, Reach: t.reach, Times: map[uint64]uint64{}}
	t.blocks = map[sequence.ChainID]*builder.Block{}
	defer discardAll(t.blocks)
	at, err := t.reach(ctx, q.Chain)
	if errors.Is(err, synccall.ErrNotOptedIn) {
		return &synccall.Answer{Remote: true, Aborted: true, Reason: fmt.Sprintf("chain %s %v", home, err)}, nil
	} else if err != nil {
		return nil, err
	}
	t.d.Plan.Places = []synccall.Place{at}
	most := min(params.MaxTxGas, t.blocks[home].Session.Header().GasLimit/4*3)
	q.Call.User, q.Call.Gas = true, min(cmp.Or(q.Call.Gas, most), most)
	sender, earlier, err := runEarlier(ctx, t.blocks[home].Session, &q)
	if err != nil {
		return nil, fmt.Errorf("running what %s has sent before: %w", q.Call.From, err)
	}
	a, err := t.d.Answer(ctx, q, bundlepool.RevertReason)
	if errors.Is(err, ErrNoSlot) || errors.Is(err, engine.ErrUnavailable) { // the work so far has to be charged
		t.refused = errChainAway
	}
	if t.refused != nil {
		a = &synccall.Answer{Refused: t.refused, Work: t.d.Work}
	} else if err != nil {
		return nil, err
	}
	a.Sender, a.Work = sender, a.Work+earlier
	return a, nil
}

// runEarlier runs those of a query's earlier transactions that the block lacks, up to the gas of a single one.
func runEarlier(ctx context.Context, s engine.Session, q *synccall.Query) (sender engine.Account, used uint64, err error) {
	if !q.Sent {
		return sender, 0, nil
	}
	if sender, err = s.Account(ctx, q.Call.From); err != nil {
		return sender, 0, err
	}
	var txs [][]byte
	left := params.MaxTxGas
	for _, tx := range q.Earlier {
		if raw, err := tx.MarshalBinary(); err == nil && tx.Nonce() >= sender.Nonce && tx.Gas() <= left {
			txs, left = append(txs, raw), left-tx.Gas()
		}
	}
	if len(txs) == 0 {
		return sender, 0, nil
	}
	results, err := s.Execute(ctx, txs, false)
	for i := range results {
		used += results[i].GasUsed
	}
	return sender, used, err
}

var errChainAway = errors.New("a chain that it calls does not answer at the moment: try again")

func (t *query) reach(ctx context.Context, chain uint64) (at synccall.Place, _ error) {
	id := sequence.ChainID(chain)
	if !slices.Contains(t.syncChains, id) {
		return at, synccall.ErrNotOptedIn
	}
	s := t.states[id]
	parents, err := s.parents(id)
	if err != nil {
		return at, err
	}
	session, err := s.Blocks[id].open(ctx, len(s.agreed) > 0)
	if err != nil {
		return at, fmt.Errorf("opening a session to simulate in: %w", err)
	}
	t.blocks[id], t.d.Times[chain] = &builder.Block{Session: session}, uint64(s.Slot)
	logs := t.executor.Begin(s.Slot, parents)
	_, err = s.prepare(ctx, id, session, logs, new(sequence.Bundle))
	count, _ := logs.Logs(id)
	return synccall.Place{Chain: chain, Number: session.Header().Number, LogIndex: uint32(count)}, err
}

func (t *query) probe(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error) {
	run, err := engine.Probe(ctx, t.blocks[sequence.ChainID(chain)].Session, call)
	if t.refused = run.Err; len(run.Then) > 0 {
		t.refused = run.Then[len(run.Then)-1].Err
	}
	return run, cmp.Or(err, t.refused)
}
