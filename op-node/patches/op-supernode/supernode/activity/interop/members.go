package interop

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/checked"
)

// A super root is over the chains that were verified at its timestamp, which need not be today's. A result names
// them. This file keeps that knowledge when results are pruned.

// membersBucket has the chains of pruned results as JSON, under each timestamp at which they changed.
var membersBucket = []byte("pruned_chains")

// ChainsAt returns the chains that were verified at a timestamp. It is nil if the timestamp is not verified yet.
// The oldest known chains also stand for the time before them, and before interop.
func (i *Interop) ChainsAt(ts uint64) ([]eth.ChainID, error) {
	ids, err := i.verifiedDB.chainsAt(ts)
	if err != nil {
		return nil, fmt.Errorf("reading the chains of timestamp %d: %w", ts, err)
	}
	return ids, nil
}

// Among returns those of a node's chains that ChainsAt has named for a timestamp.
func Among[C any](chains map[eth.ChainID]C, ids []eth.ChainID, ts uint64) (map[eth.ChainID]C, error) {
	some := make(map[eth.ChainID]C, len(ids))
	for _, id := range ids {
		chain, ok := chains[id]
		if !ok {
			return nil, fmt.Errorf("the super root of timestamp %d includes chain %s, which has left this dependency set: ask a node that still has the chain in it", ts, id)
		}
		some[id] = chain
	}
	return some, nil
}

func (v *VerifiedDB) chainsAt(ts uint64) (ids []eth.ChainID, _ error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if !v.initialized || ts > v.lastTimestamp {
		return nil, nil
	}
	err := v.db.View(func(tx *bolt.Tx) (err error) {
		changes := tx.Bucket(membersBucket)
		if changes == nil || ts >= v.firstTimestamp {
			key := timestampToKey(max(ts, v.firstTimestamp))
			ids, err = chainsOf(key, tx.Bucket(bucketName).Get(key))
			return err
		}
		c := changes.Cursor()
		_, found := c.First()
		for key, value := c.Next(); key != nil && binary.BigEndian.Uint64(key) <= ts; key, value = c.Next() {
			found = value
		}
		return json.Unmarshal(found, &ids)
	})
	return ids, err
}

// chainsOf returns the chains of a stored result, ascending.
func chainsOf(key, stored []byte) ([]eth.ChainID, error) {
	if err := checked.JSON[VerifiedResult](key, stored); err != nil {
		return nil, err
	}
	var result VerifiedResult
	err := json.Unmarshal(stored, &result)
	return slices.SortedFunc(maps.Keys(result.L2Heads), eth.ChainID.Cmp), err
}

// copyMembers gives a new file the changes of the chains below a timestamp.
func copyMembers(ctx context.Context, from, to *bolt.Tx, below uint64) error {
	changes, err := to.CreateBucket(membersBucket)
	if err != nil {
		return err
	}
	var last []eth.ChainID
	if earlier := from.Bucket(membersBucket); earlier != nil {
		if err := earlier.ForEach(changes.Put); err != nil {
			return err
		}
		_, newest := earlier.Cursor().Last()
		if err := json.Unmarshal(newest, &last); err != nil {
			return err
		}
	}
	c := from.Bucket(bucketName).Cursor()
	for key, value := c.First(); key != nil && binary.BigEndian.Uint64(key) < below; key, value = c.Next() {
		if err := ctx.Err(); err != nil {
			return err
		}
		ids, err := chainsOf(key, value)
		if err != nil {
			return err
		}
		if slices.Equal(ids, last) {
			continue
		}
		last = ids
		encoded, err := json.Marshal(ids)
		if err != nil {
			return err
		}
		if err := changes.Put(key, encoded); err != nil {
			return err
		}
	}
	return nil
}
