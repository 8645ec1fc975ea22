package slots

import (
	"context"
	"slices"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/types/interoptypes"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// An owner's batch can take its chain away in the middle of a slot. The other chains then neither wait for it, nor lose the
// subblocks that their users have seen: it gets a deferred seal.

func (b *block) overtaken() bool {
	d := b.Chain.Driver()
	return d != nil && d.Overtaken(b.opening.Parent())
}

// hasOvertaken says whether one of the blocks will never exist. The others must then not come to depend on its logs.
func (sl *Slot) hasOvertaken() bool { return slices.ContainsFunc(sl.blocks, (*block).overtaken) }

// Hopeless says whether a leader gives the slot up. It is Void then, and its other blocks cannot be saved.
func (sl *Slot) Hopeless(ctx context.Context) bool {
	return sl.Troubled() && sl.unsalvageable(ctx) != ""
}

// needs says whether the slot is worthless without a block: no other is left, or one has a bundle or a message of its chain.
func (sl *Slot) needs(b *block) bool {
	if !slices.ContainsFunc(sl.blocks, func(other *block) bool { return !other.overtaken() }) {
		return true
	}
	depends := func(st sequence.Step) bool {
		return st.Chain != b.ID && slices.ContainsFunc(st.Transactions, func(raw []byte) bool { return mayExecuteMessageOf(raw, b.ID) })
	}
	for _, sub := range sl.agreed {
		for steps := range sub.Bundles() {
			if chains := sequence.ChainsOf(steps); len(chains) > 1 && slices.Contains(chains, b.ID) {
				return true
			}
		}
		if slices.ContainsFunc(sub.Steps, depends) {
			return true
		}
	}
	return false
}

// mayExecuteMessageOf goes by a transaction's access list, and is true if that cannot be read.
func mayExecuteMessageOf(raw []byte, chain sequence.ChainID) bool {
	tx := new(types.Transaction)
	if tx.UnmarshalBinary(raw) != nil {
		return true
	}
	for entries := interoptypes.TxToInteropAccessList(tx); len(entries) > 0; {
		rest, access, err := messages.ParseAccess(entries)
		if err != nil || access.ChainID == chain.ID() {
			return true
		}
		entries = rest
	}
	return false
}
