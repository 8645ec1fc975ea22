package chain_container

import (
	"errors"
	"fmt"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"

	"github.com/ethereum-optimism/optimism/op-supernode/supernode/checked"
)

// A block that the list has lost would be derived again, though it is invalid. So each record has a checksum, and the bucket's
// sequence counts them. The list is short, and every use checks all of it.

type damageSeen = atomic.Bool

func openChecked(dir string) (*DenyList, error) {
	list, err := checked.Open(func() (*DenyList, error) { return openUnchecked(dir) })
	if err == nil {
		if err = list.check(); err == nil {
			err = list.addSums()
		}
		if err != nil {
			_ = list.Close() // the first error is what matters
		}
	}
	if errors.Is(err, checked.ErrDamaged) {
		return nil, fmt.Errorf("%s is %w: %s", dir, err, checked.Advice)
	}
	return list, err
}

// addSums takes over the records that upstream or an earlier release has written.
func (d *DenyList) addSums() error {
	return d.db.Update(func(tx *bolt.Tx) error {
		b := tx.Bucket(denyListBucketName)
		count, bare := uint64(0), map[string][]byte{}
		cursor := b.Cursor()
		for key, value := cursor.First(); key != nil; key, value = cursor.Next() {
			count++
			if !checked.HasSum(value) {
				bare[string(key)] = checked.WithSum(key, value)
			}
		}
		for key, value := range bare {
			if err := b.Put([]byte(key), value); err != nil {
				return err
			}
		}
		return b.SetSequence(count)
	})
}

// check is called with mu held.
func (d *DenyList) check() error {
	_, err := checked.Read(func() (any, error) { return nil, d.db.View(checkDenied) })
	if errors.Is(err, checked.ErrDamaged) {
		d.damaged.Store(true)
	}
	return err
}

func checkDenied(tx *bolt.Tx) error {
	if err := checked.Buckets(tx, denyListBucketName); err != nil {
		return err
	}
	b, count := tx.Bucket(denyListBucketName), uint64(0)
	err := b.ForEach(func(key, value []byte) error {
		count++
		return checked.JSON[[]DenyRecord](key, value)
	})
	if err == nil && count < b.Sequence() {
		return fmt.Errorf("%w: it has %d of %d records", checked.ErrDamaged, count, b.Sequence())
	}
	return err
}

// writeAgain follows each change. bbolt falls back to the older of its two headers in silence, so both must have the change.
func (d *DenyList) writeAgain() {
	_ = d.db.Update(func(*bolt.Tx) error { return nil }) // the change itself is on the disk
}

func (c *simpleChainContainer) DenyListDamaged() bool { return c.denyList.damaged.Load() }

// CloseUnstarted closes what NewChainContainer has opened. Stop would wait for a Start.
func CloseUnstarted(chain InteropChain) {
	c := chain.(*simpleChainContainer)
	_ = c.denyList.Close() // the caller has an error already
	if c.engine != nil {
		_ = c.engine.Close()
	}
}
