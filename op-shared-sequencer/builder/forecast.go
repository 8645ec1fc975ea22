package builder

import (
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// foretellHead notes what the blocks have before their fills. Voters hear of it only if a fill turns out to be long.
func (d *draft) foretellHead() {
	if d.Teller == nil {
		return
	}
	d.Teller.Add(d.order.Steps...)
	for _, b := range d.list {
		relayed := filled{Block: b, txs: d.heads[b.Chain]}
		d.Teller.Add(relayed.step())
	}
}

// fillAndTell is fillBlock, and streams what the engine takes meanwhile.
func (d *draft) fillAndTell(ctx context.Context, f *filled) error {
	if d.Teller == nil {
		return d.fillBlock(ctx, f)
	}
	told := 0
	tell := func(txs [][]byte) {
		told += len(txs)
		d.Teller.Add(sequence.Step{Chain: f.Chain, Transactions: txs})
		d.Teller.Send()
	}
	f.opts.Progress = tell
	err := d.fillBlock(ctx, f)
	f.opts.Progress = nil // a refill does not continue the stream
	if err == nil && 0 < told && told < len(f.txs) {
		tell(f.step().Transactions[told:])
	}
	return err
}
