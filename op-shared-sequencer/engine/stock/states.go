package stock

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// states keeps what was read of the states of the client's blocks, and what blocks made here have changed.
type states struct {
	db *noTries

	mu     sync.Mutex
	layers lru.BasicLRU[common.Hash, *layer] // by state root
	codes  *lru.SizeConstrainedCache[common.Hash, []byte]
}

const (
	keptStates = 2 * maxDepth
	keptCode   = 64 << 20 // bytes
	readTime   = 5 * time.Second
)

func newStates() *states {
	return &states{
		db:     newNoTries(),
		layers: lru.NewBasicLRU[common.Hash, *layer](keptStates), codes: lru.NewSizeConstrainedCache[common.Hash, []byte](keptCode),
	}
}

// layer returns the state with a root, nil if it is not known.
func (s *states) layer(root common.Hash) *layer {
	s.mu.Lock()
	defer s.mu.Unlock()
	l, _ := s.layers.Get(root)
	return l
}

// grow adds the state after a block that was made here on another.
func (s *states) grow(parent *layer, root common.Hash, changed values) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.layers.Get(root); !ok && !parent.base.flushed.Load() {
		s.layers.Add(root, parent.next(changed))
	}
}

// flush gives up all values that are kept, as any of them may be wrong. Open sessions go on with them.
func (s *states) flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, root := range s.layers.Keys() {
		if l, ok := s.layers.Peek(root); ok {
			l.base.flushed.Store(true)
		}
	}
}

// canonical notes that the client can read a state at a block. The block may have been made elsewhere, or be an old one
// that is the head again.
func (s *states) canonical(root, block common.Hash) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l, ok := s.layers.Get(root); !ok || !l.canonical(block) {
		s.layers.Add(root, newLayer(block))
	}
}

// reader reads one state, value by value. It implements state.Reader.
type reader struct {
	*states
	rpc    jsonrpc.Client
	layer  *layer
	failed atomic.Pointer[error]
	turn   chan struct{}   // full during a call of a session
	ctx    context.Context // that call's
}

