package slots

import (
	"context"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// balancesTime is how long a subblock may wait for the balances that it has changed.
const balancesTime = 100 * time.Millisecond

// readBalances notes the balances that the subblock has changed on each chain, for the listener. Those that an engine
// does not give are left out: the operators do not need them.
func (r *running) readBalances(ctx context.Context, sl *Slot, index uint64) {
	if !r.balances {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, balancesTime)
	defer cancel()
	_ = each(sl.blocks, func(b *block) (err error) {
		b.balances = nil
		if b.err != nil {
			return nil //nolint:nilerr // a block keeps its own error
		}
		var since *engine.Savepoint // the first subblock has all that the block has changed
		if index > 0 {
			since = &b.point
		}
		if b.balances, err = b.session.Balances(ctx, since); err != nil {
			r.log.Debug("Subblocks stream lacks balances", "chain", b.ID, "slot", sl.Time, "subblock", index, "err", err)
		}
		return nil
	})
}
