package bundlepool

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// archive finds the executed and safe bundles that are only on the disk. The package comment has its design.
type archive struct {
	dir      string  // empty before the first Load or Save
	pages    []*page // ascending by number
	lastPage uint64
	// bounds contain the spans of all pages. Slots ask about newer blocks, and so look at no page.
	bounds map[sequence.ChainID]span
	// byKey has one bundle for each key, and sameKey the rare others.
	byKey   map[lookupKey]*stub
	sameKey map[lookupKey][]*stub

	executed, safe int     // bundles
	safePages      []*page // those with only safe bundles, in the order in which they became so

	// strayFiles says that dir may have files of pages that are no longer in the archive.
	strayFiles bool
	// unreadable are the pages that could not be read when their bundles had to change.
	unreadable []*page
	// reads has the pages that are being read, to come back into memory.
	reads map[*page]*pageRead
}

func newArchive() archive {
	return archive{
		bounds: map[sequence.ChainID]span{}, byKey: map[lookupKey]*stub{}, sameKey: map[lookupKey][]*stub{},
		reads: map[*page]*pageRead{},
	}
}

// page is a file of archived bundles. It is written once.
type page struct {
	number    uint64
	path      string
	recordsAt int64 // offset in the file
	stubs     []stub
	spans     map[sequence.ChainID]*span
	executed  int           // bundles that are not safe
	safeAt    sequence.Slot // when the last one became safe

	unreadable *unreadablePage // nil unless it is in archive.unreadable

	// hasOperatorKeys is false for a page from before the start, as those keys are not stored.
	hasOperatorKeys bool
	// omittedFrom has, by chain, the oldest slot for which Reserved has answered without the page.
	omittedFrom map[sequence.ChainID]sequence.Slot
}

// span bounds a page's bundles on one chain, so that most questions need no look at them.
type span struct {
	blocks      []uint64 // their numbers
	first, last uint64   // the lowest and the highest of them
	lastSlot    sequence.Slot
	// confirmedIn is a block in whose branch they all were found, or zero.
	confirmedIn eth.BlockID
}

// stub is what stays in memory of an archived bundle. Its exported fields are stored.
type stub struct {
	Hash         common.Hash
	Slot         sequence.Slot
	Blocks       []settledRecord // of its execution
	Keys         []lookupKey
	Offset, Size uint32 // of its record, from page.recordsAt

	page *page
	safe bool
}

func (s *stub) state() State {
	if s.safe {
		return Safe
	}
	return Executed
}

func (s *stub) blockOn(chain sequence.ChainID) (number uint64, ok bool) {
	for _, b := range s.Blocks {
		if b.Chain == chain {
			return b.Number, true
		}
	}
	return 0, false
}

// lookupKey is 64 bits of a hash of something that bundles are found by. All but operatorKey are stored.
type lookupKey uint64

func bundleKey(hash common.Hash) lookupKey { return lookupKey(binary.BigEndian.Uint64(hash[:])) }

func transactionKey(tx chainTx) lookupKey { return bundleKey(tx.Tx) + lookupKey(tx.Chain) }

// resultKey is that of a transaction whose result is not known yet.
func resultKey(tx common.Hash) lookupKey { return ^bundleKey(tx) }

// operatorKey is that of a relay or a carrier, which an operator has signed for a bundle.
func operatorKey(tx chainTx) lookupKey {
	return lookupKey(binary.BigEndian.Uint64(tx.Tx[8:])) + lookupKey(tx.Chain)
}

func nameKey(n Name) lookupKey { return bundleKey(crypto.Keccak256Hash(n.Owner[:], n.ID[:])) }

func nonceKey(at accountNonce) lookupKey {
	numbers := binary.BigEndian.AppendUint64(nil, uint64(at.chain))
	numbers = binary.BigEndian.AppendUint64(numbers, at.nonce)
	return bundleKey(crypto.Keccak256Hash(at.address[:], numbers))
}

func (r *record) stub() stub {
	e := r.entry
	s := stub{Hash: e.Hash, Slot: r.slot, Keys: []lookupKey{bundleKey(e.Hash)}}
	for i := range e.Transactions {
		if e.signed(i) {
			s.Keys = append(s.Keys, transactionKey(e.chainTx(i)))
		}
	}
	if n, ok := e.Name(); ok {
		s.Keys = append(s.Keys, nameKey(n))
	}
	if at, ok := e.walletNonce(); ok {
		s.Keys = append(s.Keys, nonceKey(at))
	}
	for _, it := range r.items {
		if it.GasUsed == 0 {
			s.Keys = append(s.Keys, resultKey(it.TxHash))
		}
		if _, ok := s.blockOn(it.Chain); !ok {
			s.Blocks = append(s.Blocks, settledRecord{it.Chain, it.BlockNumber})
		}
	}
	return s
}

// setStubs gives a new page its bundles, none of them safe.
func (pg *page) setStubs(stubs []stub) {
	pg.stubs, pg.executed = slices.Clone(stubs), len(stubs) // copies have no spare capacity
	pg.spans = map[sequence.ChainID]*span{}
	for i := range pg.stubs {
		s := &pg.stubs[i]
		s.page, s.Blocks, s.Keys = pg, slices.Clone(s.Blocks), slices.Clone(s.Keys)
		for _, b := range s.Blocks {
			on := pg.spans[b.Chain]
			if on == nil {
				on = &span{first: math.MaxUint64}
				pg.spans[b.Chain] = on
			}
			if !slices.Contains(on.blocks, b.Number) {
				on.blocks = append(on.blocks, b.Number)
			}
			on.first, on.last, on.lastSlot = min(on.first, b.Number), max(on.last, b.Number), max(on.lastSlot, s.Slot)
		}
	}
}