// enter begins a call of a session, after those before it.
func (r *reader) enter(ctx context.Context) (leave func(), err error) {
	select {
	case r.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	r.ctx = ctx
	return func() { <-r.turn }, nil
}

// call asks the client. After a failure nothing more is asked: a state that lacks a value is of no use, and each call to
// a client that hangs would take its time.
func (r *reader) call(what string, do func(context.Context) error) error {
	if err := r.failed.Load(); err != nil {
		return *err
	}
	ctx, cancel := context.WithTimeout(r.ctx, readTime)
	defer cancel()
	err := do(ctx)
	if err != nil {
		err = fmt.Errorf("reading %s: %w", what, err)
		if _, answered := errors.AsType[rpc.Error](err); !answered {
			err = fmt.Errorf("%w: %w", engine.ErrUnavailable, err)
		}
		r.failed.Store(&err)
	}
	return err
}

func (r *reader) Account(addr common.Address) (*types.StateAccount, error) {
	a, ok, ask, err := find(r.layer, addr, accountsOf)
	if err == nil && !ok {
		if a, err = r.readAccount(addr, ask); err == nil {
			learn(r.layer, addr, a, accountsOf)
		}
	}
	if a == nil || err != nil {
		return nil, err
	}
	return a.Copy(), nil
}

func (r *reader) Storage(addr common.Address, key common.Hash) (common.Hash, error) {
	at := slot{addr, key}
	v, ok, ask, err := find(r.layer, at, slotsOf)
	if err != nil || ok {
		return v, err
	}
	err = r.call(fmt.Sprintf("slot %s of %s", key, addr), func(ctx context.Context) error {
		return r.rpc.CallContext(ctx, &v, "eth_getStorageAt", addr, key, rpc.BlockNumberOrHashWithHash(ask, false))
	})
	if err != nil {
		return common.Hash{}, err
	}
	learn(r.layer, at, v, slotsOf)
	return v, nil
}

// readAccount asks the client.
func (r *reader) readAccount(addr common.Address, ask common.Hash) (*types.StateAccount, error) {
	var got answer
	calls := got.calls(addr, rpc.BlockNumberOrHashWithHash(ask, false))
	if err := r.call(fmt.Sprintf("account %s", addr), func(ctx context.Context) error {
		return batch(ctx, r.rpc, calls)
	}); err != nil {
		return nil, err
	}
	return got.account(addr, r.codes)
}

// batch makes calls at once, and returns the first error of any.
func batch(ctx context.Context, c jsonrpc.Client, calls []rpc.BatchElem) error {
	if err := c.BatchCallContext(ctx, calls); err != nil {
		return err
	}
	return firstError(calls)
}

func firstError(calls []rpc.BatchElem) error {
	for _, c := range calls {
		if c.Error != nil {
			return failed(c.Method, c.Error)
		}
	}
	return nil
}

// answer is what a client says of an account.
type answer struct {
	balance  *hexutil.Big
	nonce    hexutil.Uint64
	code     hexutil.Bytes
	codeHash common.Hash // instead of code that is kept
}

// calls are those that fill the answer.
func (a *answer) calls(addr common.Address, at rpc.BlockNumberOrHash) []rpc.BatchElem {
	return []rpc.BatchElem{
		{Method: "eth_getBalance", Args: []any{addr, at}, Result: &a.balance},
		{Method: "eth_getTransactionCount", Args: []any{addr, at}, Result: &a.nonce},
		{Method: "eth_getCode", Args: []any{addr, at}, Result: &a.code},
	}
}

// rest are the calls for what a survey does not say.
func (a *answer) rest(addr common.Address, at rpc.BlockNumberOrHash, known surveyed, codes *lru.SizeConstrainedCache[common.Hash, []byte]) []rpc.BatchElem {
	calls := a.calls(addr, at)
	a.balance = (*hexutil.Big)(known.balance.ToBig())
	if _, kept := codes.Get(known.codeHash); kept {
		a.codeHash = known.codeHash
	} else if known.codeHash != types.EmptyCodeHash {
		return calls[1:]
	}
	return calls[1:2]
}

// account returns the account, nil if there is none. Its storage root is not known: nothing needs it but conditions,
// which ask for it.
func (a *answer) account(addr common.Address, codes *lru.SizeConstrainedCache[common.Hash, []byte]) (*types.StateAccount, error) {
	if a.balance == nil {
		return nil, fmt.Errorf("reading account %s: the client gave no balance", addr)
	}
	wei, over := uint256.FromBig(a.balance.ToInt())
	if over {
		return nil, fmt.Errorf("reading account %s: its balance has more than 256 bits", addr)
	}
	noCode := len(a.code) == 0 && a.codeHash == (common.Hash{})
	if a.nonce == 0 && wei.IsZero() && noCode {
		return nil, nil // EIP-161: there is none
	}
	out := &types.StateAccount{Nonce: uint64(a.nonce), Balance: wei, Root: types.EmptyRootHash, CodeHash: types.EmptyCodeHash.Bytes()}
	if len(a.code) > 0 {
		hash := crypto.Keccak256Hash(a.code)
		codes.Add(hash, a.code)
		out.CodeHash = hash.Bytes()
	} else if a.codeHash != (common.Hash{}) {
		out.CodeHash = a.codeHash.Bytes()
	}
	return out, nil
}

// Code returns the code of an account that was read. If it is not kept any more, it is read again.
func (r *reader) Code(addr common.Address, hash common.Hash) []byte {
	if code, ok := r.codes.Get(hash); ok {
		return code
	}
	var code hexutil.Bytes
	err := r.call(fmt.Sprintf("code of %s", addr), func(ctx context.Context) error {
		return r.rpc.CallContext(ctx, &code, "eth_getCode", addr, rpc.BlockNumberOrHashWithHash(r.layer.ask(), false))
	})
	if err != nil || crypto.Keccak256Hash(code) != hash {
		return nil // op-geth takes that for an error
	}
	r.codes.Add(hash, code)
	return code
}

func (r *reader) CodeSize(addr common.Address, hash common.Hash) int { return len(r.Code(addr, hash)) }
func (r *reader) Has(addr common.Address, hash common.Hash) bool     { return len(r.Code(addr, hash)) > 0 }
