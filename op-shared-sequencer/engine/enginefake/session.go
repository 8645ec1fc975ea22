package enginefake

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// session is a block under construction; the engine's mu guards it.
type session struct {
	e          *Engine
	process    int
	parent     *block
	b          *building
	forced     []engine.TxResult
	noTxPool   bool
	closed     bool
	marks      []mark
	nextMark   engine.Savepoint
	lastResult []eth.Data // the transactions at the last call of Result
}

var _ engine.Session = (*session)(nil)

type mark struct {
	id engine.Savepoint
	at *building
}

func (s *session) Forced() []engine.TxResult { return s.forced }

func (s *session) Header() engine.Header { return s.b.header() }

// enter begins a call. A call that mutates the block ends the session if its context ends, as it
// does with a real engine.
func (s *session) enter(ctx context.Context, call string, mutates bool) error {
	if err := s.e.enter(ctx, call); err != nil {
		s.e.mu.Lock()
		defer s.e.mu.Unlock()
		if mutates && !s.closed && (errors.Is(err, engine.ErrUnavailable) || errors.Is(err, engine.ErrSessionClosed)) {
			s.end()
		}
		if s.closed || s.process != s.e.process {
			return fmt.Errorf("%w: %w", engine.ErrSessionClosed, err)
		}
		return err
	}
	if s.closed || s.process != s.e.process {
		s.e.mu.Unlock()
		return s.e.wrap(call, fmt.Errorf("%w: %w", engine.ErrSessionClosed, errClosed))
	}
	return nil
}

// end closes the session. The caller holds the engine's mu.
func (s *session) end() {
	s.closed = true
	if s.process == s.e.process {
		s.e.sessions--
	}
}

func (s *session) Execute(ctx context.Context, txs [][]byte, atomic bool) ([]engine.TxResult, error) {
	if err := s.enter(ctx, "execute", true); err != nil {
		return nil, err
	}
	defer s.e.mu.Unlock()
	before := s.b.clone()
	var out []engine.TxResult
	for _, raw := range txs {
		res := s.b.apply(raw)
		if atomic && res.Err == nil && !res.Succeeded() {
			res.Err = errors.New("reverted")
		}
		out = append(out, res)
		if res.Err != nil {
			if atomic {
				s.b = before
			}
			break
		}
	}
	return out, nil
}

// Include calls the hook with the name of Execute.
func (s *session) Include(ctx context.Context, raw []byte) (engine.TxResult, error) {
	if err := s.enter(ctx, "execute", true); err != nil {
		return engine.TxResult{}, err
	}
	defer s.e.mu.Unlock()
	if err := s.allowed(raw); err != nil {
		return engine.TxResult{Hash: Hash(raw), Raw: raw, Err: err}, nil
	}
	res := s.b.apply(raw)
	if fee := s.e.policy.OperatorFee; fee > 0 {
		res.RollupFee = new(big.Int).SetUint64(res.GasUsed * fee)
	}
	return res, nil
}

func (s *session) Fill(ctx context.Context, opts engine.FillOptions) ([]engine.TxResult, *engine.Savepoint, error) {
	if err := s.enter(ctx, "fill", true); err != nil {
		return nil, nil, err
	}
	defer s.e.mu.Unlock()
	if s.noTxPool {
		return nil, nil, nil
	}
	if s.e.head() != s.parent {
		return nil, nil, s.e.wrap("fill", engine.ErrPoolBehind)
	}
	before := s.b.clone()
	var results []engine.TxResult
	s.e.pool.offer(s.b, opts, big.NewInt(s.e.policy.MinTip), func(raw []byte) bool {
		if s.allowed(raw) != nil {
			return false
		}
		res := s.b.apply(raw)
		if res.Included() {
			results = append(results, res)
		}
		return res.Included()
	})
	if !slices.ContainsFunc(results, mayExecute) {
		return results, nil, nil
	}
	savepoint := s.push(before)
	return results, &savepoint, nil
}

func (s *session) Savepoint(ctx context.Context) (engine.Savepoint, error) {
	if err := s.enter(ctx, "savepoint", false); err != nil {
		return 0, err
	}
	defer s.e.mu.Unlock()
	return s.push(s.b.clone()), nil
}

func (s *session) push(at *building) engine.Savepoint {
	s.nextMark++
	s.marks = append(s.marks, mark{s.nextMark, at})
	return s.nextMark
}

// mark finds a savepoint.
func (s *session) mark(call string, id engine.Savepoint) (int, error) {
	for i, m := range s.marks {
		if m.id == id {
			return i, nil
		}
	}
	return 0, s.e.wrap(call, fmt.Errorf("no savepoint %d", id))
}

func (s *session) Rollback(ctx context.Context, id engine.Savepoint) error {
	if err := s.enter(ctx, "rollback", true); err != nil {
		return err
	}
	defer s.e.mu.Unlock()
	i, err := s.mark("rollback", id)
	if err != nil {
		return err
	}
	s.b = s.marks[i].at
	s.marks = s.marks[:i]
	return nil
}

