package bundlepool

import (
	"math"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Pool holds bundles. Its methods may be called concurrently.
type Pool struct {
	cfg       Config
	log       log.Logger
	admission *admission

	saveMu       sync.Mutex // held over a Save, and taken before mu
	savedVersion uint64     // version that is on the disk
	disk         *disk      // what Save last wrote; nil: it has to write all

	// mu guards the fields below. Unexported methods are called with it held, unless they say otherwise.
	mu sync.Mutex
	contents
	version uint64                      // changes with what a snapshot holds
	heads   map[sequence.ChainID]uint64 // number of the newest block that the chain's engine has
	changed chan struct{}               // closed when a bundle becomes pending, then made anew
	shared  bool                        // see ShareEndings

	measures *lru.Cache[common.Hash, *fees.Measure] // of bundles that are about to arrive
	held     map[sequence.ChainID]string            // see SetWaiting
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
	// confirmedIn has the block that ConfirmedIn last named, while no bundle was executed at or below its number since.
	confirmedIn map[sequence.ChainID]eth.BlockID
	// confirmedAhead are the blocks above Pool.heads that Confirm has taken.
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
		archivable: archivableBundles{}, confirmedIn: map[sequence.ChainID]eth.BlockID{}, confirmedAhead: map[chainBlock]bool{},
	}
}

// New makes an empty pool at slot 0: Advance before the first Add.
func New(cfg Config, logger log.Logger) *Pool {
	p := &Pool{
		cfg: cfg.withDefaults(), log: logger,
		contents: newContents(), heads: map[sequence.ChainID]uint64{}, changed: make(chan struct{}),
		measures:     lru.NewCache[common.Hash, *fees.Measure](maxMeasures),
		savedVersion: math.MaxUint64, // so that the first Save writes
	}
	p.admission = newAdmission(&p.cfg)
	p.tally.Set = cfg.Set
	return p
}

// find returns a bundle that is in memory, nil if it is unknown or archived.
func (p *Pool) find(hash common.Hash) *record {
	if r := p.active[hash]; r != nil {
		return r
	}
	if r := p.finished.byHash[hash]; r != nil {
		return r
	}
	return p.endedRepeats.byHash[hash]
}

// end finishes a bundle, as undone if it was executed before.
func (p *Pool) end(r *record, s State) {
	if r.undone > 0 {
		s = Undone
	}
	p.setState(r, s)
}

// setState changes a bundle's state and reports it.
func (p *Pool) setState(r *record, s State) {
	p.leave(r)
	r.standing = p.standingOf(s)
	if r.standing != proposed || r.state != Pending {
		r.listedAt = 0 // a failure is listed before the pool learns of it
	}
	p.enter(r, s)
	p.report(r.entry.Hash, s)
}

func (p *Pool) report(hash common.Hash, s State) {
	p.cfg.Metrics.BundleBecame(s)
	if p.cfg.Watcher != nil {
		p.cfg.Watcher.BundleChanged(hash)
	}
}

// leave takes a bundle out of all that it is found by.
func (p *Pool) leave(r *record) {
	p.touch(r)
	delete(p.awaited, r.entry.Hash)
	delete(p.unannounced, r.entry.Hash)
	if r.state == Pending {
		p.waiting.remove(r)
	}
	delete(p.active, r.entry.Hash)
	delete(p.archivable, r.entry.Hash)
	p.finished.remove(r)
	p.endedRepeats.remove(r)
	p.reserved.remove(r)
	p.byBlock.remove(r)
	if n, ok := r.entry.Name(); ok && p.named[n] == r {
		delete(p.named, n)
	}
}

// enter is index, and makes room if the bundle has finished.
func (p *Pool) enter(r *record, s State) {
	p.index(r, s)
	if p.active[r.entry.Hash] == nil {
		p.forgetFinished()
	}
}

// index adds a bundle in a state to all that it is found by.
func (p *Pool) index(r *record, s State) {
	r.state = s
	p.archivable.add(r)
	if s.Final() {
		r.endedAt = p.slot
	}
	if r.standing.awaited() {
		p.awaited[r.entry.Hash] = r
	}
	if n, ok := r.entry.Name(); ok && (s == Pending || s == Executed) {
		p.named[n] = r
	}
	switch s {
	case Pending:
		r.entry = r.entry.withSenders()
		p.waiting.add(r)
		close(p.changed)
		p.changed = make(chan struct{})
	case Cancelled, Replaced:
		p.withdrawn[r.entry.Hash] = r.entry.Bundle.Expiry
	}
	switch s {
	case Pending, Executed, Undone:
		p.active[r.entry.Hash] = r
		p.reserved.add(r)
		p.byBlock.add(r)
	default:
		if s != Safe && !r.hasNewSigner() {
			p.endedRepeats.add(r)
		} else {
			p.finished.add(r)
		}
	}
}
