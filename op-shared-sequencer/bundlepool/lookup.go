package bundlepool

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"
)

// This file reads copies of archived bundles, which stay in the archive. As in pagein.go, the caller holds memory.mu, and it is
// released for each read.

// findToRead is find that also returns copies of archived bundles.
func (s *store) findToRead(hash common.Hash) (*record, error) {
	archived, err := s.readArchived(bundleKey(hash))
	for _, r := range archived {
		if r.entry.Hash == hash {
			return r, nil
		}
	}
	return s.mem.find(hash), err
}

// readArchived returns copies of the archived bundles with a key. The result holds for the moment at which it returns.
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
		var records []*record
		var err error
		s.unlocked(func() { records, err = s.readEach(copies) })
		unchanged := func(st *stub, before stub) bool { return st.page == before.page && st.safe == before.safe }
		if slices.EqualFunc(s.mem.archive.with(key), copies, unchanged) {
			return records, err
		}
	}
}

func (s *store) readEach(stubs []stub) (records []*record, _ error) {
	for _, st := range stubs {
		one, err := s.read(st.page, st)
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

// uncontradicted returns the pages, of those given, in which no executed bundle of a block is contradicted. A page that cannot
// be read is not among them.
func (s *store) uncontradicted(pages []*page, block settledRecord, contradicted func(*record) bool) map[*page]bool {
	out := map[*page]bool{}
	for _, pg := range pages {
		var inBlock []stub
		for _, st := range pg.stubs {
			if !st.safe && slices.Contains(st.Blocks, block) {
				inBlock = append(inBlock, st)
			}
		}
		s.unlocked(func() {
			records, err := s.read(pg, inBlock...)
			out[pg] = err == nil && !slices.ContainsFunc(records, contradicted)
		})
	}
	return out
}
