package stock

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/miner"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/local"
)

// maxSubmitted is what clients take by default. A far larger message could end the connection over which slots read state.
const maxSubmitted = 128 << 10

// front runs trials in this process, on the cached state. They read what a fill will need.
type front struct {
	e      *Engine
	places chan struct{} // has an element for each trial that runs: slots need the processors too

	mu        sync.Mutex
	published *miner.SharedState // the last one that a trial has met
	overlay   *layer             // the same state
}

func newFront(e *Engine) *front {
	return &front{e: e, places: make(chan struct{}, max(2, runtime.GOMAXPROCS(0)/2))}
}

// Front is for engine.FrontOf.
func (e *Engine) Front() engine.Front { return e.front }

func (f *front) WatchCall(context.Context, common.Address, ...any) (engine.WatchedCall, error) {
	return engine.WatchedCall{}, errors.ErrUnsupported
}

func (f *front) UninstallFilter(ctx context.Context, id string) (bool, error) {
	return engine.RPCFront(f.e.public.CallContext).UninstallFilter(ctx, id)
}

// Call calls the client's public RPC.
func (f *front) Call(ctx context.Context, result any, method string, args ...any) error {
	return f.e.public.CallContext(ctx, result, method, args...)
}

// Offer lists no pooled transactions, as the mirror lacks those behind a gap.
func (f *front) Offer(ctx context.Context, t engine.Trial, submit bool) (engine.Offered, error) {
	tried, run, err := f.try(engine.Passive(ctx), miner.Trial(t))
	if err != nil {
		return engine.Offered{}, fmt.Errorf("%w: %w", engine.ErrNotTried, err)
	}
	out := engine.Offered{Tried: engine.Tried(tried), Logs: run.Logs}
	sendable := !t.Unsigned && len(t.Raw) <= maxSubmitted
	out.Submitted = submit && sendable && tried.Clear() && len(run.Logs) == 0
	if !out.Submitted {
		return out, nil
	}
	err = f.e.public.CallContext(ctx, nil, "eth_sendRawTransaction", t.Raw)
	if errors.As(err, &out.Refusal) {
		return out, nil
	}
	return out, f.e.Wrap("submit a transaction", err)
}

func (f *front) try(ctx context.Context, t miner.Trial) (miner.Tried, *miner.TrialRun, error) {
	if err := f.catchUp(ctx); err != nil {
		return miner.Tried{}, nil, err
	}
	tried, run, err := f.run(ctx, t)
	if err != nil {
		return tried, nil, err
	}
	nonce := run.Tx.Nonce()
	// The sender's earlier ones may be in the client's pool, and not yet in the mirror. That may even have some that were replaced.
	follows := nonce > tried.Nonce && nonce <= tried.Nonce+t.Earlier
	if tried.Ran && follows {
		f.e.news.await(ctx, newsWait)
		return f.run(ctx, t)
	}
	return tried, run, nil
}

// catchUp follows the client's head. Otherwise that happens only when a session opens, and users have its receipts before.
func (f *front) catchUp(ctx context.Context) error {
	var number hexutil.Uint64
	if err := f.e.public.CallContext(ctx, &number, "eth_blockNumber"); err != nil {
		return err
	}
	if uint64(number) <= f.e.chain.CurrentBlock().Number.Uint64() {
		return nil
	}
	head, err := f.e.Head(ctx)
	if err != nil {
		return err
	}
	return f.e.follow(ctx, head.Hash)
}

func (f *front) run(ctx context.Context, t miner.Trial) (tried miner.Tried, _ *miner.TrialRun, _ error) {
	select {
	case f.places <- struct{}{}:
		defer func() { <-f.places }()
	case <-ctx.Done():
		return tried, nil, context.Cause(ctx)
	}
	trial, err := f.e.miner.NewTrial(t)
	if err != nil {
		return tried, nil, err
	}
	agreed, err := f.e.miner.AgreedState(t.BlockTime)
	if err != nil {
		return tried, nil, err
	}
	tried, err = trial.RunOn(ctx, agreed, func() (*state.StateDB, error) { return f.open(ctx, agreed) })
	return tried, trial, err
}

// open gives each trial a reader of its own, so that it reads in batches, and waits for no other's round trips.
func (f *front) open(ctx context.Context, agreed miner.AgreedState) (*state.StateDB, error) {
	db, err := f.e.stateAt(agreed.Sealed.Root)
	if err != nil {
		return nil, err
	}
	r := runnerOf(db.Reader())
	r.ctx, r.purpose = ctx, local.Named
	if agreed.Published != nil {
		r.layer, err = f.overlayOf(agreed.Published, r.layer)
	}
	return db, err
}

// overlayOf returns a layer with the changes of the agreed subblocks. No layer is ever put on it, so the base's tally need not
// know it: find always looks into the first.
func (f *front) overlayOf(published *miner.SharedState, sealed *layer) (*layer, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.published == published {
		return f.overlay, nil
	}
	changed, codes, err := changesOf(published.Copy())
	if err != nil {
		return nil, err
	}
	for hash, code := range codes {
		f.e.states.codes.Add(hash, code)
	}
	f.published = published
	f.overlay = &layer{changed: changed, base: sealed.base, parent: sealed}
	return f.overlay, nil
}
