package gateway

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

const (
	// identityTime is for how long a client is taken to stay what it is. Either side may be restarted as another program.
	identityTime = time.Minute
	// identityRetry is the pause after a check that got no answer.
	identityRetry = time.Second
)

// front is this node's engine, if that is also the gateway's client. If it is not, the engine must neither submit nor answer:
// users would miss their transactions at the client, and the engine may lack what the client has confirmed.
type front struct {
	engine.Front      // nil: the client is another, or that is not known
	foreign      bool // the client is known to be another
	until        time.Time
	// An unpatched client cannot watch a call, and the op-geth of an earlier release takes no offer either.
	noOffers, noWatching atomic.Bool
}

// front returns what is known of the client. Only one request at a time waits for a new check.
func (s *server) front(ctx context.Context) *front {
	known := s.identity.Load()
	if s.Clock.Now().Before(known.until) || !s.identifying.TryLock() {
		return known
	}
	defer s.identifying.Unlock()
	found := &front{until: s.Clock.Now().Add(identityTime)}
	var err error
	found.Front, err = s.identify(ctx)
	found.foreign = found.Front == nil
	if err != nil {
		found = &front{Front: known.Front, foreign: known.foreign, until: s.Clock.Now().Add(identityRetry)}
	}
	s.identity.Store(found)
	return found
}

// isForeign says whether the client is known not to be this node's engine. It waits for a check that is under way.
func (s *server) isForeign(ctx context.Context) bool {
	s.front(ctx)
	s.identifying.Lock()
	defer s.identifying.Unlock()
	return s.identity.Load().foreign
}

// identify has the client make a filter, whose ID is random, and asks the engine to remove it. URLs would not tell: the two have
// different ports, and may be behind proxies.
func (s *server) identify(ctx context.Context) (engine.Front, error) {
	own := engine.FrontOf(s.Engines[s.chain.ID])
	if own == nil {
		return nil, engine.ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, holdTime)
	defer cancel()
	var filter string
	switch err := s.chain.Ask(ctx, &filter, "eth_newBlockFilter"); {
	case transient(err):
		return nil, err
	case filter == "": // it serves no filters
		return nil, nil
	}
	same, err := own.UninstallFilter(ctx, filter)
	if same {
		return own, nil
	}
	_ = s.chain.Ask(ctx, new(bool), "eth_uninstallFilter", filter) // otherwise it expires
	return nil, err
}

// askEngine applies the chain's limits to a call of the front. If the engine is away, the next requests go to the client.
func (s *server) askEngine(ctx context.Context, lacking *atomic.Bool, call func(context.Context) error) error {
	err := s.link.guard(ctx, call)
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		lacking.Store(true)
	case errors.Is(err, engine.ErrUnavailable):
		s.identity.Store(&front{until: s.Clock.Now().Add(identityRetry)})
	}
	return err
}

// offer is engine.Front's. After engine.ErrNotTried the client has to try the transaction. Other errors are for the user.
func (s *server) offer(ctx context.Context, t engine.Trial, submit bool) (out engine.Offered, _ error) {
	f := s.front(ctx)
	if f.Front == nil || f.noOffers.Load() {
		return out, engine.ErrNotTried
	}
	t.Watch, t.BlockTime = synccall.Want, s.Rollups[s.chain.ID].BlockTime
	ctx, answered := s.unabandoned(ctx)
	defer answered()
	err := s.askEngine(ctx, &f.noOffers, func(ctx context.Context) (err error) {
		out, err = f.Offer(ctx, t, submit)
		return err
	})
	switch {
	case err == nil:
		return out, nil
	case !submit, errors.Is(err, errors.ErrUnsupported), errors.Is(err, engine.ErrNotTried):
		return out, engine.ErrNotTried
	}
	// No other way is tried, as the mempool may have it already.
	s.Log.Debug("The engine has not answered for a wallet's transaction", "chain", s.chain.ID, "err", err)
	return out, tryAgain(kindClientDown, client.CodeUnavailable, "the client of chain %s does not answer: try again. The transaction may still run", s.chain.ID)
}

// watchCall has the engine answer an eth_call, with its verdict. It is false if the client has to.
func (s *server) watchCall(ctx context.Context, q question) (out engine.WatchedCall, ok bool) {
	f := s.front(ctx)
	if f.Front == nil || f.noWatching.Load() {
		return out, false
	}
	ctx, answered := s.unabandoned(ctx)
	defer answered()
	err := s.askEngine(ctx, &f.noWatching, func(ctx context.Context) (err error) {
		out, err = f.WatchCall(ctx, synccall.Want, ethrpc.Given([]any{q.call, q.block, q.state, q.header})...)
		return err
	})
	return out, err == nil
}

func evidenceOf(t engine.Tried) evidence {
	return evidence{confined: t.Inert, reached: t.Reaches, exact: t.InTurn, selfSufficient: t.Succeeded && !t.NoCode}
}
