package slots

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
)

// Rules are what all operators of a set have to apply alike. A slot keeps those with which it was opened.
type Rules struct {
	Version   uint64 // of the protocol
	Subblocks int    // of a slot, while the set keeps time
	Limits    budget.Limits
	// Followers says that bundles may follow a transaction by its hash.
	Followers bool
	Refunds   refund.Policy
}

// rules are those of the next slot.
func (e *Env) rules() Rules {
	if e.Rules != nil {
		return e.Rules()
	}
	return Rules{Version: 1, Subblocks: e.Plan.Subblocks, Limits: budget.Protocol, Followers: e.Followers, Refunds: e.Refunds.Policy}
}
