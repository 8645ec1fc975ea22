package bundlepool

import (
	"context"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/longtask"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// This file reads bundles from the archive.

// loadArchive follows Restore. It takes the lock.
func (p *Pool) loadArchive(ctx context.Context, dir string) error {
	numbers, err := pageNumbers(dir)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	a := &p.archive
	a.dir, a.strayFiles = dir, true
	// After a crash the pool's file can have a bundle too, and is newer.
	outdated := func(s stub) bool { return p.find(s.Hash) != nil }
	step := longtask.Begin(ctx, p.log, "Reading the pages of executed bundles")
	for i, number := range numbers {
		if err := step(i, len(numbers)); err != nil {
			return err
		}
		pg := newPage(dir, number)
		if err := pg.readIndex(p.isOnDepartedChain); err != nil {
			return pg.failed(err)
		}
		a.lastPage = number
		if len(pg.stubs) == 0 {
			continue
		}
		a.add(pg)
		a.settle(pg, p.settled, p.slot)
		if slices.ContainsFunc(pg.stubs, outdated) {
			p.pageIn(pg)
		}
	}
	return a.broken()
}

func (p *Pool) isOnDepartedChain(s stub) bool {
	return slices.ContainsFunc(s.Blocks, func(b settledRecord) bool { return p.admission.chains[b.Chain] == nil })
}

// pageIn brings the bundles of pages back into memory, where they can change.
func (p *Pool) pageIn(pages ...*page) {
	for _, pg := range slices.Clone(pages) {
		records, err := pg.read(pg.stubs...)
		if err != nil {
			p.markUnreadable(pg, err)
			continue
		}
		p.archive.remove(pg)
		records = slices.DeleteFunc(records, func(r *record) bool { return p.find(r.entry.Hash) != nil })
		for _, r := range records {
			p.remember(r.entry)
			p.touch(r)
			p.index(r, r.state) // no safe bundle is forgotten before a reorg has reached it
		}
		if pg.unreadable != nil {
			p.catchUp(pg, records)
		}
	}
}

// findToChange is find that also brings a bundle back from the archive. If that fails, it returns the bundle's stub.
func (p *Pool) findToChange(hash common.Hash) (r *record, unreadable *stub) {
	if s := p.archive.find(hash); s != nil {
		p.pageIn(s.page)
	}
	return p.find(hash), p.archive.find(hash)
}

// findToRead is find that also returns copies of archived bundles. It may release the lock, as readArchived does.
func (p *Pool) findToRead(hash common.Hash) (*record, error) {
	archived, err := p.readArchived(bundleKey(hash))
	for _, r := range archived {
		if r.entry.Hash == hash {
			return r, nil
		}
	}
	return p.find(hash), err
}

// readArchived returns copies of the archived bundles with a key. Anybody can ask for those, and slots must not wait for
// his reads, so it releases the lock meanwhile. The result holds for the moment at which it returns.
func (p *Pool) readArchived(key lookupKey) ([]*record, error) {
	for {
		found := p.archive.with(key)
		if len(found) == 0 {
			return nil, nil
		}
		copies := make([]stub, len(found))
		for i, s := range found {
			copies[i] = *s
		}
		p.mu.Unlock()
		records, err := readEach(copies)
		p.mu.Lock()
		unchanged := func(s *stub, before stub) bool { return s.page == before.page && s.safe == before.safe }
		if slices.EqualFunc(p.archive.with(key), copies, unchanged) {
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
func (p *Pool) logUnreadable(err error) {
	if err != nil {
		p.log.Error("An executed bundle cannot be read", "err", err)
	}
}

// pageInContradicted brings back the pages with an executed bundle that has a block, and is not in it.
func (p *Pool) pageInContradicted(chain sequence.ChainID, number uint64, contradicted func(*record) bool) {
	for _, pg := range p.archive.pagesOn(chain, func(on *span) bool { return on.first <= number && number <= on.last }) {
		var inBlock []stub
		for _, s := range pg.stubs {
			if !s.safe && slices.Contains(s.Blocks, settledRecord{chain, number}) {
				inBlock = append(inBlock, s)
			}
		}
		records, err := pg.read(inBlock...)
		if err != nil {
			p.markUnreadable(pg, err)
		}
		if slices.ContainsFunc(records, contradicted) {
			p.pageIn(pg)
		}
	}
}
