// Package arrivals records when an operator first saw transactions and bundles, in files of
// bounded size. An audit compares them with the order that leaders chose.
package arrivals

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Arrival is when something was seen. It is a line of JSON in the file.
type Arrival struct {
	Time  time.Time        `json:"time"`
	Chain sequence.ChainID `json:"chainId,omitempty"` // of the transaction; absent for a bundle
	Hash  common.Hash      `json:"hash"`
}

// MaxLine is the size of the longest line that readers accept, in bytes.
const MaxLine = 1 << 12

// FullFile names the file that a Recorder at a path has filled before the present one.
func FullFile(path string) string { return path + ".1" }

// Recorder appends arrivals to a file. When the file is full, it replaces the previous full file,
// and a new file begins. It is safe for concurrent use.
type Recorder struct {
	path  string
	limit int64

	mu   sync.Mutex
	file *os.File
	size int64
}

// Record opens a file and appends to it. The present file and the full one have at most limit
// bytes each.
func Record(path string, limit int64) (*Recorder, error) {
	r := &Recorder{path: path, limit: limit}
	return r, r.open()
}

func (r *Recorder) open() error {
	f, err := os.OpenFile(r.path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	size, err := endOfLastLine(f)
	if err == nil {
		err = f.Truncate(size)
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r.file, r.size = f, size
	return nil
}

// endOfLastLine is the offset after the last complete line. A crash has cut off what follows it.
func endOfLastLine(f *os.File) (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	tail := make([]byte, min(st.Size(), MaxLine))
	if _, err := f.ReadAt(tail, st.Size()-int64(len(tail))); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if end := bytes.LastIndexByte(tail, '\n'); end >= 0 {
		return st.Size() - int64(len(tail)) + int64(end) + 1, nil
	}
	return 0, nil
}

// Note writes an arrival.
func (r *Recorder) Note(a Arrival) error {
	line, err := json.Marshal(a)
	if err != nil {
		return err
	}
	line = append(line, '\n')
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.file != nil && r.size > 0 && r.size+int64(len(line)) > r.limit {
		err := errors.Join(r.file.Close(), os.Rename(r.path, FullFile(r.path)))
		r.file = nil
		if err != nil {
			return err
		}
	}
	if r.file == nil { // the file was full, now or at an earlier call that failed
		if err := r.open(); err != nil {
			return err
		}
	}
	n, err := r.file.Write(line)
	if err != nil && n > 0 { // half a line would spoil the next one
		return errors.Join(err, r.file.Truncate(r.size))
	}
	r.size += int64(n)
	return err
}

// Close closes the file.
func (r *Recorder) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.file == nil {
		return nil
	}
	return r.file.Close()
}
