package bundlepool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/longtask"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// load reads the pool's file, and then the index of each page.
func (s *store) load(ctx context.Context, path string) error {
	s.writing.Lock() // Save would delete the pages that are still to be read
	defer s.writing.Unlock()
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("loading the bundle pool: %w", err)
	}
	err = s.restoreFrom(ctx, data)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("loading the bundle pool from %s (move the file away to start without its bundles): %w", path, err)
	}
	return s.loadArchive(ctx, path+archiveSuffix)
}

// loadArchive follows restoreFrom. It takes memory.mu.
func (s *store) loadArchive(ctx context.Context, dir string) error {
	numbers, err := pageNumbers(dir)
	if err != nil {
		return err
	}
	pages, err := s.readIndexes(ctx, dir, numbers)

	s.mem.mu.Lock()
	defer s.mem.mu.Unlock()
	a := &s.mem.archive
	a.dir, a.strayFiles = dir, true
	// After a crash the pool's file can have a bundle too, and is newer.
	outdated := func(st stub) bool { return s.mem.find(st.Hash) != nil }
	for _, pg := range pages {
		a.lastPage = pg.number
		if len(pg.stubs) == 0 {
			continue
		}
		a.add(pg)
		a.settle(pg, s.mem.settled, s.mem.slot)
		if slices.ContainsFunc(pg.stubs, outdated) {
			s.pageIn(awaitBusy, func() []*page { return []*page{pg} })
		}
	}
	return cmp.Or(err, a.broken())
}

// readIndexes returns the pages with some numbers. With an error, it returns those before it.
func (s *store) readIndexes(ctx context.Context, dir string, numbers []uint64) (pages []*page, _ error) {
	step := longtask.Begin(ctx, s.log, "Reading the pages of executed bundles")
	for i, number := range numbers {
		if err := step(i, len(numbers)); err != nil {
			return pages, err
		}
		pg := newPage(dir, number)
		if err := s.readIndex(pg); err != nil {
			return pages, pg.failed(err)
		}
		pages = append(pages, pg)
	}
	return pages, nil
}

func (s *store) isOnDepartedChain(st stub) bool {
	return slices.ContainsFunc(st.Blocks, func(b settledRecord) bool { return s.admission.chains[b.Chain] == nil })
}

func (s *store) restoreFrom(ctx context.Context, data []byte) error {
	snap, cut, err := parse(data)
	if err == nil {
		err = s.restore(ctx, snap)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if cut {
		s.log.Warn("Last change of the bundle pool was not stored to its end and is left out", "bundles", len(snap.Bundles))
	}
	return nil
}

// restore takes the lock after all records were checked.
func (s *store) restore(ctx context.Context, snap *snapshot) error {
	decoded, err := s.decodeRecords(ctx, snap.Bundles)
	if err != nil {
		return err
	}
	records := make([]*record, 0, len(decoded))
	hashes, arrivals := map[common.Hash]bool{}, map[uint64]bool{}
	for i, r := range decoded {
		if r == nil {
			continue
		}
		if hashes[r.entry.Hash] || arrivals[r.entry.Arrival] {
			return fmt.Errorf("bundle %d is there twice", i)
		}
		hashes[r.entry.Hash], arrivals[r.entry.Arrival] = true, true
		records = append(records, r)
	}
	// The oldest endings are forgotten first.
	slices.SortStableFunc(records, func(a, b *record) int { return cmp.Compare(a.endedAt, b.endedAt) })

	s.mem.mu.Lock()
	defer s.mem.mu.Unlock()
	s.mem.replaceContents(snap, records)
	return nil
}

// replaceContents forgets all, and takes a snapshot with its decoded records instead.
func (m *memory) replaceContents(s *snapshot, records []*record) {
	m.version++
	m.contents = newContents()
	m.slot, m.arrivals = s.Slot, s.Arrivals
	m.tally = s.Tally.restored(m.cfg.Set)
	m.loaded = m.tally.Highest
	for _, c := range s.Settled {
		m.settled[c.Chain] = c.Number
	}
	for _, r := range records {
		if len(r.repeated) == 0 { // an older version may have stored it, which did not note them
			r.repeated = m.repeatedItems(r.entry, nil, false)
		}
		if m.tally.Height == 0 { // the heights were another set's
			r.since = 0
		}
		m.remember(r.entry)
		endedAt := r.endedAt
		m.enter(r, r.state)
		r.endedAt = endedAt
	}
	clear(m.withdrawn) // those that have expired were forgotten
	for _, w := range s.Withdrawn {
		m.withdrawn[w.Hash] = w.Expiry
	}
}

// decodeChunk is how many records are decoded between two reports of progress.
const decodeChunk = 256

// decodeRecords is decodeRecord for all of a file.
func (s *store) decodeRecords(ctx context.Context, stored []storedRecord) (records []*record, _ error) {
	type result struct {
		record *record
		err    error
	}
	decode := func(t storedRecord) result {
		r, err := s.decodeRecord(&t)
		return result{r, err}
	}
	step := longtask.Begin(ctx, s.log, "Reading stored bundles")
	for some := range slices.Chunk(stored, decodeChunk) {
		if err := step(len(records), len(stored)); err != nil {
			return nil, err
		}
		for _, res := range mapOnAllCores(some, decode) {
			if res.err != nil {
				return nil, fmt.Errorf("bundle %d: %w", len(records), res.err)
			}
			records = append(records, res.record)
		}
	}
	return records, nil
}

// decodeRecord needs no lock. The record is nil for a bundle on a chain that is no longer in the set.
func (s *store) decodeRecord(t *storedRecord) (*record, error) {
	b, err := sequence.DecodeBundle(t.Bundle)
	if err != nil {
		return nil, err
	}
	depth := withoutSenders
	if State(t.State) == Pending {
		depth = withoutLimits
	}
	e, err := s.admission.decode(b, len(t.Bundle), depth)
	if errors.Is(err, ErrUnknownChain) {
		s.log.Warn("Dropping a stored bundle", "bundle", b.Hash(), "state", t.State, "reason", err)
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return t.record(e)
}
