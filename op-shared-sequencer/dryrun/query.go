package dryrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Query runs a call that may reach other chains, each on its newest agreed state, and leaves no trace of it.
func (r *Runner) Query(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	r.mu.Lock()
	newest, states := r.newest, maps.Clone(r.latest.of)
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
	signed  sequence.Bundle // has the call, if that is signed
	blocks  map[sequence.ChainID]*builder.Block
	refused error
}

func (t *query) run(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	home := sequence.ChainID(q.Chain)
	t.d = &synccall.Discovery{Subject: synccall.Subject{Tx: &q.Call}, From: synccall.Simulator, Probe: t.probe, Reach: t.reach, Times: map[uint64]uint64{}}
	if raw := q.Call.Raw; len(raw) > 0 {
		if t.d.Subject, t.refused = synccall.Signed(home, raw); t.refused != nil {
			return &synccall.Answer{Refused: t.refused}, nil
		}
		t.signed.Items = []sequence.BundleItem{{Chain: home, Transaction: raw}}
	}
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
	a, err := t.d.Answer(ctx, q, bundlepool.RevertReason)
	if t.refused != nil {
		return &synccall.Answer{Refused: t.refused, Work: t.d.Work}, nil
	}
	if errors.Is(err, ErrNoSlot) || errors.Is(err, engine.ErrUnavailable) { // the work so far has to be charged
		return &synccall.Answer{Refused: errChainAway, Work: t.d.Work}, nil
	}
	return a, err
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
	_, err = s.prepare(ctx, id, session, logs, &t.signed)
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
