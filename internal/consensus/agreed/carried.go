package agreed

import (
	"errors"
	"fmt"
	"slices"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// carried is what a block has after its subblock.
type carried struct {
	changes []*operators.SignedChange
	update  *operators.Update
	results []*abci.ExecTxResult // of all the block's transactions
}

// readCarried reads the transactions after a block's subblock. Voters reject a block for the error.
// If it is agreed on all the same, the rest counts.
func readCarried(txs [][]byte, seals bool) (c carried, malformed error) {
	c.results = []*abci.ExecTxResult{{}} // the subblock's
	for i, tx := range txs {
		var err error
		switch {
		case !operators.IsUpdate(tx):
			var change *operators.SignedChange
			if change, err = operators.DecodeSignedChange(tx); err == nil {
				c.changes = append(c.changes, change)
			}
		case i > 0 || !seals: // the ledger, which audits read, has no heights of a slot that was given up
			err = fmt.Errorf("%w update: it must follow a sealing subblock directly", operators.ErrMalformed)
		default:
			c.update, err = operators.DecodeUpdate(tx)
		}
		c.results = append(c.results, &abci.ExecTxResult{})
		if err != nil {
			c.results[1+i].Code = 1
			malformed = errors.Join(malformed, err)
		}
	}
	return c, malformed
}

// apply has a set take what a block carries, and returns why parts of it have no effect. The slot's boundary comes afterwards.
func (c carried) apply(set *operators.Set, height uint64, signed *operators.SignedSubblock) (refused []error) {
	slot := signed.Subblock.Slot
	for _, change := range c.changes {
		refused = append(refused, set.Apply(change, slot))
	}
	if c.update != nil {
		refused = append(refused, set.Update(c.update, height))
	}
	if signed.Ratification != nil && signed.Subblock.Last() {
		refused = append(refused, set.Ratify(signed.Ratification, slot))
	}
	return slices.DeleteFunc(refused, func(err error) bool { return err == nil })
}

// Results returns CometBFT's results of a sealing block that carries these transactions.
func Results(txs [][]byte) []*abci.ExecTxResult {
	c, _ := readCarried(txs, true)
	return c.results
}
