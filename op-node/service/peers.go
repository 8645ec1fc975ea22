package service

import (
	"context"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

const peersEvery = time.Second

// peersWatch applies changes of the peers file.
type peersWatch struct {
	log   log.Logger
	read  func() ([]string, error)
	apply func([]string) error

	inForce, lastRead []string
}

func (w *peersWatch) run(ctx context.Context, clk clock.Clock) {
	for clk.SleepCtx(ctx, peersEvery) == nil {
		if err := w.poll(); err != nil {
			w.log.Warn("Peers stay as they are until their file is corrected", "err", err)
		}
	}
}

// poll applies a list that it has read twice in a row. A file that is being saved may be empty for a moment,
// which must not disconnect everybody.
func (w *peersWatch) poll() error {
	peers, err := w.read()
	if err != nil {
		return err
	}
	settled := slices.Equal(peers, w.lastRead)
	w.lastRead = peers
	if !settled || slices.Equal(peers, w.inForce) {
		return nil
	}
	if err := w.apply(peers); err != nil {
		return err
	}
	w.inForce = peers
	w.log.Info("Peers have changed", "peers", peers)
	return nil
}
