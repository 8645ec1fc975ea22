package snapshot

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/retry"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// Reading a block is tried again while the node compacts its store.
const (
	checkpointAttempts = 50
	checkpointPause    = 100 * time.Millisecond
)

// CreateLive writes a snapshot of an operator that may run, and neither locks nor changes its data. The snapshot has
// the format of Create's and the whole ledger, but only the last of CometBFT's heights, and no messages: a node
// reads those from its engines.
func CreateLive(ctx context.Context, dataDir string, w io.Writer, l log.Logger) (*Position, error) {
	if err := checkDataDir(dataDir); err != nil {
		return nil, err
	}
	led, err := ledger.OpenReadOnly(filepath.Join(dataDir, ledgerDir), l)
	if err != nil {
		return nil, err
	}
	defer led.Close()
	position, err := lastPosition(led)
	if err != nil {
		return nil, fmt.Errorf("ledger in %s: %w", dataDir, err)
	}
	agreement, err := led.Agreement()
	if err != nil {
		return nil, err
	}
	temp, err := os.MkdirTemp("", "snapshot")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(temp)
	err = retry.Do0(ctx, checkpointAttempts, retry.Fixed(checkpointPause), func() error {
		return cometbft.WriteCheckpoint(config.ConsensusDir(dataDir), agreement, config.ConsensusDir(temp))
	})
	if err != nil {
		return nil, err
	}
	files, err := list(temp, sharedDirs())
	if err != nil {
		return nil, err
	}
	segments := led.Files()
	for _, name := range slices.Sorted(maps.Keys(segments)) {
		open := func() (io.ReadCloser, error) { return io.NopCloser(segments[name]), nil }
		files = append(files, file{ledgerDir + "/" + name, segments[name].Size(), open})
	}
	return position, pack(ctx, w, position, files)
}
