package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gofrs/flock"
)

// Names in a Dir.
const (
	// SwapDir has the lock, and the entries that are on their way in.
	SwapDir = ".swap"
	// ReplacedDir has the entries that the last Swap has replaced.
	ReplacedDir = "replaced"

	stageDir = SwapDir + "/new"
	// planFile lists the staged entries. Writing it commits a swap.
	planFile = SwapDir + "/plan"
)

// ErrLocked says that another process has locked the directory.
var ErrLocked = errors.New("another process is replacing its content")

// Dir is a directory in which several entries are replaced together. Whoever locks it after a crash finds all
// the old entries or all the new ones.
type Dir struct {
	disk FS
	path string
	lock *flock.Flock
}

// LockDir locks a directory, which it creates if necessary. It completes a swap that was committed, and
// discards one that was not. Errors: ErrLocked.
func LockDir(disk FS, path string) (*Dir, error) {
	d := &Dir{disk: disk, path: filepath.Clean(path), lock: flock.New(filepath.Join(path, SwapDir, "LOCK"))}
	if err := os.MkdirAll(d.at(SwapDir), 0o700); err != nil {
		return nil, err
	}
	locked, err := d.lock.TryLock()
	if err == nil && !locked {
		err = ErrLocked
	}
	if err == nil {
		err = d.settle()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("directory %s: %w", path, err), d.lock.Close())
	}
	return d, nil
}

func (d *Dir) at(names ...string) string { return filepath.Join(d.path, filepath.Join(names...)) }

// Stage is the directory in which the caller creates the new entries, with synced content.
func (d *Dir) Stage() string { return d.at(stageDir) }

// Swap replaces the entries at these relative paths with the staged ones.
func (d *Dir) Swap(names ...string) error {
	if err := os.RemoveAll(d.at(ReplacedDir)); err != nil {
		return err
	}
	for _, name := range names {
		if err := d.syncUp(d.at(stageDir, name)); err != nil {
			return err
		}
	}
	if err := Replace(d.disk, d.at(planFile), []byte(strings.Join(names, "\n"))); err != nil {
		return err
	}
	return d.settle()
}

// Close discards what is staged and not committed, and unlocks the directory.
func (d *Dir) Close() error { return errors.Join(d.settle(), d.lock.Close()) }

// settle carries out the plan, if there is one, and empties the stage. It can be repeated from any point.
func (d *Dir) settle() error {
	plan, err := os.ReadFile(d.at(planFile))
	if errors.Is(err, fs.ErrNotExist) {
		return os.RemoveAll(d.Stage())
	}
	if err != nil {
		return err
	}
	for name := range strings.SplitSeq(string(plan), "\n") {
		if _, err := os.Lstat(d.at(stageDir, name)); errors.Is(err, fs.ErrNotExist) {
			continue // it is in its place
		}
		if _, err := os.Lstat(d.at(name)); err == nil {
			if err := d.move(d.at(name), d.at(ReplacedDir, name)); err != nil {
				return err
			}
		}
		if err := d.move(d.at(stageDir, name), d.at(name)); err != nil {
			return err
		}
	}
	if err := d.disk.Remove(d.at(planFile)); err != nil {
		return err
	}
	return errors.Join(d.disk.SyncDir(d.at(SwapDir)), os.RemoveAll(d.Stage()))
}

func (d *Dir) move(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if err := d.disk.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(d.syncUp(filepath.Dir(to)), d.disk.SyncDir(filepath.Dir(from)))
}

// syncUp syncs a path and its parents within the directory.
func (d *Dir) syncUp(path string) error {
	for ; ; path = filepath.Dir(path) {
		if err := d.disk.SyncDir(path); err != nil || path == d.path {
			return err
		}
	}
}
