package handover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
)

// InSet says whether a node's newest slot was a set's, so that sequencing alone would fork that set's chains. led may be nil.
func InSet(led *ledger.Ledger, consensusDir string) (bool, error) {
	if led != nil {
		if _, _, some := led.Last(); some {
			votes, err := led.Agreement()
			if err != nil {
				return false, fmt.Errorf("reading the newest slot of the ledger: %w", err)
			}
			return len(votes) > 0, nil
		}
	}
	// A corrupt ledger is moved away, and the agreement's blocks stay.
	_, err := os.Stat(filepath.Join(consensusDir, "data", "blockstore.db"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
