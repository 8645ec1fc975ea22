package engine

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Limits of one call of sessionExecute, well below those of the engine: 10,000 transactions, and 32 MB for
// a WebSocket message, in which hex doubles the bytes.
const (
	maxCallTxs   = 5_000
	maxCallBytes = 8 << 20
)

// clientSession is a session in another process.
type clientSession struct {
	c      *Client
	id     wireID
	forced []TxResult
	header Header
	closed atomic.Bool
	seen   seenTxs
	vacate func() // gives its place back

	changes atomic.Uint64 // counts the beginnings and the ends of calls that may change the block
	sender  atomic.Pointer[knownAccount]
}

// knownAccount is that of the last sender. A leader reads its relayer's before and after each carrier.
type knownAccount struct {
	address common.Address
	wireAccount
	at uint64 // it holds while changes is this
}

var _ Session = (*clientSession)(nil)

func (s *clientSession) Forced() []TxResult { return s.forced }
func (s *clientSession) Header() Header     { return s.header }

// refused says whether the engine has refused a call for its arguments or for the state of the pool. The
// block is then as it was.
func refused(err error) bool {
	switch errorCode(err) {
	case codeBadTransaction, codeTooManyTransactions, codePoolBehind, codeUnknownSavepoint, codeUnknownOrder, codeMethodNotFound:
		return true
	}
	return false
}

// call makes a call that may change the block.
func (s *clientSession) call(ctx context.Context, result any, method string, args ...any) error {
	return s.callLonger(ctx, 0, result, method, args...)
}

func (s *clientSession) callLonger(ctx context.Context, extra time.Duration, result any, method string, args ...any) error {
	if s.closed.Load() {
		return s.wrap(method, ErrSessionClosed)
	}
	if method != savepointMethod {
		s.changes.Add(1)
		defer s.changes.Add(1)
	}
	err := s.c.rpc.callLonger(ctx, extra, result, method, append([]any{s.id}, args...)...)
	return s.fail(method, err, refused(err))
}

// fail wraps the error of a call, if there is one. Unless the block is known to be unchanged, the session ends
// with it.
func (s *clientSession) fail(what string, err error, unchanged bool) error {
	if err == nil {
		return nil
	}
	if !unchanged {
		s.closed.Store(true)
		if !errors.Is(err, ErrSessionClosed) {
			err = fmt.Errorf("%w: %w", ErrSessionClosed, err)
		}
	}
	return s.wrap(what, err)
}

func (s *clientSession) wrap(what string, err error) error {
	return fmt.Errorf("chain %s: block %d: %s: %w", s.c.chain, s.header.Number, what, err)
}

func (s *clientSession) Execute(ctx context.Context, txs [][]byte, atomic bool) ([]TxResult, error) {
	if len(txs) == 0 {
		return nil, nil
	}
	if s.chunkLen(txs) == len(txs) {
		results, err := s.execute(ctx, txs, atomic)
		if errorCode(err) != codeBadTransaction {
			return results, err
		}
	}
	return s.executeParts(ctx, txs, atomic)
}

// replayFrom is the length of a list from which on it is sent in binary.
const replayFrom = 8

// execute runs a list that fits into one call.
func (s *clientSession) execute(ctx context.Context, txs [][]byte, atomic bool) ([]TxResult, error) {
	if atomic || len(txs) < replayFrom {
		return s.executeJSON(ctx, txs, atomic)
	}
	const method = "engine_sessionReplay"
	var wire wireFilled
	list, _ := rlp.EncodeToBytes(txs)                                                  // bytes always encode
	if err := s.call(ctx, &wire, method, list); errorCode(err) == codeMethodNotFound { // an op-geth of an earlier release
		return s.executeJSON(ctx, txs, false)
	} else if err != nil {
		return nil, err
	}
	results, err := wire.results(s.header, txs...)
	if s.seen.add(results); err != nil || len(results) == len(txs) {
		return results, s.fail(method, err, false)
	}
	rest, err := s.executeJSON(ctx, txs[len(results):], false) // which says why the next one is refused
	return append(results, rest...), s.fail(method, err, false)
}

func (s *clientSession) executeJSON(ctx context.Context, txs [][]byte, atomic bool) ([]TxResult, error) {
	const method = "engine_sessionExecute"
	raw := make([]hexutil.Bytes, len(txs))
	for i, tx := range txs {
		raw[i] = tx
	}
	var wire []wireTx
	if err := s.call(ctx, &wire, method, raw, atomic); err != nil {
		return nil, err
	}
	results, err := toResults(wire, txs)
	if err == nil && !Failed(results) && len(results) != len(txs) {
		err = fmt.Errorf("engine gave %d results for %d transactions and no reason", len(results), len(txs))
	}
	if err == nil && (!atomic || !Failed(results)) {
		s.seen.add(results)
	}
	return results, s.fail(method, err, false)
}

// Failed says whether a run of transactions ended with one that could not be included.
func Failed(results []TxResult) bool {
	return len(results) > 0 && results[len(results)-1].Err != nil
}

