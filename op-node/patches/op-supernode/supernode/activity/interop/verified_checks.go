package interop

import (
	"errors"
	"fmt"
	"path/filepath"

	bolt "go.etcd.io/bbolt"

	"github.com/ethereum-optimism/optimism/op-supernode/supernode/checked"
)

// A result names the safe and the finalized blocks, and a pending transition may replace one. Neither counts unless it is as
// it was written. The verifier then waits, as only its operator can give it other results.

func openChecked(dataDir string) (*VerifiedDB, error) {
	db, err := checked.Open(func() (*VerifiedDB, error) { return openUnchecked(dataDir) })
	if err == nil {
		if _, err = checked.Read(db.checkBounds); err != nil {
			_ = db.Close() // the damage is what matters
		}
	}
	if errors.Is(err, checked.ErrDamaged) {
		return nil, fmt.Errorf("%s is %w: %s", filepath.Join(dataDir, verifiedDBName+".db"), err, checked.Advice)
	}
	return db, err
}

// checkBounds returns the newest result. Its key says where verification goes on.
func (v *VerifiedDB) checkBounds() (VerifiedResult, error) {
	err := v.db.View(func(tx *bolt.Tx) error {
		return checked.Buckets(tx, bucketName, pendingTransitionBucketName, prunedBucket, membersBucket)
	})
	if err != nil || !v.initialized {
		return VerifiedResult{}, err
	}
	if _, err := v.get(v.firstTimestamp); err != nil {
		return VerifiedResult{}, err
	}
	defer v.memory.forget()
	return v.get(v.lastTimestamp)
}

// checkResult takes what the file has for a timestamp, or nil. The caller holds mu.
func (v *VerifiedDB) checkResult(ts uint64, value []byte) error {
	switch {
	case value != nil:
		return checked.JSON[VerifiedResult](timestampToKey(ts), value)
	case v.initialized && v.firstTimestamp <= ts && ts <= v.lastTimestamp:
		return fmt.Errorf("%w: the result of timestamp %d is missing", checked.ErrDamaged, ts)
	}
	return nil
}

// readChecked remembers damage for Faults.
func readChecked[T any](v *VerifiedDB, read func() (T, error)) (T, error) {
	value, err := checked.Read(read)
	if errors.Is(err, checked.ErrDamaged) {
		v.memory.damaged.Store(true)
	}
	return value, err
}
