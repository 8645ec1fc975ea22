package handover

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

// fileSystem has the small files of a Dir.
type fileSystem interface {
	ReadFile(path string) ([]byte, error)
	// Replace is atomic and durable.
	Replace(path string, data []byte) error
	Remove(path string) error
	SyncDir(path string) error
}

// disk is a variable for the search, which could not wait for a sync at each of its writes.
var disk fileSystem = osFiles{}

type osFiles struct{ durable.OS }

func (osFiles) ReadFile(path string) ([]byte, error)     { return os.ReadFile(path) }
func (f osFiles) Replace(path string, data []byte) error { return durable.Replace(f.OS, path, data) }

func (d Dir) path(name string) string { return filepath.Join(string(d), name) }

// read returns nil if there is no such file.
func read[T any](d Dir, name string) (*T, error) {
	data, err := disk.ReadFile(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	value := new(T)
	if err := json.Unmarshal(data, value); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", d.path(name), err)
	}
	return value, nil
}

func (d Dir) write(name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return disk.Replace(d.path(name), append(data, '\n'))
}

func (d Dir) remove(names ...string) error {
	for _, name := range names {
		if err := disk.Remove(d.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return disk.SyncDir(string(d))
}
