package backlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

// saveEvery is the number of rounds between two saves. An old file only makes a restart read more.
const saveEvery = 60

const fileVersion = 1

// file says which blocks of a chain to read after a restart.
type file struct {
	Version int `json:"version"`
	// Final is the block above which all are read. Blocks are the others.
	Final  uint64 `json:"final"`
	Blocks spans  `json:"blocks"`
}

func (s *source) path() string { return filepath.Join(s.cfg.Dir, s.id.String()+".json") }

func (s *source) load() {
	if s.cfg.Dir == "" {
		return
	}
	var f file
	data, err := os.ReadFile(s.path())
	if err == nil {
		err = json.Unmarshal(data, &f)
	}
	if err == nil && f.Version != fileVersion {
		err = fmt.Errorf("it has version %d, expected %d", f.Version, fileVersion)
	}
	if err == nil {
		s.final = f.Final
		s.unread.addAll(f.Blocks)
	} else if !errors.Is(err, fs.ErrNotExist) {
		s.cfg.Log.Warn("List of blocks with messages to relay is unreadable, all unexpired blocks are read", "file", s.path(), "err", err)
	}
}

func (s *source) save() {
	if s.cfg.Dir == "" {
		return
	}
	f := file{Version: fileVersion, Final: s.final}
	for _, set := range []spans{s.unread, s.spilled, s.parked} {
		f.Blocks.addAll(set)
	}
	for _, m := range s.waiting {
		f.Blocks.add(m.BlockNumber, m.BlockNumber)
	}
	for _, d := range s.deliveries {
		for _, e := range d.of {
			f.Blocks.add(e.block, e.block)
		}
	}
	f.Blocks.clip(0, s.final)
	data, err := json.Marshal(f)
	if err == nil {
		err = os.MkdirAll(s.cfg.Dir, 0o700)
	}
	if err == nil {
		err = durable.Replace(durable.OS{}, s.path(), data)
	}
	if err != nil {
		s.cfg.Log.Warn("List of blocks with messages to relay is not saved, a restart reads more blocks", "file", s.path(), "err", err)
	}
}
