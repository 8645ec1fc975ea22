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

// markGap first forgets the newest records if L1 has reorganised them while this node was away. Another op-node may have finalized
// their blocks since, and then derivation does not come back to them.
func (s *SyncDeriver) markGap(db *safedb.SafeDB, safe eth.L2BlockRef) error {
	for {
		source, head, err := db.LastEntry(s.Ctx)
		if errors.Is(err, safedb.ErrNotFound) {
			break
		}
		if err != nil {
			return err
		}
		canonical, err := s.L1.L1BlockRefByNumber(s.Ctx, source.Number)
		if err != nil {
			return err
		}
		if canonical.Hash == source.Hash {
			break
		}
		if err := db.Forget(safedb.Record{L1Block: source, SafeHead: head}); err != nil {
			return err
		}
	}
	return db.Resume(safe.Number)
}