// executeParts runs lists that are too long for one call, and lists that contain bytes which do not
// decode as a transaction.
func (s *clientSession) executeParts(ctx context.Context, txs [][]byte, atomic bool) ([]TxResult, error) {
	var before Savepoint
	if atomic {
		var err error
		if before, err = s.Savepoint(ctx); err != nil {
			return nil, err
		}
	}
	var all []TxResult
	for len(txs) > 0 && !Failed(all) {
		n := s.chunkLen(txs)
		results, err := s.execute(ctx, txs[:n], atomic)
		if errorCode(err) == codeBadTransaction {
			results, err = s.executeMalformed(ctx, txs[:n], atomic, err)
		}
		if err != nil {
			// Earlier parts may be in the block, and the caller cannot know which.
			return nil, s.fail("execute in parts", err, false)
		}
		all, txs = append(all, results...), txs[n:]
	}
	if !atomic {
		return all, nil
	}
	if Failed(all) {
		return all, s.Rollback(ctx, before)
	}
	return all, s.Release(ctx, before)
}

// executeMalformed runs the transactions before the first bytes that do not decode, and adds a result
// for those bytes.
func (s *clientSession) executeMalformed(ctx context.Context, txs [][]byte, atomic bool, cause error) ([]TxResult, error) {
	for i, raw := range txs {
		err := new(types.Transaction).UnmarshalBinary(raw)
		if err == nil {
			continue
		}
		var results []TxResult
		if i > 0 {
			var err error
			if results, err = s.execute(ctx, txs[:i], atomic); err != nil || Failed(results) {
				return results, err
			}
		}
		return append(results, MalformedTx(raw, err)), nil
	}
	return nil, cause // only the engine finds one malformed: its version is another
}

// MalformedTx is the result of bytes that do not decode as a transaction. It is exported for
// implementations of Engine.
func MalformedTx(raw []byte, err error) TxResult {
	return TxResult{Hash: crypto.Keccak256Hash(raw), Raw: raw, Err: fmt.Errorf("malformed transaction: %w", err)}
}

// chunkLen is how many of the transactions one call carries, at least one.
func (s *clientSession) chunkLen(txs [][]byte) int {
	size := 0
	for i, tx := range txs {
		if size += len(tx); i > 0 && (i == s.c.maxTxs || size > maxCallBytes) {
			return i
		}
	}
	return len(txs)
}

func (s *clientSession) Fill(ctx context.Context, opts FillOptions) ([]TxResult, *Savepoint, error) {
	const method = "engine_sessionFill"
	args := wireFill{
		MaxGas: hexutil.Uint64(opts.MaxGas), MaxBytes: hexutil.Uint64(opts.MaxBytes), MaxMs: millis(opts.MaxTime),
		Skip: opts.Skip, Interop: opts.Interop, Reject: opts.Reject, Order: opts.Order,
		MinRunMs: millis(opts.MinRun), PatienceMs: millis(opts.Patience),
	}
	if target := opts.Target; target != (FillTarget{}) {
		args.Target = &wireTarget{Gas: hexutil.Uint64(target.Gas), MinMs: millis(target.MinTime), MaxMs: millis(opts.Longest())}
	}
	if args.Skip == nil {
		args.Skip = []common.Hash{}
	}
	if args.Reject == nil {
		args.Reject = []common.Hash{}
	}
	if opts.Progress != nil {
		defer s.watchFill(ctx, opts.Progress)()
	}
	var wire wireFilled
	if err := s.callLonger(ctx, max(opts.Longest(), opts.Patience), &wire, method, args); err != nil {
		return nil, nil, err
	}
	results, err := wire.results(s.header)
	if err != nil {
		return nil, nil, s.fail(method, err, false)
	}
	s.seen.add(results)
	before := (*Savepoint)(wire.Savepoint)
	if before != nil {
		s.seen.mark(*before, len(results))
	}
	return results, before, nil
}

// millis rounds up, because 0 means no bound.
func millis(d time.Duration) hexutil.Uint64 {
	return hexutil.Uint64((max(0, d) + time.Millisecond - 1) / time.Millisecond)
}

const savepointMethod = "engine_sessionSavepoint"

func (s *clientSession) Savepoint(ctx context.Context) (Savepoint, error) {
	var id hexutil.Uint64
	if err := s.call(ctx, &id, savepointMethod); err != nil {
		return 0, err
	}
	s.seen.mark(Savepoint(id), 0)
	return Savepoint(id), nil
}

func (s *clientSession) Rollback(ctx context.Context, p Savepoint) error {
	err := s.call(ctx, nil, "engine_sessionRollback", hexutil.Uint64(p))
	if err == nil {
		s.seen.rollback(p)
	}
	return err
}

func (s *clientSession) Release(ctx context.Context, p Savepoint) error {
	return s.call(ctx, nil, "engine_sessionRelease", hexutil.Uint64(p))
}

