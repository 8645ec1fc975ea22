package bundlepool

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// save writes the file, deletes the pages that it has replaced, and archives what is due.
func (s *store) save(path string) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	dir := path + archiveSuffix
	keep := s.archiveIn(dir)
	err := s.write(path, false, 0)
	if err == nil && keep != nil { // the file now has the bundles that have left the archive
		err = removeOthers(dir, keep)
	}
	if err == nil {
		err = s.pageOut(dir)
	}
	if err != nil {
		s.mem.mu.Lock()
		defer s.mem.mu.Unlock()
		s.mem.archive.strayFiles = true
	}
	return err
}

// sync returns once the file has all that was in memory when it was called.
func (s *store) sync(path string) error {
	s.mem.mu.Lock()
	wanted := s.mem.version
	s.mem.mu.Unlock()
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.write(path, true, wanted)
}

// write brings the file up to date; for a sender, only up to the wanted version. The caller holds s.writing, and not memory.mu.
func (s *store) write(path string, forSender bool, wanted uint64) (err error) {
	d := s.disk
	appends := d != nil && d.path == path && d.intact() && (forSender || d.size-d.snapshotSize <= max(d.snapshotSize, minCompact))

	s.mem.mu.Lock()
	if err := s.mem.archive.broken(); err != nil {
		s.mem.mu.Unlock()
		return err
	}
	touched, version := s.mem.touched, s.mem.version
	appends = appends && touched != nil
	savedForSender := appends && forSender && (len(touched) == 0 || d.version >= wanted)
	if version == s.savedVersion || savedForSender {
		s.mem.mu.Unlock()
		return nil
	}
	var c *storedCopy
	if appends {
		c = s.mem.copyOf(touched)
	} else {
		c = s.mem.copyStored()
	}
	s.mem.touched = map[common.Hash]bool{}
	s.mem.mu.Unlock()

	s.disk = nil // if this fails, what is in the file is not known
	if appends {
		err = d.append(d.changeTo(c, touched))
	} else {
		d, err = newDisk(path, c)
	}
	if err != nil {
		return fmt.Errorf("saving the bundle pool: %w", err)
	}
	d.version, s.disk = version, d
	if !appends || !forSender {
		s.savedVersion = version
	}
	return nil
}

// minCompact is up to how many bytes of changes a file is not written anew.
const minCompact = 1 << 20

// copyAll copies what is in memory, and adds the archived bundles.
func (s *store) copyAll() *storedCopy {
	s.writing.Lock() // Save deletes the files of pages that come back meanwhile
	defer s.writing.Unlock()

	s.mem.mu.Lock()
	s.retryUnreadable()
	c := s.mem.copyStored()
	archived := make([]pageCopy, len(s.mem.archive.pages))
	for i, pg := range s.mem.archive.pages {
		archived[i] = pageCopy{page: pg, stubs: slices.Clone(pg.stubs), safeAt: cmp.Or(pg.safeAt, s.mem.slot)}
	}
	s.mem.mu.Unlock()

	for _, pg := range archived {
		records, err := s.read(pg.page, pg.stubs...)
		s.logUnreadable(err)
		for _, r := range records {
			if r.state == Safe {
				r.endedAt = pg.safeAt
			}
			c.records = append(c.records, *r)
		}
	}
	return c
}

// pageCopy is a page, with a copy of what memory.mu guards of it.
type pageCopy struct {
	page   *page
	stubs  []stub
	safeAt sequence.Slot
}
