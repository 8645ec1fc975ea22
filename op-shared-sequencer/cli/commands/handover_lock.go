package commands

import (
	"context"
	"fmt"
	"io"
	"path/filepath"

	"github.com/gofrs/flock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
)

// lockHandover lets one command at a time read and change the hand-over's files in a data directory. Otherwise one could
// withdraw the stop whose blocks another prints. The lock ends with the process, so a crash leaves none behind.
func (a *app) lockHandover(ctx context.Context, dataDir string) (io.Closer, error) {
	lock := flock.New(filepath.Join(dataDir, "handover.lock"))
	locked, err := lock.TryLock()
	if err == nil && !locked {
		fmt.Fprintln(a.Err, "Waiting for another hand-over or take-over, which runs on this node.")
		_, err = lock.TryLockContext(ctx, handover.PollInterval)
	}
	if err != nil {
		return nil, fmt.Errorf("nothing is changed, as %s cannot be locked: %w", lock.Path(), err)
	}
	return lock, nil
}
