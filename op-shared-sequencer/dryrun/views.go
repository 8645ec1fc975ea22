package dryrun

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// viewIdle is how long a view outlasts its last use. Engines have few sessions, so a query that waits for one chain must not keep
// that of another.
const viewIdle = 200 * time.Millisecond

// view is a session that has run what is agreed of a chain's block.
type view struct {
	session engine.Session
	logs    uint32 // in the block so far
}

// viewKey names a chain's part of a state.
type viewKey struct {
	chain sequence.ChainID
	state *State
}

// viewID is equal for all keys with the same content.
type viewID struct {
	chain      sequence.ChainID
	parent     common.Hash
	forced     common.Hash // of the deposits
	lastAgreed *sequence.Subblock
}

func (k viewKey) id() viewID {
	b := k.state.Blocks[k.chain]
	id := viewID{chain: k.chain, parent: b.Parent.Hash}
	for _, deposit := range b.Attributes.Transactions {
		id.forced = crypto.Keccak256Hash(id.forced[:], deposit)
	}
	if n := len(k.state.agreed); n > 0 {
		id.lastAgreed = k.state.agreed[n-1]
	}
	return id
}

// views are shared by queries, whose probes leave no trace. So the agreed transactions run once, and not for each query.
type views struct {
	mu sync.Mutex
	of map[viewID]*sharedView
}

type sharedView struct {
	turn chan struct{} // has one place, and guards view
	view *view         // nil: it has yet to be opened

	// The lock of views guards these.
	users int
	idle  *time.Timer
}

func (r *Runner) openView(ctx context.Context, key viewKey) (*view, error) {
	s, b := key.state, key.state.Blocks[key.chain]
	session, err := b.open(ctx, len(s.agreed) > 0)
	if err != nil {
		return nil, fmt.Errorf("opening a session to simulate in: %w", err)
	}
	v := &view{session: session}
	logs := r.executor.Begin(s.Slot, map[sequence.ChainID]eth.BlockID{key.chain: b.Parent})
	if _, err := s.prepare(ctx, key.chain, session, logs, new(sequence.Bundle)); err != nil {
		v.discard()
		return nil, err
	}
	count, _ := logs.Logs(key.chain)
	v.logs = uint32(count)
	return v, nil
}

// discard does not wait, as the engine may hang. v may be nil.
func (v *view) discard() {
	if v != nil {
		go discardAll(map[sequence.ChainID]*builder.Block{0: {Session: v.session}})
	}
}

// withView lends the shared view of a state. After an error the next user gets a new session.
func (r *Runner) withView(ctx context.Context, key viewKey, call func(context.Context, *view) error) (err error) {
	shared := r.views.enter(key.id())
	defer r.views.leave(shared)
	select {
	case shared.turn <- struct{}{}:
		defer func() { <-shared.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if shared.view == nil {
		shared.view, err = r.openView(ctx, key)
	}
	if err == nil {
		err = call(ctx, shared.view)
	}
	if err != nil {
		shared.view.discard()
		shared.view = nil
	}
	if errors.Is(err, engine.ErrSessionClosed) || errors.Is(err, engine.ErrUnknownParent) { // as after the engine's restart
		return fmt.Errorf("%w: %w", engine.ErrUnavailable, err)
	}
	return err
}

func (vs *views) enter(id viewID) *sharedView {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if vs.of[id] == nil {
		vs.of[id] = &sharedView{turn: make(chan struct{}, 1), idle: time.AfterFunc(viewIdle, func() { vs.expire(id) })}
	}
	vs.of[id].users++
	return vs.of[id]
}

func (vs *views) leave(shared *sharedView) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	shared.users--
	shared.idle.Reset(viewIdle)
}

func (vs *views) expire(id viewID) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if shared := vs.of[id]; shared != nil && shared.users == 0 {
		delete(vs.of, id)
		shared.view.discard()
	}
}
