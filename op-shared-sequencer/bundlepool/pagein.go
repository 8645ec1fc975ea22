package bundlepool

import (
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// This file brings archived bundles back into memory, where they can change.
//
// The caller holds memory.mu, and the store releases it while it reads. So a caller brings its pages back first, and only then
// looks at memory. It then has the lock again, and each page that it needs is either back or unreadable.

// pageRead is the read of a page that is on its way back. All calls that need the page share it.
type pageRead struct {
	page    *page
	records func() ([]*record, error) // in the order of the page's stubs; only its first call reads
}

// ifBusy says what a call does about a page that another call is reading.
type ifBusy int

const (
	awaitBusy ifBusy = iota
	skipBusy
)

// pageIn brings back the pages that wanted lists. It asks again after each read, as Save may have archived more meanwhile.
func (s *store) pageIn(busy ifBusy, wanted func() []*page) {
	var reads []*pageRead
	joined := map[*page]bool{}
	for {
		done := len(reads)
		for _, pg := range wanted() {
			skipped := busy == skipBusy && s.mem.archive.reads[pg] != nil
			if joined[pg] || skipped {
				continue
			}
			joined[pg] = true
			reads = append(reads, s.joinRead(pg))
		}
		if len(reads) == done {
			break
		}
		s.unlocked(func() {
			for _, read := range reads[done:] {
				_, _ = read.records() // takeBack gets the result
			}
		})
	}
	for _, read := range reads {
		s.mem.takeBack(read)
	}
}

// joinRead returns the read of a page that is under way, or else a new one.
func (s *store) joinRead(pg *page) *pageRead {
	a := &s.mem.archive
	if a.reads[pg] == nil {
		stubs := slices.Clone(pg.stubs) // they may become safe during the read
		records := sync.OnceValues(func() ([]*record, error) { return s.read(pg, stubs...) })
		a.reads[pg] = &pageRead{page: pg, records: records}
	}
	return a.reads[pg]
}

// takeBack moves the bundles of a page that was read from the archive into memory.
func (m *memory) takeBack(read *pageRead) {
	pg := read.page
	if m.archive.reads[pg] != read { // another call was faster, or Restore has replaced the archive
		return
	}
	delete(m.archive.reads, pg)
	records, err := read.records()
	if err != nil {
		m.markUnreadable(pg, err)
		return
	}
	m.archive.remove(pg)
	var taken []*record
	for i, r := range records {
		if m.find(r.entry.Hash) != nil {
			continue
		}
		m.remember(r.entry)
		m.touch(r)
		m.index(r, pg.stubs[i].state()) // no safe bundle is forgotten before a reorg has reached it
		taken = append(taken, r)
	}
	if pg.unreadable != nil {
		m.catchUp(pg, slices.Clone(taken))
	}
	m.keepWithholding(pg, taken)
}

// retryUnreadable reads the unreadable pages again.
func (s *store) retryUnreadable() {
	s.pageIn(awaitBusy, func() []*page { return s.mem.archive.unreadable })
}

// findToChange is find that also brings a bundle back from the archive. If that fails, it returns the bundle's stub.
func (s *store) findToChange(hash common.Hash) (r *record, unreadable *stub) {
	s.pageIn(awaitBusy, func() []*page {
		if st := s.mem.archive.find(hash); st != nil {
			return []*page{st.page}
		}
		return nil
	})
	return s.mem.find(hash), s.mem.archive.find(hash)
}

// pageInContradicted brings back the pages with an executed bundle that has a block, and is not in it.
func (s *store) pageInContradicted(chain sequence.ChainID, number uint64, contradicted func(*record) bool) {
	spanning := func() []*page {
		return s.mem.archive.pagesOn(chain, func(on *span) bool { return on.first <= number && number <= on.last })
	}
	stays := s.uncontradicted(spanning(), settledRecord{chain, number}, contradicted)
	s.pageIn(awaitBusy, func() []*page {
		return slices.DeleteFunc(spanning(), func(pg *page) bool { return stays[pg] })
	})
}
