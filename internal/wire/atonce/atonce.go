// Package atonce has the call by which a leader includes several transactions of one chain at once: op-geth's
// miner.Session.IncludeAll. It is apart from package engine, whose exported names have to be kept for ever. That package
// imports this one, so engine.TxResult is a type parameter here.
package atonce

import (
	"context"
	"errors"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
)

// Batch is transactions that are expected to succeed without calling an address. Its RLP is that of miner.Batch.
type Batch struct {
	Txs   []Tx
	Watch common.Address
	// Read are the accounts whose balances are wanted. Session.Account knows the first one afterwards, without a round trip.
	Read []common.Address
}

// Tx is a signed transaction.
type Tx struct {
	Raw []byte
	// From is its sender, or zero if the engine is to recover that. The engine trusts it, and a wrong one makes the block invalid.
	From common.Address
}

// Outcome is what has become of a Batch.
type Outcome[Result any] struct {
	Before   uint64       // an engine.Savepoint
	Results  []Result     // of the transactions that were as expected
	Balances [][]*big.Int // of Batch.Read: before the first transaction, and after each one with a result
}

// Includer is a session that takes batches.
type Includer[Result any] interface {
	// IncludeAll takes a savepoint, and is Include for each transaction, up to the first that is refused, fails or calls the
	// watched address. That one has no result but may be in the block, so the caller has to roll back.
	IncludeAll(ctx context.Context, b Batch) (Outcome[Result], error)
}

// Func is an Includer.
type Func[Result any] func(context.Context, Batch) (Outcome[Result], error)

// IncludeAll implements Includer.
func (f Func[Result]) IncludeAll(ctx context.Context, b Batch) (Outcome[Result], error) {
	return f(ctx, b)
}

// Session is an engine.Session.
type Session[Result any] interface {
	Include(ctx context.Context, tx []byte) (Result, error)
}

// IncludeAll calls that method of a session. After errors.ErrUnsupported, as from the op-geth of an earlier release, the
// session is as it was.
func IncludeAll[Result any](ctx context.Context, s Session[Result], b Batch) (Outcome[Result], error) {
	if includer, ok := s.(Includer[Result]); ok {
		return includer.IncludeAll(ctx, b)
	}
	return Outcome[Result]{}, errors.ErrUnsupported
}
