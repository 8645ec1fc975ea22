package bundlepool

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

// compactSuffix follows the name of the pool's file in that of the file which Compact writes.
const compactSuffix = ".next"

// compact writes a snapshot beside the file without any lock, and then swaps the two.
func (s *store) compact(path string) error {
	c := s.beginCompaction(path)
	if c == nil {
		return nil
	}
	next, err := newDisk(path+compactSuffix, c)
	if err == nil {
		err = s.finishCompaction(path, next)
	}
	s.mem.mu.Lock()
	s.mem.touchedSinceCopy = nil
	s.mem.mu.Unlock()
	if err != nil {
		_ = os.Remove(next.path) // else the next call replaces it
		return fmt.Errorf("compacting the bundle pool's file: %w", err)
	}
	return nil
}

// beginCompaction returns nil if none is due. It takes both locks.
func (s *store) beginCompaction(path string) *storedCopy {
	s.writing.Lock()
	defer s.writing.Unlock()
	d := s.disk
	if d == nil || d.path != path || d.size-d.snapshotSize <= max(d.snapshotSize, minCompact)*3/4 {
		return nil
	}
	s.mem.mu.Lock()
	defer s.mem.mu.Unlock()
	s.mem.touchedSinceCopy = map[common.Hash]bool{}
	return s.mem.copyStored()
}

// finishCompaction adds what has changed since the copy to the new file, and puts that in the old one's place. It takes both locks.
func (s *store) finishCompaction(path string, next *disk) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mem.mu.Lock()
	touched, broken := s.mem.touchedSinceCopy, s.mem.archive.broken()
	changed := s.mem.copyOf(touched)
	s.mem.touchedSinceCopy = nil
	next.version = s.mem.version
	s.mem.mu.Unlock()
	if touched == nil || broken != nil { // Restore has outdated the copy, or nothing may be saved
		return os.Remove(next.path)
	}
	if err := next.append(next.changeTo(changed, touched)); err != nil {
		return err
	}
	s.disk = nil // if this fails, which file is there is not known
	if err := os.Rename(next.path, path); err != nil {
		return err
	}
	if err := (durable.OS{}).SyncDir(filepath.Dir(path)); err != nil {
		return err
	}
	next.path = path
	s.disk = next
	return nil
}
