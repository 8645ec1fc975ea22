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

// Compact replaces the file by a snapshot a little before Save would. That takes long if many ended bundles are
// remembered, so Save and Sync go on meanwhile. It is for one goroutine that no slot waits for.
func (p *Pool) Compact(path string) error {
	c := p.beginCompaction(path)
	if c == nil {
		return nil
	}
	next, err := newDisk(path+compactSuffix, c)
	if err == nil {
		err = p.finishCompaction(path, next)
	}
	p.mu.Lock()
	p.touchedSinceCopy = nil
	p.mu.Unlock()
	if err != nil {
		_ = os.Remove(next.path) // else the next call replaces it
		return fmt.Errorf("compacting the bundle pool's file: %w", err)
	}
	return nil
}

// beginCompaction returns nil if none is due. It takes both locks.
func (p *Pool) beginCompaction(path string) *storedCopy {
	p.saveMu.Lock()
	defer p.saveMu.Unlock()
	d := p.disk
	if d == nil || d.path != path || d.size-d.snapshotSize <= max(d.snapshotSize, minCompact)*3/4 {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.touchedSinceCopy = map[common.Hash]bool{}
	return p.copyStored()
}

// finishCompaction adds what has changed since the copy to the new file, and puts that in the old one's place. It takes both locks.
func (p *Pool) finishCompaction(path string, next *disk) error {
	p.saveMu.Lock()
	defer p.saveMu.Unlock()
	p.mu.Lock()
	touched, broken := p.touchedSinceCopy, p.archive.broken()
	changed := p.copyOf(touched)
	p.touchedSinceCopy = nil
	next.version = p.version
	p.mu.Unlock()
	if touched == nil || broken != nil { // Restore has outdated the copy, or nothing may be saved
		return os.Remove(next.path)
	}
	if err := next.append(next.changeTo(changed, touched)); err != nil {
		return err
	}
	p.disk = nil // if this fails, which file is there is not known
	if err := os.Rename(next.path, path); err != nil {
		return err
	}
	if err := (durable.OS{}).SyncDir(filepath.Dir(path)); err != nil {
		return err
	}
	next.path = path
	p.disk = next
	return nil
}
