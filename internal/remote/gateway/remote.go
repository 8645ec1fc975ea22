package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/pinned"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/pulse"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// queryPatience is for how long a chain may answer nothing, before the queries that need it fail. They hold places that other
// chains' users wait for, and those give up after twice as long.
const queryPatience = time.Second

// callees are the chains as queries reach them. All gateways of a node share them.
type callees struct {
	engines map[sequence.ChainID]*pulse.Watch
	clients map[sequence.ChainID]*calledClient
}

func newCallees(running context.Context, cfg *Config) *callees {
	c := &callees{map[sequence.ChainID]*pulse.Watch{}, map[sequence.ChainID]*calledClient{}}
	for id, public := range cfg.Clients {
		watch := pulse.New(running, cfg.Clock, queryPatience, public.ping)
		c.clients[id] = &calledClient{link: newLink(running, cfg, id), watch: watch, clock: cfg.Clock}
	}
	for id, e := range cfg.Engines {
		c.engines[id] = pulse.New(running, cfg.Clock, queryPatience, func(ctx context.Context) { _, _ = e.Head(ctx) })
	}
	return c
}

// guardEngine is synccall.Query.Guard.
func (c *callees) guardEngine(ctx context.Context, chain uint64, call func(context.Context) error) error {
	watch := c.engines[sequence.ChainID(chain)]
	if watch == nil {
		return call(ctx)
	}
	err := watch.Do(ctx, call)
	if errors.Is(err, pulse.ErrSilent) {
		return fmt.Errorf("%w: chain %d: %w", engine.ErrUnavailable, chain, err)
	}
	return err
}

func (s *server) query(c *ethrpc.Call, q synccall.Query) synccall.Query {
	q.Chain, q.Guard = uint64(s.chain.ID), s.callees.guardEngine
	q.Call = engine.Call{From: c.From, Create: c.To == nil, Data: c.Input, Gas: uint64(c.Gas), Value: c.Value.ToInt(), AccessList: c.AccessList, AuthList: c.Authorizations}
	if c.To != nil {
		q.Call.To = *c.To
	}
	return q
}

var errUnreadable = ethrpc.Invalid("the call reaches another chain, and has a field that cannot be read: give numbers in hex, without leading zeros")

// follow runs a remote call over all chains.
func (s *server) follow(ctx context.Context, q question, args *callArgs, query synccall.Query) (a *synccall.Answer, err error) {
	if args == nil {
		return nil, errUnreadable
	}
	query = s.query(&args.Call, query)
	query.On, err = s.pin(q)
	if err != nil {
		return nil, err
	}
	a, err = s.run(ctx, query)
	if err != nil {
		return nil, err
	}
	return a, s.checkReadGas(ctx, &query, a)
}

// run has the sequencer answer a query, and turns a refusal into an error.
func (s *server) run(ctx context.Context, query synccall.Query) (*synccall.Answer, error) {
	a, err := s.Sequencer.Query(ctx, query)
	if err == nil && query.On == nil && needsOwnEVM(query, a.Refused) {
		query.On = s.newestSealed()
		a, err = s.Sequencer.Query(ctx, query)
	}
	if err != nil {
		return nil, err
	}
	if a.Refused == nil {
		for _, chain := range a.Chains {
			s.troubles.end(chainCause{chain, query.On != nil})
		}
		return a, nil
	}
	err = explainRefusal(a.Refused)
	if retryKind(err) == kindChainAway || errors.Is(a.Refused, synccall.ErrAside) {
		exchangeOf(ctx).blame(s.awaySince(chainCause{a.AskedLast, query.On != nil}))
	}
	return nil, err
}

// awaySince notes that a chain has failed a query, and returns when its trouble began. Its head tells that to the first who asks.
func (s *server) awaySince(c chainCause) time.Time {
	since, id := s.troubles.note(c), sequence.ChainID(c.chain)
	head, chain := s.Head(id), s.Rollups[id]
	if chain == nil || head.Number == 0 || s.Lockstep {
		return since
	}
	if due := time.Unix(int64(chain.TimestampForBlock(head.Number+1)), 0); due.Before(since) {
		return due
	}
	return since
}

// needsOwnEVM says that the op-geth of an earlier release cannot answer a read: it reports no effects, or throttles it.
func needsOwnEVM(q synccall.Query, refused error) bool {
	return errors.Is(refused, synccall.ErrEffectsUnknown) || q.Reads() && engine.NoRoom(refused)
}

// explainRefusal marks those refusals of a query that pass.
func explainRefusal(refused error) error {
	code := codeDefault
	if coded, ok := refused.(gethrpc.Error); ok { //nolint:errorlint // as the RPC server does, by whose code programs know it
		code = coded.ErrorCode()
	}
	switch {
	case errors.Is(refused, synccall.ErrAside):
		return tryAgain(kindUnknown, client.CodeUnavailable, "%v", refused)
	case errors.Is(refused, synccall.ErrTooSlow):
		return tryAgain(kindBusy, client.CodeBusy, "%v", refused)
	case errors.Is(refused, synccall.ErrChainAway), errors.Is(refused, pinned.ErrNoBlockYet), transient(refused):
		return tryAgain(kindChainAway, code, "%v", refused)
	case engine.MayFitLater(refused):
		return tryAgain(kindBusy, code, "%v", refused)
	}
	return refused
}

func (s *server) newestSealed() pinned.View {
	return pinned.View{Chain: s.pinnedChain, Sets: s.Sets, Cadences: s.Cadences, Block: gethrpc.BlockNumberOrHashWithNumber(gethrpc.LatestBlockNumber)}
}

// pin returns the state that a question names, or nil for the newest agreed one.
func (s *server) pin(q question) (synccall.Querier, error) {
	switch {
	case !empty(q.header):
		return nil, ethrpc.Invalid("the call reaches another chain, and such calls take no block overrides: leave them out")
	case q.newest() && empty(q.state):
		return nil, nil
	}
	return s.viewOf(q)
}

// viewOf returns the sealed state that a question names.
func (s *server) viewOf(q question) (pinned.View, error) {
	v := s.newestSealed()
	var err error
	if !q.newest() {
		v.Block = gethrpc.BlockNumberOrHash{}
		err = json.Unmarshal(*q.block, &v.Block)
	}
	if err == nil && q.state != nil {
		err = json.Unmarshal(*q.state, &v.Overrides)
	}
	if err == nil {
		err = v.Overrides.Check()
	}
	if err != nil {
		return v, ethrpc.Invalid("the call's block or overrides: %v", err)
	}
	return v, nil
}

func (s *server) pinnedChain(chain uint64) (pinned.Chain, error) {
	id := sequence.ChainID(chain)
	called := s.callees.clients[id]
	switch {
	case s.Sets.Apart(s.chain.ID, id):
		return pinned.Chain{}, s.Sets.Check(s.chain.ID, id)
	case !s.Pool.Brackets(id):
		return pinned.Chain{}, synccall.ErrNotOptedIn
	case called == nil:
		return pinned.Chain{}, ethrpc.Invalid("the call reaches chain %s, which has no gateway at this node: ask for latest without overrides, or use another node", id)
	case s.Head(id).Aside: // dozens of slow reads would hold a place for all of a simulation's time
		return pinned.Chain{}, fmt.Errorf("chain %s %w", id, synccall.ErrAside)
	}
	return pinned.Chain{Rollup: s.Rollups[id], Rules: s.Rules(s.Rollups[id]), Ask: called.ask, Newest: s.Head(id).Number, Lockstep: s.Lockstep}, nil
}
