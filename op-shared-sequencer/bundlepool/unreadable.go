package bundlepool

import "slices"

// A page may fail to be read when its bundles have to change. The pool then keeps the changes, and applies them once it can
// read the page, which each Save tries. Until then those bundles do not become safe, and nothing is saved: a chain records a
// rewind only after a Save, so a restart repeats what the page has missed.

// unreadablePage is a page that has to come back into memory.
type unreadablePage struct {
	err    error          // of the last attempt
	missed []missedChange // in the order in which the other bundles had them
}

// missedChange is given the bundles of a page, and picks those that it concerns.
type missedChange func(records []*record)

// markUnreadable has the page read again later.
func (m *memory) markUnreadable(pg *page, err error) {
	a := &m.archive
	if pg.unreadable == nil {
		m.log.Error("Executed bundles cannot be read, and the pool is not saved until they can", "err", err)
		pg.unreadable = new(unreadablePage)
		a.unreadable = append(a.unreadable, pg)
		// A reorg may have reached its safe bundles, so they must not be forgotten.
		a.safePages = slices.DeleteFunc(a.safePages, func(other *page) bool { return other == pg })
	}
	pg.unreadable.err = err
}

// broken returns why the pool must not be saved, or nil.
func (a *archive) broken() error {
	if len(a.unreadable) == 0 {
		return nil
	}
	return a.unreadable[0].unreadable.err
}

// postpone keeps a change for all unreadable pages. Their stubs may be outdated, and so cannot say which ones it concerns.
func (a *archive) postpone(change missedChange) {
	for _, pg := range a.unreadable {
		pg.unreadable.missed = append(pg.unreadable.missed, change)
	}
}

// postpone keeps a change for one bundle of an unreadable page.
func (s *stub) postpone(change func(*record)) {
	u := s.page.unreadable
	u.missed = append(u.missed, func(records []*record) {
		for _, r := range records {
			if r.entry.Hash == s.Hash {
				change(r)
			}
		}
	})
}

// catchUp applies what a page has missed to its bundles, which are back in memory.
func (m *memory) catchUp(pg *page, records []*record) {
	m.log.Info("Executed bundles can be read again", "file", pg.path)
	forgotten := func(r *record) bool { return m.find(r.entry.Hash) != r }
	settled := m.settled
	m.settled = nil // a missed execution must not become safe before the missed reorg that follows it
	for _, change := range pg.unreadable.missed {
		change(records)
		records = slices.DeleteFunc(records, forgotten)
	}
	m.settled = settled
	for _, r := range records {
		if r.state == Executed {
			m.settle(r)
		}
	}
}
