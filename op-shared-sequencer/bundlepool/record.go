package bundlepool

import (
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// chainTx names a transaction on a chain.
type chainTx struct {
	Chain sequence.ChainID
	Tx    common.Hash
}

// record is a bundle and what became of it. Its slices are appended to or replaced, never changed in
// place: copies of a record share them.
type record struct {
	entry    *Entry
	state    State
	attempts uint64
	failure  *Failure

	// The last execution:
	slot  sequence.Slot
	items []ItemResult
	// aborts are another leader's reasons for the transactions that ran alone.
	aborts map[common.Hash]string
	// replacedOn are the chains whose block of it was replaced, the first of them in slot undoneAt.
	replacedOn []sequence.ChainID
	undoneAt   sequence.Slot
	// foundOn are those of them whose present block has its part all the same. They are not stored: a start confirms them again.
	foundOn []sequence.ChainID

	undone uint64 // executions that were replaced, as a whole or in part
	// formerRelays are transactions that relay steps made in executions before the last one.
	formerRelays []chainTx

	// Since it was sent or last executed:
	putOff   uint64 // attempts that were put off by its own fault
	timeouts uint64 // those of them that ran out of time

	arrivedIn sequence.Slot    // 0 after a restart
	repeated  []uint64         // items whose transactions were not new when it was sent, or not paid for
	public    []uint64         // items whose transactions waited in a mempool then, before any block had the bundle
	placesOf  []common.Address // accounts whose places it takes while it waits
	worth     *big.Int         // what those pay the sequencer at most, in wei
	outbid    *common.Hash     // what it replaces in the mempool, or zero; nil after a restart

	endedAt    sequence.Slot
	keptLonger bool   // its retention has passed, and it is known only for what it has dropped
	endNumber  uint64 // its place in finishedBundles.queue
	replacedBy common.Hash

	standing standing
	since    uint64 // height up to which no ending applies to it; after an agreed ending, that one's
	listedAt uint64 // height at which this operator listed it
}

// accepted says whether the bundle need not be sent again. The record may be nil.
func (r *record) accepted() bool {
	return r != nil && (r.state == Pending || r.inBlocks())
}

// inBlocks says whether the bundle is in agreed blocks, all of it.
func (r *record) inBlocks() bool { return r.state == Executed || r.state == Safe }

// wasReplaced says whether transactions of an earlier execution may be back in a mempool.
func (r *record) wasReplaced() bool { return r.undone > 0 || len(r.formerRelays) > 0 }

// half says whether some blocks of its last execution were replaced, and others are valid.
func (r *record) half() bool {
	return len(r.replacedOn) > 0 && slices.ContainsFunc(r.items, func(it ItemResult) bool {
		return !slices.Contains(r.replacedOn, it.Chain)
	})
}

// loseBlocks notes that a chain's blocks from a number on were replaced. It says whether that is new
// for a block of the last execution.
func (r *record) loseBlocks(chain sequence.ChainID, from uint64) bool {
	if !slices.ContainsFunc(r.items, func(it ItemResult) bool { return it.Chain == chain && it.BlockNumber >= from }) {
		return false
	}
	if slices.Contains(r.replacedOn, chain) {
		r.foundOn = slices.DeleteFunc(slices.Clone(r.foundOn), func(id sequence.ChainID) bool { return id == chain })
		return false
	}
	r.replacedOn = append(r.replacedOn, chain)
	return true
}

// keepRelays remembers the relay transactions of an execution that is no longer the last one.
func (r *record) keepRelays() {
	for _, it := range r.items {
		if id := (chainTx{it.Chain, it.TxHash}); !r.entry.own(&it) && !slices.Contains(r.formerRelays, id) {
			r.formerRelays = append(r.formerRelays, id)
		}
	}
}

// transactionsOn lists the transactions on a chain that are the bundle's own or that its relay steps
// made. Some may be there twice.
func (r *record) transactionsOn(chain sequence.ChainID) []common.Hash {
	var out []common.Hash
	for i, tx := range r.entry.Transactions {
		if tx != nil && r.entry.Bundle.Items[i].Chain == chain {
			out = append(out, tx.Hash())
		}
	}
	for i := range r.items {
		if it := &r.items[i]; it.Chain == chain {
			out = append(out, it.TxHash)
		}
	}
	for _, relay := range r.formerRelays {
		if relay.Chain == chain {
			out = append(out, relay.Tx)
		}
	}
	return out
}

// awaitsFirstExecution says whether a bundle is pending, and no block has ever had it.
func (r *record) awaitsFirstExecution() bool { return r.state == Pending && r.undone == 0 }
