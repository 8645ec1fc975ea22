package history

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Export replaces a directory by a copy of a chain's database, up to one of its blocks. Upstream's verifier has the
// same format. The error is executor.ErrNotLinked if the history does not have that block, and
// executor.ErrHistoryIncomplete if it lacks messages that the next one can execute.
func (h *History) Export(id sequence.ChainID, to eth.BlockID, dir string) error {
	c, err := h.chain(id)
	if err != nil {
		return err
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.export(to, dir); err != nil {
		return fmt.Errorf("message history: chain %s: copy to %s: %w", id, dir, err)
	}
	return nil
}

func (c *chain) export(to eth.BlockID, dir string) error {
	part := &chain{cfg: c.cfg, expiry: c.expiry, dir: dir + ".part"}
	if err := os.RemoveAll(part.dir); err != nil {
		return err
	}
	defer os.RemoveAll(part.dir)
	if err := c.copyTo(part.dir); err != nil {
		return err
	}
	if err := part.open(); err != nil {
		return err
	}
	if err := errors.Join(part.rewind(to), part.db.Close(), syncFiles(part.dir)); err != nil {
		return err
	}
	if !part.complete() {
		return part.incomplete("it begins with block %d", part.first.Number)
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return os.Rename(part.dir, dir)
}

// copyTo closes the database while it copies, because an open one changes its files in the background.
func (c *chain) copyTo(dir string) error {
	c.mu.Lock()
	db := c.db
	c.db = nil
	c.mu.Unlock()
	if db == nil {
		return ErrClosed
	}
	return errors.Join(db.Close(), os.CopyFS(dir, os.DirFS(c.dir)), c.open())
}

// syncFiles waits until a directory's files are on the disk.
func syncFiles(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		f, unopened := os.Open(filepath.Join(dir, e.Name()))
		if unopened != nil {
			return unopened
		}
		err = errors.Join(err, f.Sync(), f.Close())
	}
	return err
}
