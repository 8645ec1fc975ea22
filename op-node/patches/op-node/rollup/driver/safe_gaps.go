package driver

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// resumeSafeDB tells the SafeDB where derivation goes on after a reset. If that fails, the reset is repeated.
func (s *SyncDeriver) resumeSafeDB(ctx context.Context, safe eth.L2BlockRef) {
	db, recorded := s.SafeHeadNotifs.(*safedb.SafeDB)
	if !recorded || s.SyncCfg.FollowSourceEnabled() {
		return
	}
	if err := s.markGap(db, safe); err != nil {
		s.Emitter.Emit(ctx, rollup.ResetEvent{Err: fmt.Errorf("resume the history of safe heads at block %s: %w", safe, err)})
	}
}

// markGap widens a gap over the records before it that L1 has reorganised while this node was away.
func (s *SyncDeriver) markGap(db *safedb.SafeDB, safe eth.L2BlockRef) error {
	for {
		inGap, err := db.Resume(safe.Number)
		if err != nil || !inGap {
			return err
		}
		source, _, err := db.LastEntry(s.Ctx)
		if errors.Is(err, safedb.ErrNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		canonical, err := s.L1.L1BlockRefByNumber(s.Ctx, source.Number)
		if err != nil || canonical.Hash == source.Hash {
			return err
		}
		if err := db.Forget(source.Number); err != nil {
			return err
		}
	}
}
