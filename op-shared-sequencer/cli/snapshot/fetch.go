package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/owner"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// Fetch replaces the ledger and the agreed heights of a new or stopped operator with a snapshot from running
// peers. Keys, votes and sign states stay as they are. If Fetch fails or is killed, a node starts with all of
// the old data or all of the new. It returns ErrRunning, and the errors of cometbft.Fetch.
func Fetch(ctx context.Context, dataDir string, cfg cometbft.FetchConfig) (_ *Position, err error) {
	consensus := config.ConsensusDir(dataDir)
	if _, err := cometbft.ReadKeys(consensus); err != nil {
		return nil, fmt.Errorf("%w. Expected the data directory of an operator, after `init` or `keys make`", err)
	}
	if err := owner.Check(consensus); err != nil {
		return nil, err
	}
	dir, err := durable.LockDir(durable.OS{}, dataDir) // from here on no node starts
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	own, err := ownAgreement(filepath.Join(dataDir, ledgerDir), cfg.Log)
	if err != nil {
		return nil, err
	}
	led, err := ledger.Open(filepath.Join(dir.Stage(), ledgerDir), cfg.Log)
	if err != nil {
		return nil, err
	}
	var position *Position
	if err = cometbft.Fetch(ctx, cfg, consensus, own, led, config.ConsensusDir(dir.Stage())); err == nil {
		position, err = lastPosition(led)
	}
	if err := errors.Join(err, led.Close()); err != nil {
		return nil, err
	}
	return position, dir.Swap(append(sharedDirs(), ledgerDir)...)
}

// ownAgreement returns the agreement of a ledger's newest slot, nil if there is no ledger.
func ownAgreement(dir string, l log.Logger) ([]byte, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	led, err := ledger.Open(dir, l)
	switch {
	case errors.Is(err, ledger.ErrInUse):
		return nil, fmt.Errorf("%w: %s is locked", ErrRunning, dir)
	case errors.Is(err, ledger.ErrCorrupt):
		return nil, fmt.Errorf("%w. Move %s away and fetch again", err, dir)
	case err != nil:
		return nil, err
	}
	defer led.Close()
	return led.Agreement()
}
