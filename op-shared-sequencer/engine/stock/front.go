package stock

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// maxSubmitted is what clients take by default. A far larger message could end the connection that all users share.
const maxSubmitted = 128 << 10

// front runs trials and simple calls in this process, on the cached state. Trials read what a fill will need.
type front struct {
	e     *Engine
	users *users

	compared  atomic.Pointer[callHead] // the last one
	comparing sync.Mutex

	mu        sync.Mutex
	published *miner.SharedState // the last one that a trial has met
	overlay   *layer             // the same state
}

// Front is for engine.FrontOf.
func (e *Engine) Front() engine.Front { return e.front }

func (f *front) WatchCall(context.Context, common.Address, ...any) (engine.WatchedCall, error) {
	return engine.WatchedCall{}, errors.ErrUnsupported
}

func (f *front) UninstallFilter(ctx context.Context, id string) (bool, error) {
	return engine.RPCFront(f.users.CallContext).UninstallFilter(ctx, id)
}

// Call calls the client's public RPC.
func (f *front) Call(ctx context.Context, result any, method string, args ...any) error {
	return f.users.CallContext(ctx, result, method, args...)
}

// Offer lists no pooled transactions, as the mirror lacks those behind a gap.
func (f *front) Offer(ctx context.Context, t engine.Trial, submit bool) (engine.Offered, error) {
	submit = submit && !t.Unsigned && len(t.Raw) <= maxSubmitted
	tried, run, err := f.try(engine.Passive(ctx), miner.Trial(t), submit)
	if err != nil {
		return engine.Offered{}, fmt.Errorf("%w: %w", engine.ErrNotTried, err)
	}
	out := engine.Offered{Tried: engine.Tried(tried), Logs: run.Logs}
	out.Submitted = submit && tried.Clear() && len(run.Logs) == 0
	if !out.Submitted {
		return out, nil
	}
	err = f.users.CallContext(ctx, nil, "eth_sendRawTransaction", t.Raw)
	if errors.As(err, &out.Refusal) {
		return out, nil
	}
	return out, f.e.Wrap("submit a transaction", err)
}

func (f *front) try(ctx context.Context, t miner.Trial, submit bool) (miner.Tried, *miner.TrialRun, error) {
	run, err := f.e.miner.NewTrial(t)
	if err != nil {
		return miner.Tried{}, nil, err
	}
	if submit && run.Tx.Gas() <= params.TxGas { // on any state, and nobody needs to know its sender's
		return miner.Tried{Inert: true}, run, nil
	}
	if err := f.users.catchUp(ctx); err != nil {
		return miner.Tried{}, nil, err
	}
	tried, err := f.run(ctx, run, t.BlockTime)
	if err != nil {
		return tried, nil, err
	}
	nonce := run.Tx.Nonce()
	// The sender's earlier ones may be in the client's pool, and not yet in the mirror. That may even have some that were replaced.
	follows := nonce > tried.Nonce && nonce <= tried.Nonce+t.Earlier
	if !tried.Ran || !follows {
		return tried, run, nil
	}
	f.e.news.await(ctx, newsWait)
	if run, err = f.e.miner.NewTrial(t); err != nil {
		return tried, nil, err
	}
	tried, err = f.run(ctx, run, t.BlockTime)
	return tried, run, err
}

func (f *front) run(ctx context.Context, trial *miner.TrialRun, blockTime uint64) (miner.Tried, error) {
	agreed, err := f.e.miner.AgreedState(blockTime)
	if err != nil {
		return miner.Tried{}, err
	}
	return trial.RunOn(ctx, agreed, func() (*state.StateDB, error) {
		db, r, err := f.users.stateAt(ctx, agreed.Sealed.Root)
		if err == nil && agreed.Published != nil {
			r.layer, err = f.overlayOf(agreed.Published, r.layer)
		}
		return db, err
	})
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
