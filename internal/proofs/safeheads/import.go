package safeheads

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
)

// Import merges what was read into a running chain's history, and says whether there was anything. A file whose turn has
// not come stays for a later call.
func (d Dir) Import(ctx context.Context, chain chain_container.History, l1 Headers) (merged bool, failed error) {
	paths, err := d.files()
	if err != nil {
		return false, err
	}
	for _, path := range paths {
		err := importFile(ctx, path, chain, l1)
		if err == nil {
			merged = true
		} else if !errors.Is(err, safedb.ErrAhead) {
			failed = errors.Join(failed, err)
		}
	}
	return merged, failed
}

func importFile(ctx context.Context, path string, chain chain_container.History, l1 Headers) error {
	db, err := chain.SafeDB()
	if err != nil {
		return safedb.ErrAhead // the chain's node is starting
	}
	needed, err := lastNeeded(ctx, chain, db)
	if err != nil {
		return err
	}
	s, err := loadStretch(path)
	if err != nil {
		return err
	}
	records := s.Records
	if i := slices.IndexFunc(records, func(r safedb.Record) bool { return r.SafeHead.Number >= needed }); i >= 0 {
		records = records[:i+1]
	}
	records, err = stillOnL1(ctx, hashesOf(l1), records)
	if err != nil {
		return err
	}
	if err := forgetOrphans(ctx, db, hashesOf(l1), records); err != nil {
		return err
	}
	// Replaced blocks come first: the records open the way to super roots.
	for block, original := range s.Replaced {
		if len(records) == 0 || block > records[len(records)-1].SafeHead.Number {
			continue
		}
		if err := chain.AddReplaced(block, original); err != nil {
			return err
		}
	}
	if err := db.Merge(records); err != nil {
		return err
	}
	return os.Remove(path)
}

// lastNeeded is the block after which the node derives for itself. It may have a gap that it has not noticed up to there.
func lastNeeded(ctx context.Context, chain chain_container.History, db *safedb.SafeDB) (uint64, error) {
	extent, err := db.Extent()
	if err != nil {
		return 0, err
	}
	if !extent.Resumed {
		return 0, safedb.ErrAhead
	}
	finalized, err := chain.ELFinalizedHead(ctx)
	if err != nil && !errors.Is(err, ethereum.NotFound) {
		return 0, fmt.Errorf("the finalized block: %w", err)
	}
	needed := finalized.Number
	for _, gap := range extent.Gaps {
		needed = max(needed, gap.To)
	}
	return needed, nil
}

// Hashes returns the hash of L1's canonical block at a height.
type Hashes func(ctx context.Context, number uint64) (common.Hash, error)

// ErrBeyondHead is the answer of Hashes that cannot tell a lagging L1 from a shorter one. The record is then kept.
var ErrBeyondHead = errors.New("L1 does not have this block yet")

func hashesOf(l1 Headers) Hashes {
	return func(ctx context.Context, number uint64) (common.Hash, error) {
		header, err := l1.InfoByNumber(ctx, number)
		if err != nil {
			return common.Hash{}, err
		}
		return header.Hash(), nil
	}
}

func (l1 Hashes) orphaned(ctx context.Context, r safedb.Record) (bool, error) {
	hash, err := l1(ctx, r.L1Block.Number)
	if errors.Is(err, ErrBeyondHead) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("L1 block %d: %w", r.L1Block.Number, err)
	}
	return hash != r.L1Block.Hash, nil
}

// stillOnL1 drops the newest records if they were reorganised since they were written.
func stillOnL1(ctx context.Context, l1 Hashes, records []safedb.Record) ([]safedb.Record, error) {
	for i, r := range slices.Backward(records) {
		orphaned, err := l1.orphaned(ctx, r)
		if err != nil {
			return nil, err
		}
		if !orphaned {
			return records[:i+1], nil
		}
	}
	return nil, nil
}

// forgetOrphans asks L1 about each of the node's own records that differs from those that were read. Earlier releases may have kept
// an orphaned L1 block anywhere in the history, and a merge would prefer it if it is the earlier one.
func forgetOrphans(ctx context.Context, db *safedb.SafeDB, l1 Hashes, read []safedb.Record) error {
	if len(read) == 0 {
		return nil
	}
	own, err := db.Records(0, math.MaxUint64)
	if err != nil {
		return err
	}
	confirmed := make(map[safedb.Record]bool, len(read))
	for _, r := range read {
		confirmed[r] = true
	}
	for _, r := range own {
		if confirmed[r] || precedes(r, read[0]) || precedes(read[len(read)-1], r) {
			continue
		}
		orphaned, err := l1.orphaned(ctx, r)
		if err == nil && orphaned {
			err = db.Forget(r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// precedes says whether a record is before another both on L1 and in the chain.
func precedes(a, b safedb.Record) bool {
	return a.L1Block.Number < b.L1Block.Number && a.SafeHead.Number < b.SafeHead.Number
}
