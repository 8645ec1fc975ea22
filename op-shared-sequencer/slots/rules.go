package slots

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Rules are what all operators of a set have to apply alike. A slot keeps those with which it was opened.
type Rules struct {
	Version   uint64 // of the protocol
	Subblocks int    // of a slot, while the set keeps time
	Limits    budget.Limits
	// Followers says that bundles may follow a transaction by its hash.
	Followers bool
	Refunds   refund.Policy
	// SyncChains have opted in to synchronous calls. They are ascending, and need not all be sequenced.
	SyncChains []sequence.ChainID
	// Ordering is nil while each leader takes it from its flags.
	Ordering *builder.Ordering
}

// Agreed says whether all operators are known to have these rules. In protocol version 1 each takes them from its flags,
// and a leader cannot replace a subblock that the others refuse.
func (r Rules) Agreed() bool { return r.Version >= protocol.V2 }

// stated is the version as a subblock states it.
func (r Rules) stated() uint64 {
	if !r.Agreed() {
		return 0
	}
	return r.Version
}

// rules are those of the next slot.
func (e *Env) rules() Rules {
	if e.Rules != nil {
		return e.Rules()
	}
	return Rules{Version: protocol.V1, Subblocks: e.Plan.Subblocks, Limits: budget.Protocol, Followers: e.Followers, Refunds: e.Refunds.Policy}
}
