package executor

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-core/interop"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth/safety"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// CheckAccessList says whether the described block could execute every message that a transaction
// declares. op-geth's transaction pool asks this, with the arguments of supervisor_checkAccessList or
// interop_checkAccessList. entries are the storage keys of the CrossL2Inbox in the access list. With a
// timeout, the messages must not expire before it. CheckAccessList does not see messages of the slot
// under construction, so a pool has to ask again.
//
// The history has only agreed blocks, and all their messages were checked. So it has the safety levels
// local-unsafe and cross-unsafe at once, and no other. Messages of external chains must have reached
// the operator's own level, whichever of the two is asked for.
func (x *Executor) CheckAccessList(entries []common.Hash, level safety.Level, in messages.ExecutingDescriptor) error {
	if x.Failsafe() {
		return interop.ErrFailsafeEnabled
	}
	if level != safety.LocalUnsafe && level != safety.CrossUnsafe {
		return fmt.Errorf("safety level %q cannot be checked, expected %q or %q: %w", level, safety.LocalUnsafe, safety.CrossUnsafe, interop.ErrOutOfScope)
	}
	id, ok := in.ChainID.Uint64()
	if !ok {
		return fmt.Errorf("executing chain %s: %w", in.ChainID, interop.ErrUnknownChain)
	}
	chain, slot := sequence.ChainID(id), sequence.Slot(in.Timestamp)
	for n := uint32(0); len(entries) > 0; n++ {
		rest, access, err := messages.ParseAccess(entries)
		if err != nil {
			return fmt.Errorf("chain %s slot %d: access %d: %w", chain, slot, n, err)
		}
		entries = rest
		m := messageOf(access)
		if no := x.checkAccess(chain, in, &m); no != nil {
			return no.at(chain, slot, common.Hash{}, n, &m)
		}
	}
	return nil
}

func (x *Executor) checkAccess(chain sequence.ChainID, in messages.ExecutingDescriptor, m *messages.ExecutingMessage) *refusal {
	initiating, no := x.link(chain, in.Timestamp, m)
	if no != nil {
		return no
	}
	// link has checked that the message has not expired at in.Timestamp.
	if in.Timeout > x.expiry-(in.Timestamp-m.Timestamp) {
		return refuse(RuleExpiry, "%d s old, will be older than %d s before the timeout of %d s", in.Timestamp-m.Timestamp, x.expiry, in.Timeout)
	}
	if no := x.checkRisk(chain, m); no != nil {
		return no
	}
	if x.external.chains[initiating] {
		return x.checkExternal(initiating, in.Timestamp, m)
	}
	head, ok := x.history.Head(initiating)
	if !ok {
		return noHistory(initiating)
	}
	return x.lookup(initiating, head.ID(), m)
}
