package stock

import (
	"context"
	"math/big"
	"time"
)

// A client applies its miner's limits to the blocks that it fills itself, and does not tell what they are. So the operator
// sets them here. They last until the process ends, as a client's do.

// SetMaxDASize limits the estimated bytes on L1 of a transaction, and of a block, as miner_setMaxDASize does. 0 is no limit.
func (e *Engine) SetMaxDASize(tx, block *big.Int) { e.miner.SetMaxDASize(tx, block) }

// SetMinTip has fills leave out transactions that pay a lower tip, as miner_setGasPrice does. It must fit 256 bits.
func (e *Engine) SetMinTip(wei *big.Int) error { return e.miner.SetGasTip(wei) }

// Throttle implements engine.Throttler.
func (e *Engine) Throttle(_ context.Context, tx, block uint64, lasts time.Duration) error {
	e.miner.Throttle(tx, block, lasts)
	return nil
}
