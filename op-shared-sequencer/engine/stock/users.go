package stock

import (
	"context"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/local"
)

// users is the connection of a gateway's users to the client, so that no slot waits behind their messages. They share their
// questions for the head and for single values. A send goes alone, as it cannot be repeated if a shared request is slow.
type users struct {
	jsonrpc.Client
	e      *Engine
	heads  shared[headRequest]
	values shared[valuesRequest]

	following chan struct{} // full while one of them follows the head
}

func newUsers(e *Engine, c jsonrpc.Client) *users {
	u := &users{Client: c, e: e, following: make(chan struct{}, 1)}
	u.heads.ask, u.values.ask = u.askHead, u.askValues
	return u
}

type headRequest struct {
	exact bool          // the hash is needed too
	head  *types.Header // nil unless the client has confirmed its hash
}

// catchUp follows the client's head. Otherwise that happens only when a session opens, and users have its receipts before.
func (u *users) catchUp(ctx context.Context) error {
	_, err := u.heads.do(ctx, func(*headRequest) {})
	return err
}

// exactHead is catchUp, and returns the head if it is known to be the client's. It is not after a reorg that no session has met yet.
func (u *users) exactHead(ctx context.Context) *types.Header {
	answered, err := u.heads.do(ctx, func(r *headRequest) { r.exact = true })
	if err != nil {
		return nil
	}
	return answered.head
}

func (u *users) askHead(ctx context.Context, r *headRequest) error {
	var number hexutil.Uint64
	var header hexutil.Bytes // stays empty at a client without debug
	calls := []rpc.BatchElem{{Method: "eth_blockNumber", Result: &number}}
	if r.exact { // for the other methods that give the hash, op-reth encodes the whole block
		calls = append(calls, rpc.BatchElem{Method: "debug_getRawHeader", Args: []any{rpc.LatestBlockNumber}, Result: &header})
	}
	if err := u.BatchCallContext(ctx, calls); err != nil {
		return err
	}
	if err := firstError(calls[:1]); err != nil {
		return err
	}
	if err := u.followUpTo(ctx, uint64(number)); err != nil {
		return err
	}
	if head := u.e.chain.CurrentBlock(); len(header) > 0 && head.Hash() == crypto.Keccak256Hash(header) {
		r.head = head
	}
	return nil
}

func (u *users) followUpTo(ctx context.Context, number uint64) error {
	reached := func() bool { return number <= u.e.chain.CurrentBlock().Number.Uint64() }
	if reached() {
		return nil
	}
	select {
	case u.following <- struct{}{}:
		defer func() { <-u.following }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if reached() {
		return nil
	}
	ctx = engine.Passive(ctx)
	head, err := u.e.Head(ctx)
	if err != nil {
		return err
	}
	return u.e.follow(ctx, head.Hash)
}

// valuesRequest has what is missing of each state. The answers go into the cache.
type valuesRequest struct{ missing map[*layer]*scout }

// cache reads what note adds to a scout.
func (u *users) cache(ctx context.Context, l *layer, note func(*scout)) error {
	_, err := u.values.do(ctx, func(r *valuesRequest) {
		if r.missing == nil {
			r.missing = map[*layer]*scout{}
		}
		if r.missing[l] == nil {
			r.missing[l] = newScout(u.e.states, u, l)
		}
		note(r.missing[l])
	})
	return err
}

// askValues differs from a scout's fetch in that it takes one round trip: a survey of so few accounts does not pay.
func (u *users) askValues(ctx context.Context, r *valuesRequest) error {
	for l, s := range r.missing {
		wanted := readsAt(l.ask())
		wanted.slots(slices.Collect(maps.Keys(s.slots)), func(at slot, v common.Hash) { learn(l, at, v, slotsOf) })
		for addr := range s.accounts {
			s.complete(wanted, addr, nil)
		}
		if err := wanted.read(ctx, u); err != nil {
			return err
		}
	}
	return nil
}

// stateAt gives each user a reader of its own.
func (u *users) stateAt(ctx context.Context, root common.Hash) (*state.StateDB, *runner, error) {
	db, err := u.e.stateAt(root)
	if err != nil {
		return nil, nil, err
	}
	r := runnerOf(db.Reader())
	r.ctx, r.purpose, r.rpc, r.users = ctx, local.Named, u, u
	return db, r, nil
}
