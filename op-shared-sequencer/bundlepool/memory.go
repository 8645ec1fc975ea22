package bundlepool

import (
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// memory is all that the pool knows of bundles and chains. It has no way to the disk.
type memory struct {
	cfg Config
	log log.Logger

	// mu guards the fields below. The methods are called with it held, and never release it.
	mu sync.Mutex
	contents
	version uint64                      // changes with what a snapshot holds
	heads   map[sequence.ChainID]uint64 // number of the newest block that the chain's engine has
	changed chan struct{}               // closed when a bundle becomes pending, then made anew
	shared  bool                        // see ShareEndings
	held    map[sequence.ChainID]string // see SetWaiting
}

// contents are the bundles and what they are found by. Restore replaces them as a whole.
type contents struct {
	slot        sequence.Slot
	arrivals    uint64                      // how many bundles have arrived; each has its number
	beforeReorg uint64                      // how many had when blocks were last replaced
	settled     map[sequence.ChainID]uint64 // number of the newest settled block

	active       map[common.Hash]*record // pending, executed and undone
	waiting      waitingBundles          // the pending ones of them
	finished     finishedBundles         // all others, but for
	endedRepeats finishedBundles         // the repeats of them, which push out none of the others
	reserved     reservations
	byBlock      blockIndex       // the active ones
	named        map[Name]*record // pending and executed bundles by replacement ID
	// withdrawn are bundles that were cancelled or replaced, and when they expire: until then they are
	// not taken again, whatever else is forgotten of them. So one that arrives late over another way
	// does not bring them back.
	withdrawn map[common.Hash]sequence.Slot
	// seen says how many known bundles have a transaction.
	seen map[chainTx]int
	// The known bundles of wallet transactions.
	walletTxByHash  bundlesBy[chainTx]
	walletTxByNonce bundlesBy[accountNonce]
	// Arrival numbers of the last bundle that Weed has asked about, and of the last one it may ask about.
	weeded, weedable uint64

	tally       tally
	loaded      sequence.Slot                // tally.Highest as it was restored
	tags        map[sequence.Tag]common.Hash // of all known bundles
	awaited     map[common.Hash]*record      // finished bundles that the set has not ended yet
	unannounced map[common.Hash]bool         // those that it has ended, until that is on disk

	archive    archive
	archivable archivableBundles
	omitted    map[chainTx]omission // see withheld.go
	// confirmedIn has the block that ConfirmedIn last named, while no bundle was executed at or below its number since.
	confirmedIn map[sequence.ChainID]eth.BlockID
	// confirmedAhead are the blocks above memory.heads that Confirm has taken.
	confirmedAhead map[chainBlock]bool

	touched          map[common.Hash]bool // bundles that have changed since the last write; nil before the first
	touchedSinceCopy map[common.Hash]bool // the same for the copy that Compact writes; nil while there is none
}

func newContents() contents {
	return contents{
		settled: map[sequence.ChainID]uint64{}, active: map[common.Hash]*record{},
		waiting:  waitingBundles{places: map[common.Address]int{}, nonces: map[chainAccount][]uint64{}},
		finished: finishedBundles{byHash: map[common.Hash]*record{}}, endedRepeats: finishedBundles{byHash: map[common.Hash]*record{}},
		reserved: newReservations(), named: map[Name]*record{}, withdrawn: map[common.Hash]sequence.Slot{}, seen: map[chainTx]int{},
		tags: map[sequence.Tag]common.Hash{}, awaited: map[common.Hash]*record{}, unannounced: map[common.Hash]bool{},
		walletTxByHash: bundlesBy[chainTx]{}, walletTxByNonce: bundlesBy[accountNonce]{}, byBlock: blockIndex{},
		archive: newArchive(), omitted: map[chainTx]omission{},
		archivable: archivableBundles{}, confirmedIn: map[sequence.ChainID]eth.BlockID{}, confirmedAhead: map[chainBlock]bool{},
	}
}

// find returns a bundle that is in memory, nil if it is unknown or archived.
func (m *memory) find(hash common.Hash) *record {
	if r := m.active[hash]; r != nil {
		return r
	}
	if r := m.finished.byHash[hash]; r != nil {
		return r
	}
	return m.endedRepeats.byHash[hash]
}

// end finishes a bundle, as undone if it was executed before.
func (m *memory) end(r *record, s State) {
	if r.undone > 0 {
		s = Undone
	}
	m.setState(r, s)
}

// setState changes a bundle's state and reports it.
func (m *memory) setState(r *record, s State) {
	m.leave(r)
	r.standing = m.standingOf(s)
	if r.standing != proposed || r.state != Pending {
		r.listedAt = 0 // a failure is listed before the pool learns of it
	}
	m.enter(r, s)
	m.report(r.entry.Hash, s)
}

func (m *memory) report(hash common.Hash, s State) {
	m.cfg.Metrics.BundleBecame(s)
	if m.cfg.Watcher != nil {
		m.cfg.Watcher.BundleChanged(hash)
	}
}

// leave takes a bundle out of all that it is found by.
func (m *memory) leave(r *record) {
	m.touch(r)
	delete(m.awaited, r.entry.Hash)
	delete(m.unannounced, r.entry.Hash)
	if r.state == Pending {
		m.waiting.remove(r)
	}
	delete(m.active, r.entry.Hash)
	delete(m.archivable, r.entry.Hash)
	m.finished.remove(r)
	m.endedRepeats.remove(r)
	m.reserved.remove(r)
	m.byBlock.remove(r)
	if n, ok := r.entry.Name(); ok && m.named[n] == r {
		delete(m.named, n)
	}
}

// enter is index, and makes room if the bundle has finished.
func (m *memory) enter(r *record, s State) {
	m.index(r, s)
	if m.active[r.entry.Hash] == nil {
		m.forgetFinished()
	}
}

// index adds a bundle in a state to all that it is found by.
func (m *memory) index(r *record, s State) {
	r.state = s
	r.keptLonger = false
	m.archivable.add(r)
	if s.Final() {
		r.endedAt = m.slot
	}
	if r.standing.awaited() {
		m.awaited[r.entry.Hash] = r
	}
	if n, ok := r.entry.Name(); ok && (s == Pending || s == Executed) {
		m.named[n] = r
	}
	switch s {
	case Pending:
		r.entry = r.entry.withSenders()
		m.waiting.add(r)
		close(m.changed)
		m.changed = make(chan struct{})
	case Cancelled, Replaced:
		m.withdrawn[r.entry.Hash] = r.entry.Bundle.Expiry
	}
	switch s {
	case Pending, Executed, Undone:
		m.active[r.entry.Hash] = r
		m.reserved.add(r)
		m.byBlock.add(r)
	default:
		if s != Safe && !r.hasNewSigner() {
			m.endedRepeats.add(r)
		} else {
			m.finished.add(r)
		}
	}
}
