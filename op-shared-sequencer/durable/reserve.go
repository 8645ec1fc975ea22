package durable

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// ReserveFile holds disk space for the files in its directory, and in those directly below. A write that finds the disk
// full takes its room from there. To free all of it at once would give it to whatever has filled the disk.
// Any write may shrink a file of this name, so it is one that no user's file has.
const ReserveFile = "shared-sequencer.reserve"

// reserveSlack is freed beyond a write's size, for partial blocks and the file system's own records.
const reserveSlack = 16 << 10

// reserveMu orders the changes of a reserve's size.
var reserveMu sync.Mutex

// KeepReserve grows the reserve in a directory to a size, and says whether it has that. It leaves as much again free.
func KeepReserve(dir string, size int64) (whole bool, err error) {
	f, err := os.OpenFile(filepath.Join(dir, ReserveFile), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	st, err := f.Stat()
	if err != nil || st.Size() >= size {
		return err == nil, err
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(dir, &disk); err != nil || disk.Bavail*uint64(disk.Bsize) < uint64(2*size-st.Size()) {
		return false, err
	}
	_, err = io.CopyN(f, rand.Reader, size-st.Size()) // zeros take no room on a file system that compresses
	return err == nil, err
}

// WithReserve calls write, which needs room for size bytes at path, and again while a reserve can give it more room.
func WithReserve(path string, size int, write func() error) error {
	for {
		if err := write(); !errors.Is(err, syscall.ENOSPC) || !release(filepath.Dir(path), int64(size)+reserveSlack) {
			return err
		}
	}
}

func release(dir string, size int64) bool {
	reserveMu.Lock()
	defer reserveMu.Unlock()
	for _, dir := range []string{dir, filepath.Dir(dir)} {
		path := filepath.Join(dir, ReserveFile)
		if st, err := os.Lstat(path); err == nil && st.Mode().IsRegular() && st.Size() > 0 {
			return os.Truncate(path, max(0, st.Size()-size)) == nil
		}
	}
	return false
}

// Reserved is a file whose writes use a reserve.
type Reserved struct{ *os.File }

// OpenReserved is os.OpenFile for a file that only its owner can read.
func OpenReserved(path string, flag int) (f Reserved, err error) {
	err = WithReserve(path, 0, func() (err error) {
		f.File, err = os.OpenFile(path, flag, 0o600)
		return err
	})
	return f, err
}

func (f Reserved) Write(p []byte) (done int, err error) {
	err = WithReserve(f.Name(), len(p), func() error {
		n, err := f.File.Write(p[done:])
		done += n
		return err
	})
	return done, err
}

func (f Reserved) WriteAt(p []byte, at int64) (done int, err error) {
	err = WithReserve(f.Name(), len(p), func() (err error) {
		done, err = f.File.WriteAt(p, at)
		return err
	})
	return done, err
}
