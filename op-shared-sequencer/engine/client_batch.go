package engine

import (
	"context"
	"errors"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
)

// wireBatched answers engine_sessionIncludeAll (eth/catalyst/session_batch.go in the patch queue).
type wireBatched struct {
	wireFilled
	RollupFees []*big.Int   `json:"rollupFees"`
	Balances   [][]*big.Int `json:"balances"`
	Account    *wireAccount `json:"account"`
}

// IncludeAll implements atonce.Includer.
func (s *clientSession) IncludeAll(ctx context.Context, b atonce.Batch) (none atonce.Outcome[TxResult], _ error) {
	const method = "engine_sessionIncludeAll"
	encoded, _ := rlp.EncodeToBytes(&b) // every field has an RLP form
	alone := s.changes.Load() + 2
	var wire wireBatched
	err := s.call(ctx, &wire, method, encoded)
	if errorCode(err) == codeMethodNotFound {
		return none, s.wrap(method, errors.ErrUnsupported)
	}
	if err != nil {
		return none, err
	}
	results, err := wire.resultsOf(s.header, b)
	if err != nil {
		return none, s.fail(method, err, false)
	}
	s.seen.add(results)
	s.seen.mark(Savepoint(*wire.Savepoint), len(results))
	if len(b.Read) > 0 && wire.Account != nil && wire.Account.Balance != nil {
		s.sender.Store(&knownAccount{b.Read[0], *wire.Account, alone})
	}
	return atonce.Outcome[TxResult]{Before: uint64(*wire.Savepoint), Results: results, Balances: wire.Balances}, nil
}

// resultsOf also checks that the answer is whole.
func (w *wireBatched) resultsOf(header Header, b atonce.Batch) ([]TxResult, error) {
	raw := make([][]byte, len(b.Txs))
	for i, tx := range b.Txs {
		raw[i] = tx.Raw
	}
	results, err := w.results(header, raw...)
	lacksAny := func(wei []*big.Int, expected int) bool { return len(wei) != expected || slices.Contains(wei, nil) }
	lacksBalance := func(wei []*big.Int) bool { return lacksAny(wei, len(b.Read)) }
	switch {
	case err != nil:
		return nil, err
	case w.Savepoint == nil:
		return nil, errors.New("engine gave no savepoint")
	case lacksAny(w.RollupFees, len(results)):
		return nil, errors.New("engine did not give the fee of each transaction")
	case len(w.Balances) != len(results)+1 || slices.ContainsFunc(w.Balances, lacksBalance):
		return nil, errors.New("engine did not give all balances")
	}
	for i := range results {
		results[i].RollupFee = w.RollupFees[i]
	}
	return results, nil
}