// read makes a call that does not change the block: the session survives a caller that gives up, and an
// answer that cannot be decoded.
func (s *clientSession) read(ctx context.Context, result any, method string, args ...any) error {
	if s.closed.Load() {
		return s.wrap(method, ErrSessionClosed)
	}
	err := s.c.rpc.CallContext(ctx, result, method, append([]any{s.id}, args...)...)
	return s.fail(method, err, !engineLost(err))
}

// engineLost says whether the error of a read means that the engine has lost the session, or may have.
func engineLost(err error) bool {
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrSessionClosed) || errors.Is(err, ErrParentState)
}

func (s *clientSession) Account(ctx context.Context, addr common.Address) (Account, error) {
	var a wireAccount
	if known := s.sender.Load(); known != nil && known.address == addr && known.at == s.changes.Load() && !s.closed.Load() {
		a = known.wireAccount
		a.Balance = (*hexutil.Big)(new(big.Int).Set(a.Balance.ToInt()))
	} else if err := s.read(ctx, &a, "engine_sessionAccount", addr); err != nil {
		return Account{}, err
	}
	if a.Balance == nil {
		return Account{}, s.wrap("engine_sessionAccount", errors.New("engine gave no balance"))
	}
	return Account{Nonce: uint64(a.Nonce), Balance: a.Balance.ToInt(), CodeHash: a.CodeHash}, nil
}

func (s *clientSession) Check(ctx context.Context, cond *types.TransactionConditional) error {
	return s.read(ctx, nil, "engine_sessionCheck", cond)
}

// resultAttempts bounds how often Result reads again because another call has changed the block meanwhile.
const resultAttempts = 100

func (s *clientSession) Result(ctx context.Context) (sequence.Result, error) {
	const what = "result"
	if s.closed.Load() {
		return sequence.Result{}, s.wrap(what, ErrSessionClosed)
	}
	var (
		before, after wireStatus
		commitment    wireCommitment
	)
	// Other calls may come between those of a batch.
	for range resultAttempts {
		batch := []rpc.BatchElem{
			{Method: "engine_sessionStatus", Args: []any{s.id}, Result: &before},
			{Method: "engine_sessionCommitment", Args: []any{s.id}, Result: &commitment},
			{Method: "engine_sessionStatus", Args: []any{s.id}, Result: &after},
		}
		err := s.c.rpc.BatchCallContext(ctx, batch)
		for _, e := range batch {
			err = errors.Join(err, e.Error)
		}
		if err != nil {
			return sequence.Result{}, s.fail(what, err, !engineLost(err))
		}
		if before.BaseFee == nil || after.BaseFee == nil || commitment.ReceiptsRoot == (common.Hash{}) {
			return sequence.Result{}, s.wrap(what, errors.New("engine gave no commitment"))
		}
		if before.TxCount == after.TxCount && before.GasUsed == after.GasUsed && after.GasUsed == commitment.GasUsed {
			return sequence.Result{
				Chain:        s.c.chain,
				Transactions: uint64(after.TxCount),
				GasUsed:      uint64(commitment.GasUsed),
				ReceiptsRoot: commitment.ReceiptsRoot,
			}, nil
		}
	}
	return sequence.Result{}, s.wrap(what, fmt.Errorf("the block changed during each of %d attempts to read it", resultAttempts))
}

func (s *clientSession) Publish(ctx context.Context, txs uint64) error {
	const method = "engine_sessionPublish"
	if s.closed.Load() {
		return s.wrap(method, ErrSessionClosed)
	}
	err := s.c.rpc.CallContext(ctx, nil, method, s.id, hexutil.Uint64(txs))
	if errorCode(err) == codeNoCut {
		err = fmt.Errorf("%w: %w", ErrNotFound, err)
	}
	if err != nil {
		return s.wrap(method, err) // no error of this call changes the block
	}
	return nil
}

func (s *clientSession) Seal(ctx context.Context) (*eth.ExecutionPayloadEnvelope, error) {
	const method = "engine_sessionSeal"
	var sealed wireSealed
	txs, digest := s.seen.payload()
	err := s.call(ctx, &sealed, method, digest)
	s.closed.Store(true)
	if err != nil {
		return nil, err
	}
	p := sealed.Envelope.ExecutionPayload
	if p == nil || uint64(p.BlockNumber) != s.header.Number || p.BlockHash == (common.Hash{}) {
		return nil, s.wrap(method, fmt.Errorf("engine sealed another block than %d, or none", s.header.Number))
	}
	if sealed.Known {
		p.Transactions = txs
	}
	if len(p.Transactions) == 0 { // every block has at least those of its attributes
		return nil, s.wrap(method, errors.New("engine sealed a block without transactions"))
	}
	return &sealed.Envelope, nil
}

func (s *clientSession) Discard(ctx context.Context) error {
	s.closed.Store(true)
	_, err := seeThrough(ctx, func(ctx context.Context) (any, error) {
		defer s.vacate() // the engine answers once the session's last call has ended
		return nil, s.c.rpc.CallContext(ctx, nil, "engine_sessionDiscard", s.id)
	}, nil)
	if err == nil || errors.Is(err, ErrSessionClosed) {
		return nil
	}
	return s.wrap("engine_sessionDiscard", err)
}
