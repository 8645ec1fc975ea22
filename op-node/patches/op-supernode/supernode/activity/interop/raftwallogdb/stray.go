package raftwallogdb

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// removeStray lets the next attempt at a truncation succeed. A truncation begins a new segment. If the disk has no room
// for that, raft-wal leaves an empty file behind, and every later attempt fails because it exists.
func removeStray(err error) {
	var failed *fs.PathError
	if errors.As(err, &failed) && errors.Is(err, fs.ErrExist) && filepath.Ext(failed.Path) == ".wal" {
		_ = os.Remove(failed.Path) // otherwise the next attempt says the same
	}
}
