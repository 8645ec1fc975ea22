package rpc

import (
	"context"
	"errors"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

const (
	// cancelTime is how long sharedseq_cancelBundle waits for the set. viem gives up on a request after 10 s.
	cancelTime = 8 * time.Second
	awaitEvery = 20 * time.Millisecond
)

// awaitKnown waits for a bundle that may be on its way from the operator that it was sent to.
func (a *API) awaitKnown(ctx context.Context, hash common.Hash) {
	if a.cfg.GossipTime == 0 {
		return
	}
	await(ctx, a.cfg.GossipTime, func() bool {
		_, err := a.cfg.Lane.Status(hash)
		return !errors.Is(err, bundlepool.ErrUnknownBundle)
	})
}

// awaitEnd waits until a cancelled bundle is no longer pending.
func (a *API) awaitEnd(ctx context.Context, hash common.Hash) {
	await(ctx, cancelTime, func() bool {
		s, err := a.pool.Status(hash)
		return err != nil || s.State != bundlepool.Pending
	})
}

func await(ctx context.Context, most time.Duration, done func() bool) {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	for !done() {
		if !overload.Sleep(ctx, awaitEvery) {
			return
		}
	}
}
