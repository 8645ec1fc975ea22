// Package durable writes files whole: after a crash a file has its old content or its new one, and
// what was reported as written is on the disk.
//
// The atomic writers among this module's dependencies do less. optimism's op-service/ioutil syncs
// nothing, cometbft's libs/tempfile does not sync the directory, and each crash leaves another
// temporary file of theirs behind, which is bad where the content is a key.
package durable

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// ErrUncertain says that a file has its old content or its new one, and that a crash may still
// change which. Every other error of Replace leaves the old content.
var ErrUncertain = errors.New("the file may have its old or its new content")

// FS is what Replace needs of a file system. Tests put crashes and full disks in between.
type FS interface {
	// Create makes an empty file that only its owner can read. A file that is there is removed first.
	Create(path string) (File, error)
	Rename(from, to string) error
	Remove(path string) error
	// SyncDir makes durable what was created, renamed and removed in a directory.
	SyncDir(path string) error
}

// File is a file that is being written.
type File interface {
	io.WriteCloser
	Sync() error
}

// tempSuffix follows a file's name in that of its temporary file. The name is always the same, so
// that the next Replace removes what a crash has left.
const tempSuffix = ".part"

// Replace gives a file new content, or creates it. Only its owner can read it. A file must not be
// replaced twice at the same time.
func Replace(disk FS, path string, data []byte) error { return Write(disk, path, content(data)) }

func content(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

// Write is Replace for content that fill streams.
func Write(disk FS, path string, fill func(io.Writer) error) error {
	temp := path + tempSuffix
	f, err := disk.Create(temp)
	if err != nil {
		return err
	}
	if err := writeAndClose(f, fill); err != nil {
		_ = disk.Remove(temp) // otherwise the next Replace removes it
		return err
	}
	if err := disk.Rename(temp, path); err != nil {
		_ = disk.Remove(temp)
		return fmt.Errorf("%w: %w", ErrUncertain, err)
	}
	if err := disk.SyncDir(filepath.Dir(path)); err != nil {
		return fmt.Errorf("%w: %w", ErrUncertain, err)
	}
	return nil
}

// Create writes a new file that only its owner can read. It never overwrites one. Errors: fs.ErrExist.
func Create(path string, data []byte) error {
	f, err := createNew(path)
	if err != nil {
		return err
	}
	if err := writeAndClose(f, content(data)); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return OS{}.SyncDir(filepath.Dir(path))
}

func createNew(path string) (Reserved, error) {
	return OpenReserved(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL)
}

func writeAndClose(f File, fill func(io.Writer) error) error {
	err := fill(f)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// OS is the file system of the operating system.
type OS struct{}

// Create does not reuse a file that is there: that one may be readable for others.
func (OS) Create(path string) (File, error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return createNew(path)
}

func (OS) Rename(from, to string) error { return os.Rename(from, to) }

func (OS) Remove(path string) error { return os.Remove(path) }

func (OS) SyncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
