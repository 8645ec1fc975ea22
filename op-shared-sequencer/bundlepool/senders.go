package bundlepool

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Recovering senders would be most of a start's work, and those of a bundle that has run or ended are rarely needed again.
// So a start defers it. A pending bundle always has its senders, and so has each entry that leaves the pool.

// mayDeferSenders is false if the pool finds the bundle by a sender, or checks its terms against one.
func mayDeferSenders(b *sequence.Bundle) bool {
	hasRebate := b.Terms != nil && b.Terms.Rebate > 0
	return !IsWalletTx(b) && b.Intent() == nil && !hasRebate
}

// withSenders returns the entry, or a copy if its senders were deferred. It needs no lock.
func (e *Entry) withSenders() *Entry {
	if !e.sendersDeferred {
		return e
	}
	whole := *e
	whole.sendersDeferred = false
	whole.Senders = make([]common.Address, len(e.Transactions))
	for i, tx := range e.Transactions {
		if tx != nil {
			whole.Senders[i], _ = types.Sender(types.LatestSignerForChainID(tx.ChainId()), tx) // it was checked, or has run
		}
	}
	return &whole
}

// recoverSenders shortens the wait for the lock when a reorg makes many bundles pending. Their transactions cache the result.
func (m *memory) recoverSenders(hit []*record) {
	var entries []*Entry
	for _, r := range hit {
		mayRunAgain := r.half() || r.entry.Bundle.Expiry >= m.slot
		if mayRunAgain && r.entry.sendersDeferred {
			entries = append(entries, r.entry)
		}
	}
	mapOnAllCores(entries, (*Entry).withSenders)
}

// hasNewSigner says whether anybody has signed something new for the bundle. Who the senders are matters only if that can
// be nothing but its replacement ID.
func (r *record) hasNewSigner() bool {
	if len(r.entry.newSigners(r.repeated)) > 0 {
		return true
	}
	_, named := r.entry.Name()
	return named && len(r.entry.withSenders().newSigners(r.repeated)) > 0
}
