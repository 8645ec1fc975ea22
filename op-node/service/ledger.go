package service

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
)

// openLedger opens the ledger in a directory. If the ledger is corrupt, the error says what to do.
func openLedger(dir string, l log.Logger, opts ...ledger.Option) (*ledger.Ledger, error) {
	// Locking completes or discards a snapshot fetch that was interrupted.
	data, err := durable.LockDir(durable.OS{}, filepath.Dir(dir))
	if err != nil {
		return nil, err
	}
	defer data.Close()
	led, err := ledger.Open(dir, l, opts...)
	if errors.Is(err, ledger.ErrCorrupt) {
		return nil, fmt.Errorf("%w. Move %s away and start again: the blocks are still in op-geth, and what the operators agreed on is "+
			"in the consensus directory (docs/backup.md, \"A corrupt ledger\")", err, dir)
	}
	return led, err
}
