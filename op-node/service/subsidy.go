package service

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// spentBelow is the fraction of a budget at which it counts as spent. It never reaches zero, as its price rises while it falls.
const spentBelow = 0.1

// subsidyNotes tells the operator of a chain whose users have spent its subsidy.
func (s *statusSource) subsidyNotes(chain sequence.ChainID) []string {
	left := s.bundles.subsidy.At(s.bundles.pool.Slot()).Filled(chain)
	if left >= spentBelow {
		return nil
	}
	return []string{fmt.Sprintf("chain %s: its subsidy is spent but for %d %%, so remote calls and relay steps wait or need far higher tips: "+
		"if that lasts, raise --%s on all nodes", chain, int(100*left), flags.RelayBudget.Name)}
}
