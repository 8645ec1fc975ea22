package bundlepool

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// This file moves bundles from memory to the archive. The store's methods here are called with store.writing held, and take
// memory.mu themselves.

// recentSlots is how many of the newest slots with bundles stay in memory, however many bundles they have. Builders
// and voters still ask about those.
const recentSlots = 2

// pageSize is how many bundles a page has.
func (c *Config) pageSize() int { return max(c.MaxRecent/4, 1) }

// archiveIn binds the archive to a directory, and retries its unreadable pages. It returns the paths of its pages
// if other files may be there, else nil.
func (s *store) archiveIn(dir string) (keep map[string]bool) {
	s.mem.mu.Lock()
	defer s.mem.mu.Unlock()
	a := &s.mem.archive
	s.retryUnreadable()
	if a.dir != dir {
		s.pageIn(awaitBusy, func() []*page { return a.pages })
		a.dir, a.strayFiles = dir, true
	}
	if !a.strayFiles {
		return nil
	}
	a.strayFiles = false
	keep = map[string]bool{}
	for _, pg := range a.pages {
		keep[pg.path] = true
	}
	return keep
}

// removeOthers deletes the files of a directory that are not to be kept.
func removeOthers(dir string, keep map[string]bool) error {
	files, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	for _, f := range files {
		path := filepath.Join(dir, f.Name())
		if keep[path] {
			continue
		}
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	return durable.OS{}.SyncDir(dir)
}

// pageOut archives the bundles in blocks, but for the newest.
func (s *store) pageOut(dir string) error {
	s.mem.mu.Lock()
	due := s.mem.dueForArchive()
	s.mem.mu.Unlock()
	if len(due) == 0 {
		return nil
	}
	err := os.Mkdir(dir, 0o700)
	if err == nil {
		err = durable.OS{}.SyncDir(filepath.Dir(dir))
	}
	if err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	if s.disk != nil && 2*len(due) > len(s.disk.entries) {
		s.disk = nil // a new snapshot is less than half as long
	}
	for records := range slices.Chunk(due, s.mem.cfg.pageSize()) {
		if err := s.writePage(dir, records); err != nil {
			return err
		}
	}
	return nil
}

// dueForArchive returns whole pages of bundles, in the order of their slots.
func (m *memory) dueForArchive() (due []*record) {
	if len(m.archivable) < m.cfg.MaxRecent+m.cfg.pageSize() {
		return nil
	}
	due = slices.SortedFunc(maps.Values(m.archivable), func(a, b *record) int {
		return cmp.Or(cmp.Compare(a.slot, b.slot), cmp.Compare(a.entry.Arrival, b.entry.Arrival))
	})
	newest := due[len(due)-1].slot
	old, _ := slices.BinarySearchFunc(due, newest+1, func(r *record, slot sequence.Slot) int { return cmp.Compare(r.slot+recentSlots, slot) })
	n := min(old, len(due)-m.cfg.MaxRecent)
	return due[:n-n%m.cfg.pageSize()]
}

// writePage archives bundles, unless one of them changes meanwhile.
func (s *store) writePage(dir string, records []*record) error {
	changed := func(r *record) bool { return s.mem.touched[r.entry.Hash] || s.mem.archivable[r.entry.Hash] != r }
	s.mem.mu.Lock()
	// A stray file may have the same bundles, and a crash must not leave both.
	if s.mem.archive.strayFiles || slices.ContainsFunc(records, changed) {
		s.mem.mu.Unlock()
		return nil
	}
	copies := make([]record, len(records))
	for i, r := range records {
		copies[i] = *r
	}
	s.mem.archive.lastPage++
	pg, confirmed := newPage(dir, s.mem.archive.lastPage), maps.Clone(s.mem.confirmedIn)
	s.mem.mu.Unlock()

	if err := pg.write(copies, confirmed); err != nil {
		return err
	}

	s.mem.mu.Lock()
	defer s.mem.mu.Unlock()
	if slices.ContainsFunc(records, changed) {
		s.mem.archive.strayFiles = true
		return nil
	}
	for _, r := range records {
		s.mem.leave(r)
		s.mem.forget(r.entry)
	}
	s.mem.archive.add(pg)
	s.mem.archive.settle(pg, s.mem.settled, s.mem.slot)
	return nil
}

// archivableBundles are those in memory that may move to the archive.
type archivableBundles map[common.Hash]*record

// add leaves out executed bundles whose transactions are reserved, as every fill asks for those.
func (a archivableBundles) add(r *record) {
	if r.state == Safe || r.state == Executed && !r.wasReplaced() {
		a[r.entry.Hash] = r
	}
}
