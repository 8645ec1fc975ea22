package bundlepool

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// checkSets refuses what needs a message between dependency sets, as far as that shows without running it.
func (a *admission) checkSets(e *Entry) error {
	items := e.Bundle.Items
	for i, it := range items {
		var kind, err error
		switch {
		case e.Bundle.Intent() != nil:
			kind, err = ErrUnknownChain, a.cfg.Sets.Check(items[0].Chain, it.Chain)
		case it.Relay():
			kind, err = ErrRelay, a.checkRelayed(items[:i], it.Chain)
		default:
			kind, err = ErrInvalidTx, a.cfg.Sets.CheckTransaction(it.Chain, e.Transactions[i])
		}
		if err != nil {
			return &InvalidError{Item: i, Chain: it.Chain, Kind: kind, Detail: err.Error()}
		}
	}
	return nil
}

// checkRelayed refuses a relay step whose possible senders are all in other sets.
func (a *admission) checkRelayed(before []sequence.BundleItem, to sequence.ChainID) (refusal error) {
	for _, sender := range before {
		if sender.Chain == to && !sender.Sync {
			continue
		}
		err := a.cfg.Sets.Check(sender.Chain, to)
		if err == nil {
			return nil
		}
		refusal = fmt.Errorf("it has nothing to relay, as %w", err)
	}
	return refusal
}
