package engine

import (
	"context"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
)

func (s *clientSession) Refund(ctx context.Context, tx []byte, wei uint64, agreed bool) (TxResult, error) {
	if IsTraced(ctx) && !agreed {
		return s.one(ctx, tx, "engine_sessionTrace", hexutil.Uint64(wei))
	}
	return s.one(ctx, tx, "engine_sessionRefund", hexutil.Uint64(wei), agreed)
}

func (s *clientSession) Include(ctx context.Context, tx []byte) (TxResult, error) {
	if IsTraced(ctx) {
		return s.one(ctx, tx, "engine_sessionTrace")
	}
	return s.one(ctx, tx, "engine_sessionInclude")
}

// one runs one transaction by a method of its own.
func (s *clientSession) one(ctx context.Context, tx []byte, method string, args ...any) (TxResult, error) {
	var wire wireTx
	alone := s.changes.Load() + 2
	if err := s.call(ctx, &wire, method, append([]any{hexutil.Bytes(tx)}, args...)...); err != nil {
		if errorCode(err) == codeBadTransaction {
			if cause := new(types.Transaction).UnmarshalBinary(tx); cause != nil {
				return MalformedTx(tx, cause), nil
			} // only the engine finds it malformed: its version is another
		}
		return TxResult{}, err
	}
	results, err := toResults([]wireTx{wire}, [][]byte{tx})
	if err != nil {
		return TxResult{}, s.fail(method, err, false)
	}
	s.seen.add(results)
	if wire.Sender != nil && wire.Sender.Balance != nil {
		s.sender.Store(&knownAccount{wire.From, *wire.Sender, alone})
	}
	return results[0], nil
}
