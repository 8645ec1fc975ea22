package bundlepool

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// This file reads bundles from the archive.

// pageIn brings the bundles of pages back into memory, where they can change.
func (s *store) pageIn(pages ...*page) {
	for _, pg := range slices.Clone(pages) {
		records, err := pg.read(pg.stubs...)
		if err != nil {
			s.mem.markUnreadable(pg, err)
			continue
		}
		s.mem.archive.remove(pg)
		records = slices.DeleteFunc(records, func(r *record) bool { return s.mem.find(r.entry.Hash) != nil })
		for _, r := range records {
			s.mem.remember(r.entry)
			s.mem.touch(r)
			s.mem.index(r, r.state) // no safe bundle is forgotten before a reorg has reached it
		}
		if pg.unreadable != nil {
			s.mem.catchUp(pg, records)
		}
	}
}

// findToChange is find that also brings a bundle back from the archive. If that fails, it returns the bundle's stub.
func (s *store) findToChange(hash common.Hash) (r *record, unreadable *stub) {
	if st := s.mem.archive.find(hash); st != nil {
		s.pageIn(st.page)
	}
	return s.mem.find(hash), s.mem.archive.find(hash)
}

// findToRead is find that also returns copies of archived bundles. It may release the lock, as readArchived does.
func (s *store) findToRead(hash common.Hash) (*record, error) {
	archived, err := s.readArchived(bundleKey(hash))
	for _, r := range archived {
		if r.entry.Hash == hash {
			return r, nil
		}
	}
	return s.mem.find(hash), err
}

// readArchived returns copies of the archived bundles with a key. Anybody can ask for those, and slots must not wait for
// his reads, so it releases the lock meanwhile. The result holds for the moment at which it returns.
func (s *store) readArchived(key lookupKey) ([]*record, error) {
	for {
		found := s.mem.archive.with(key)
		if len(found) == 0 {
			return nil, nil
		}
		copies := make([]stub, len(found))
		for i, st := range found {
			copies[i] = *st
		}
		s.mem.mu.Unlock()
		records, err := readEach(copies)
		s.mem.mu.Lock()
		unchanged := func(st *stub, before stub) bool { return st.page == before.page && st.safe == before.safe }
		if slices.EqualFunc(s.mem.archive.with(key), copies, unchanged) {
			return records, err
		}
	}
}

func readEach(stubs []stub) (records []*record, _ error) {
	for _, s := range stubs {
		one, err := s.page.read(s)
		if err != nil {
			return nil, err
		}
		records = append(records, one...)
	}
	return records, nil
}

// logUnreadable is for lookups that have no error to return.
func (s *store) logUnreadable(err error) {
	if err != nil {
		s.log.Error("An executed bundle cannot be read", "err", err)
	}
}

// pageInContradicted brings back the pages with an executed bundle that has a block, and is not in it.
func (s *store) pageInContradicted(chain sequence.ChainID, number uint64, contradicted func(*record) bool) {
	for _, pg := range s.mem.archive.pagesOn(chain, func(on *span) bool { return on.first <= number && number <= on.last }) {
		var inBlock []stub
		for _, st := range pg.stubs {
			if !st.safe && slices.Contains(st.Blocks, settledRecord{chain, number}) {
				inBlock = append(inBlock, st)
			}
		}
		records, err := pg.read(inBlock...)
		if err != nil {
			s.mem.markUnreadable(pg, err)
		}
		if slices.ContainsFunc(records, contradicted) {
			s.pageIn(pg)
		}
	}
}
