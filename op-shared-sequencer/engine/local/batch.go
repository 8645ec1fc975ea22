package local

import (
	"context"

	"github.com/ethereum/go-ethereum/miner"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// batchHost is a Host of one session, which it makes a atonce.Includer. As a method of Session, that call would have to be kept for ever.
type batchHost interface {
	// ServeBatches is called by Open.
	ServeBatches(atonce.Func[engine.TxResult])
}

func (s *Session) includeAll(ctx context.Context, b atonce.Batch) (none atonce.Outcome[engine.TxResult], _ error) {
	const what = "include all"
	leave, err := s.enterFor(ctx, what, Named)
	if err != nil {
		return none, err
	}
	defer leave()
	txs, raw := make([]miner.BatchTx, len(b.Txs)), make([][]byte, len(b.Txs))
	for i, tx := range b.Txs {
		txs[i], raw[i] = miner.BatchTx(tx), tx.Raw
	}
	ran, err := s.Miner.IncludeAll(ctx, miner.Batch{Txs: txs, Watch: b.Watch, Read: b.Read})
	if err != nil {
		return none, s.end(what, err)
	}
	return atonce.Outcome[engine.TxResult]{Before: ran.Before, Results: toResults(ran.Results, raw), Balances: ran.Balances}, nil
}