func (s *session) Release(ctx context.Context, id engine.Savepoint) error {
	if err := s.enter(ctx, "release", false); err != nil {
		return err
	}
	defer s.e.mu.Unlock()
	i, err := s.mark("release", id)
	if err != nil {
		return err
	}
	s.marks = s.marks[:i]
	return nil
}

func (s *session) Account(ctx context.Context, addr common.Address) (engine.Account, error) {
	if err := s.enter(ctx, "account", false); err != nil {
		return engine.Account{}, err
	}
	defer s.e.mu.Unlock()
	a := s.b.state.account(addr)
	return engine.Account{Nonce: a.nonce, Balance: a.balance, CodeHash: types.EmptyCodeHash}, nil
}

func (s *session) Balances(ctx context.Context, since *engine.Savepoint) (map[common.Address]*uint256.Int, error) {
	if err := s.enter(ctx, "balances", false); err != nil {
		return nil, err
	}
	defer s.e.mu.Unlock()
	before := s.parent.state
	if since != nil {
		i, err := s.mark("balances", *since)
		if err != nil {
			return nil, err
		}
		before = s.marks[i].at.state
	}
	out := map[common.Address]*uint256.Int{}
	for addr, a := range s.b.state.accounts {
		if was := before.account(addr); a.nonce != was.nonce || a.balance.Cmp(was.balance) != 0 {
			out[addr] = uint256.MustFromBig(a.balance)
		}
	}
	return out, nil
}

// Check compares the header's bounds, and takes all storage of accounts to be empty.
func (s *session) Check(ctx context.Context, cond *types.TransactionConditional) error {
	if err := s.enter(ctx, "check", false); err != nil {
		return err
	}
	defer s.e.mu.Unlock()
	h := s.b.header()
	if err := (&types.Header{Number: new(big.Int).SetUint64(h.Number), Time: h.Time}).CheckTransactionConditional(cond); err != nil {
		return s.e.wrap("check", fmt.Errorf("%w: %w", engine.ErrCondition, err))
	}
	for addr, known := range cond.KnownAccounts {
		if root, ok := known.Root(); ok && root != types.EmptyRootHash {
			return s.e.wrap("check", fmt.Errorf("%w: the storage root of %s is %s, not %s", engine.ErrCondition, addr, types.EmptyRootHash, root))
		}
		for key, value := range known.StorageSlots {
			if have := s.b.state.storage(addr, key); have != value {
				return s.e.wrap("check", fmt.Errorf("%w: slot %s of %s is %s, not %s", engine.ErrCondition, key, addr, have, value))
			}
		}
	}
	return nil
}

func (s *session) Result(ctx context.Context) (sequence.Result, error) {
	if err := s.enter(ctx, "result", false); err != nil {
		return sequence.Result{}, err
	}
	defer s.e.mu.Unlock()
	s.lastResult = slices.Clone(s.b.txs)
	return sequence.Result{Chain: s.e.chain, Transactions: uint64(len(s.b.txs)), GasUsed: s.b.gasUsed, ReceiptsRoot: s.b.receiptsRoot()}, nil
}

// Publish records the transactions for Engine.Published.
func (s *session) Publish(ctx context.Context, txs uint64) error {
	if err := s.enter(ctx, "publish", false); err != nil {
		return err
	}
	defer s.e.mu.Unlock()
	if txs != uint64(len(s.lastResult)) {
		return s.e.wrap("publish", fmt.Errorf("%w: %d transactions, Result gave %d", engine.ErrNotFound, txs, len(s.lastResult)))
	}
	s.e.published = s.lastResult
	return nil
}

func (s *session) Seal(ctx context.Context) (*eth.ExecutionPayloadEnvelope, error) {
	if err := s.enter(ctx, "seal", true); err != nil {
		return nil, err
	}
	defer s.e.mu.Unlock()
	b := s.b.seal()
	s.end()
	if difference := s.e.difference(b); difference != nil {
		differs := engine.Deciding(ctx)
		if differs == nil {
			return nil, s.e.wrap("seal", fmt.Errorf("%w: %w", engine.ErrSessionClosed, difference))
		}
		differs(difference)
		if b.txs[s.e.refuses] {
			b = s.forcedOnly()
		}
	}
	s.e.sealed[b.hash()] = b
	return b.env, nil
}

// difference is the error for a block about which the client differs, else nil.
func (e *Engine) difference(b *block) error {
	for tx := range b.txs {
		if e.always || e.differs[tx] || tx == e.refuses {
			return fmt.Errorf("%w: transaction %s", engine.ErrDiffers, tx)
		}
	}
	return nil
}

// forcedOnly is the session's block without user transactions.
func (s *session) forcedOnly() *block {
	b := newBuilding(s.e.signer, s.e.txs, s.parent, s.parent.state, s.b.attrs)
	for _, res := range s.forced {
		b.apply(res.Raw)
	}
	return b.seal()
}

func (s *session) Discard(ctx context.Context) error {
	if err := s.enter(ctx, "discard", true); err != nil {
		if errors.Is(err, engine.ErrSessionClosed) {
			return nil
		}
		return err
	}
	defer s.e.mu.Unlock()
	s.end()
	return nil
}
