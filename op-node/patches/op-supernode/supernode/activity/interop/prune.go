package interop

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop/raftwallogdb"
)

// Upstream keeps a result for every second, and the logs of every block, for ever. Verification needs them only
// from one expiry window before the finalized head. This file deletes older ones, and answers for a deleted
// result from the chains.

// prunedBucket has the timestamp of the oldest result that was ever pruned, under its own name as the key.
var prunedBucket = []byte("pruned_from")

// copyBatch is how many results one transaction copies.
const copyBatch = 10_000

// prune is called between transitions. Its failure does not stop verification.
func (i *Interop) prune() {
	first, _ := i.verifiedDB.FirstTimestamp()
	last, _ := i.verifiedDB.LastTimestamp()
	step := i.messageExpiryWindow/7 + 1 // a day, by default
	keep := i.messageExpiryWindow + step
	if last < first+keep+step || last < i.pruneAt {
		return
	}
	i.pruneAt = last + step/24 + 1
	final := last
	for _, chain := range i.chains {
		status, err := chain.SyncStatus(i.ctx)
		if err != nil {
			return
		}
		final = min(final, status.FinalizedL2.Time)
	}
	if final < first+keep+step {
		return
	}
	if err := i.pruneBelow(final - keep); err != nil && i.ctx.Err() == nil {
		i.metrics.ActivityErrors.WithLabelValues("interop", "prune").Inc()
		i.log.Warn("Old verified results are not deleted: check the disk", "dir", i.dataDir, "err", err)
	}
}

func (i *Interop) pruneBelow(ts uint64) error {
	oldest, err := i.verifiedDB.Get(ts)
	if err != nil {
		return err
	}
	// Results go first: checkRewind takes the oldest one for where the logs begin.
	if err := i.verifiedDB.keepFrom(i.ctx, filepath.Join(i.dataDir, verifiedDBName+".db"), ts); err != nil {
		return err
	}
	for id, head := range oldest.L2Heads {
		if logs, ok := i.logsDBs[id].(*raftwallogdb.DB); ok {
			if err := logs.Prune(head.Number); err != nil {
				return fmt.Errorf("logs of chain %s: %w", id, err)
			}
		}
	}
	return nil
}

// checkRewind refuses to verify blocks again whose messages may have been pruned: they would be found invalid.
func (i *Interop) checkRewind(ts uint64) error {
	first, _ := i.verifiedDB.FirstTimestamp()
	if ts <= first+i.messageExpiryWindow && i.verifiedDB.pruned(first-1) {
		return fmt.Errorf("L1 contradicts the finalized result of timestamp %d, whose messages are pruned: check the L1 node", ts)
	}
	return nil
}

// prunedResult makes a pruned result again, from the same sources as the first time. Upstream's answer for
// timestamps before the first result would be wrong: it has the blocks that were replaced as invalid.
func (i *Interop) prunedResult(ts uint64) (VerifiedResult, eth.BlockID, error) {
	ids, err := i.ChainsAt(ts)
	if err != nil {
		return VerifiedResult{}, eth.BlockID{}, err
	}
	chains, err := Among(i.chains, ids, ts)
	if err != nil {
		return VerifiedResult{}, eth.BlockID{}, err
	}
	then := &Interop{ctx: i.ctx, chains: chains}
	ready, err := then.checkChainsReady(ts)
	if err != nil {
		// Not wrapped: NotFound would tell a challenger that the timestamp is not verified.
		return VerifiedResult{}, eth.BlockID{}, fmt.Errorf("pruned result of timestamp %d: %v", ts, err)
	}
	inclusion, err := i.l1Inclusion(ready.blocks, ready.l1Heads)
	return VerifiedResult{Timestamp: ts, L1Inclusion: inclusion, L2Heads: ready.blocks}, i.CurrentL1(), err
}

// pruned says whether a timestamp had a result that was pruned. A closed database says yes, the safe answer.
func (v *VerifiedDB) pruned(ts uint64) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	from, _ := v.firstEver()
	return from <= ts && ts < v.firstTimestamp
}

func (v *VerifiedDB) firstEver() (ts uint64, err error) {
	err = v.db.View(func(tx *bolt.Tx) error {
		ts = v.firstTimestamp
		if b := tx.Bucket(prunedBucket); b != nil {
			ts = binary.BigEndian.Uint64(b.Get(prunedBucket))
		}
		return nil
	})
	return ts, err
}

// keepFrom replaces the file by one with the results from a timestamp on. Deleting in place would never shrink a
// file that has grown for a year, and each commit would write its list of free pages. The caller is the only
// writer, and has no pending transition. Readers wait only for the rename.
func (v *VerifiedDB) keepFrom(ctx context.Context, path string, ts uint64) error {
	part := path + ".part"
	if err := os.Remove(part); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	defer os.Remove(part)
	spare, err := bolt.Open(part, 0o600, nil)
	if err != nil {
		return err
	}
	defer func() { _ = spare.Close() }()
	if err := v.copyFrom(ctx, spare, ts); err != nil {
		return fmt.Errorf("writing %s: %w", part, err)
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()

	v.mu.Lock()
	defer v.mu.Unlock()
	if err := ctx.Err(); err != nil { // Stop cancels before it closes
		return err
	}
	if err := os.Rename(part, path); err != nil {
		return err
	}
	v.db, spare = spare, v.db
	v.firstTimestamp = ts
	v.memory.forget()
	return dir.Sync()
}

func (v *VerifiedDB) copyFrom(ctx context.Context, to *bolt.DB, ts uint64) error {
	firstEver, err := v.firstEver()
	if err != nil {
		return err
	}
	err = to.Update(func(tx *bolt.Tx) error {
		for _, name := range [][]byte{bucketName, pendingTransitionBucketName, prunedBucket} {
			if _, err := tx.CreateBucket(name); err != nil {
				return err
			}
		}
		return tx.Bucket(prunedBucket).Put(prunedBucket, timestampToKey(firstEver))
	})
	if err != nil {
		return err
	}
	return v.db.View(func(from *bolt.Tx) error {
		if err := to.Update(func(tx *bolt.Tx) error { return copyMembers(ctx, from, tx, ts) }); err != nil {
			return err
		}
		c := from.Bucket(bucketName).Cursor()
		for key, value := c.Seek(timestampToKey(ts)); key != nil; {
			err := to.Update(func(tx *bolt.Tx) error {
				b := tx.Bucket(bucketName)
				b.FillPercent = 1
				for n := 0; n < copyBatch && key != nil; n++ {
					if err := b.Put(key, value); err != nil {
						return err
					}
					key, value = c.Next()
				}
				return ctx.Err()
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// SkipSyncs is for benchmarks that fill a database with a week of results.
func (v *VerifiedDB) SkipSyncs() { v.db.NoSync = true }
