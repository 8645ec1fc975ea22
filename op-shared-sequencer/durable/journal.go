package durable

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
)

// Journal keeps the newest values that were added, as JSON lines in a file and in its predecessor, "<path>.old". It creates
// the file with the first value. It is safe for concurrent use.
type Journal[T any] struct {
	path  string
	limit int64

	mu   sync.Mutex
	file *os.File
	size int64
}

// NewJournal makes a journal that keeps at least limit bytes, and about twice as many at most.
func NewJournal[T any](path string, limit int64) *Journal[T] {
	return &Journal[T]{path: path, limit: limit}
}

// Read hands over the stored values, oldest first. It skips lines that a crash has cut short.
func (j *Journal[T]) Read(take func(T)) error {
	for _, path := range []string{j.path + ".old", j.path} {
		f, err := os.Open(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		for lines := bufio.NewReader(f); err == nil; {
			var line []byte
			var value T
			if line, err = lines.ReadBytes('\n'); json.Unmarshal(line, &value) == nil {
				take(value)
			}
		}
		_ = f.Close() // it was only read
		if !errors.Is(err, io.EOF) {
			return err
		}
	}
	return nil
}

// Add appends a value. It outlasts the process at once, and the machine after Sync.
func (j *Journal[T]) Add(value T) error {
	line, err := json.Marshal(value)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.file != nil && j.size >= j.limit {
		err = errors.Join(j.close(), os.Rename(j.path, j.path+".old"))
	}
	if err == nil && j.file == nil {
		err = j.open()
	}
	if err != nil {
		return err
	}
	// A line begins with its separator, so that one that was cut short does not spoil the next.
	n, err := Reserved{j.file}.Write(append([]byte{'\n'}, line...))
	j.size += int64(n)
	return err
}

func (j *Journal[T]) open() (err error) {
	if j.file, err = os.OpenFile(j.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600); err != nil {
		return err
	}
	j.size, err = j.file.Seek(0, io.SeekEnd)
	return errors.Join(err, OS{}.SyncDir(filepath.Dir(j.path)))
}

// Sync waits until the values that were added are on the disk. It does not hold up Add.
func (j *Journal[T]) Sync() error {
	j.mu.Lock()
	f := j.file
	j.mu.Unlock()
	if f == nil {
		return nil
	}
	if err := f.Sync(); !errors.Is(err, os.ErrClosed) { // closing has synced it
		return err
	}
	return nil
}

// Close syncs and closes the file. A later Add opens it again.
func (j *Journal[T]) Close() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.close()
}

func (j *Journal[T]) close() error {
	f := j.file
	j.file = nil
	if f == nil {
		return nil
	}
	return errors.Join(f.Sync(), f.Close())
}
