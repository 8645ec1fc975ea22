package raftwallogdb

import (
	"sync/atomic"

	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

const readAheadBytes = 64 << 10

// readingAhead stands in for package wal in Open. raft-wal finds the end of its newest segment with one read for each
// frame, and a quiet chain has most of a million there.
type readingAhead struct{}

// Open is wal.Open.
func (readingAhead) Open(dir string) (*wal.WAL, error) {
	files := &readAheadFS{VFS: fs.New()}
	defer files.direct.Store(true)
	return wal.Open(dir, wal.WithSegmentFiler(segment.NewFiler(dir, files)))
}

type readAheadFS struct {
	types.VFS
	// direct ends reading ahead, at the first write or when the log is open. Until then only one goroutine reads.
	direct atomic.Bool
}

func (v *readAheadFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := v.VFS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	return &readAheadFile{WritableFile: f, direct: &v.direct, window: make([]byte, 0, readAheadBytes)}, nil
}

type readAheadFile struct {
	types.WritableFile
	direct *atomic.Bool
	window []byte // what the file has from start on
	start  int64
}

func (f *readAheadFile) WriteAt(p []byte, off int64) (int, error) {
	f.direct.Store(true)
	return f.WritableFile.WriteAt(p, off)
}

func (f *readAheadFile) ReadAt(p []byte, off int64) (int, error) {
	if f.direct.Load() {
		return f.WritableFile.ReadAt(p, off)
	}
	if !f.inWindow(off, len(p)) {
		n, _ := f.WritableFile.ReadAt(f.window[:readAheadBytes], off) // an error that concerns p comes again below
		f.window = f.window[:n]
		f.start = off
	}
	if !f.inWindow(off, len(p)) {
		return f.WritableFile.ReadAt(p, off)
	}
	return copy(p, f.window[off-f.start:]), nil
}

func (f *readAheadFile) inWindow(off int64, size int) bool {
	return f.start <= off && off+int64(size) <= f.start+int64(len(f.window))
}