// addOperatorKeys follows setStubs, and takes the records of the stubs.
func (pg *page) addOperatorKeys(records []record) {
	pg.hasOperatorKeys = true
	for i := range records {
		r := &records[i]
		var keys []lookupKey
		for _, it := range r.items {
			if !r.entry.own(&it) {
				keys = append(keys, operatorKey(chainTx{it.Chain, it.TxHash}))
			}
		}
		for _, relay := range r.formerRelays {
			keys = append(keys, operatorKey(relay))
		}
		pg.stubs[i].Keys = slices.Concat(pg.stubs[i].Keys, keys)
	}
}

func (a *archive) add(pg *page) {
	for chain, on := range pg.spans {
		all := a.bounds[chain]
		a.bounds[chain] = span{last: max(all.last, on.last), lastSlot: max(all.lastSlot, on.lastSlot)}
	}
	a.pages = append(a.pages, pg)
	a.executed += pg.executed
	for i := range pg.stubs {
		s := &pg.stubs[i]
		for _, key := range s.Keys {
			if a.byKey[key] == nil {
				a.byKey[key] = s
			} else {
				a.sameKey[key] = append(a.sameKey[key], s)
			}
		}
	}
}

func (a *archive) remove(pg *page) {
	is := func(other *page) bool { return other == pg }
	a.pages = slices.DeleteFunc(a.pages, is)
	a.safePages = slices.DeleteFunc(a.safePages, is)
	a.unreadable = slices.DeleteFunc(a.unreadable, is)
	a.executed -= pg.executed
	a.safe -= len(pg.stubs) - pg.executed
	a.strayFiles = true
	for i := range pg.stubs {
		for _, key := range pg.stubs[i].Keys {
			if s := a.byKey[key]; s != nil && s.page == pg {
				delete(a.byKey, key)
			}
			if others := slices.DeleteFunc(a.sameKey[key], func(s *stub) bool { return s.page == pg }); len(others) > 0 {
				a.sameKey[key] = others
			} else {
				delete(a.sameKey, key)
			}
		}
	}
}

// with returns the bundles that have a key.
func (a *archive) with(key lookupKey) []*stub {
	found := slices.Clone(a.sameKey[key])
	if s := a.byKey[key]; s != nil {
		found = append(found, s)
	}
	return found
}

// executedWith returns a bundle that has a key and is not safe, or nil.
func (a *archive) executedWith(key lookupKey) *stub {
	for _, s := range a.with(key) {
		if !s.safe {
			return s
		}
	}
	return nil
}

// find returns nil unless the bundle is archived.
func (a *archive) find(hash common.Hash) *stub {
	for _, s := range a.with(bundleKey(hash)) {
		if s.Hash == hash {
			return s
		}
	}
	return nil
}

// pagesOn returns the pages whose span on a chain matches. What matches a span must also match a wider one.
func (a *archive) pagesOn(chain sequence.ChainID, matches func(*span) bool) (out []*page) {
	if all := a.bounds[chain]; !matches(&all) {
		return nil
	}
	for _, pg := range a.pages {
		if on := pg.spans[chain]; on != nil && matches(on) {
			out = append(out, pg)
		}
	}
	return out
}

// pagesAwaiting returns the pages with executed bundles that lack one of some results. A page may be there twice.
func (a *archive) pagesAwaiting(ran map[common.Hash]Ran) (out []*page) {
	for tx := range ran {
		for _, s := range a.with(resultKey(tx)) {
			if !s.safe {
				out = append(out, s.page)
			}
		}
	}
	return out
}

// settle makes those bundles of a page safe whose blocks are settled, and returns them.
func (a *archive) settle(pg *page, settled map[sequence.ChainID]uint64, now sequence.Slot) (safe []common.Hash) {
	if pg.unreadable != nil { // their blocks may have been replaced
		return nil
	}
	unsettled := func(b settledRecord) bool {
		n, ok := settled[b.Chain]
		return !ok || n < b.Number
	}
	for i := range pg.stubs {
		if s := &pg.stubs[i]; !s.safe && !slices.ContainsFunc(s.Blocks, unsettled) {
			s.safe = true
			safe = append(safe, s.Hash)
		}
	}
	pg.executed -= len(safe)
	a.executed -= len(safe)
	a.safe += len(safe)
	if len(safe) > 0 && pg.executed == 0 {
		pg.safeAt = now
		a.safePages = append(a.safePages, pg)
	}
	return safe
}

// safeGrace is for how many seconds safe pages stay however many they are, so that all senders of a large batch see the state.
const safeGrace = 300

// maxForgotten is how many safe bundles one call forgets. That is more than a slot can add.
const maxForgotten = 8192

// forgetSafe drops the safe pages that are too old or too many.
func (a *archive) forgetSafe(cfg *Config, now sequence.Slot) {
	// A batch of hours makes all pages due together, and a slot waits for this.
	for forgotten := 0; len(a.safePages) > 0 && forgotten < maxForgotten; forgotten += cfg.pageSize() {
		oldest := a.safePages[0]
		if a.reads[oldest] != nil { // a reorg may have reached it
			return
		}
		newer := (len(a.safePages) - 1) * cfg.pageSize()
		crowdedOut := newer >= cfg.MaxFinished && oldest.safeAt+safeGrace < now
		if !crowdedOut && oldest.safeAt+cfg.Retention >= now {
			return
		}
		a.remove(oldest)
	}
}
