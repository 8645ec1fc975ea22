package certify

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"

	dbm "github.com/cometbft/cometbft-db"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
)

// ErrMissing says that a store does not have a certificate.
var ErrMissing = errors.New("not stored here")

// The tables of a store. A key is the table's name and a big-endian number, a value a certificate in RLP.
const (
	byHeight = "certificate:"
	byEpoch  = "handOver:" // never pruned
)

// pruneMost bounds what one write deletes, as a commit waits for it.
const pruneMost = 8

// Store keeps the certificates of recent heights, all that may be evidence against one that a verifier accepts, and all hand-overs.
// Reads may run beside a write.
type Store struct {
	db   dbm.DB
	keep uint64
	// pruned is the height below which nothing is left. Deleted keys slow down a search that begins before them.
	pruned  uint64
	merging sync.Mutex
}

// NewStore uses tables of its own in db, and keeps that many heights.
func NewStore(db dbm.DB, keep uint64) *Store { return &Store{db: db, keep: keep} }

func key(table string, n uint64) []byte { return binary.BigEndian.AppendUint64([]byte(table), n) }

// Put stores the newest certificate, and prunes. Only a hand-over is synced: all later certificates depend on it.
func (s *Store) Put(c *client.Certificate) error {
	if c.Statement.HandsOver() {
		if _, err := s.PutHandOver(c); err != nil {
			return err
		}
	}
	data, err := rlp.EncodeToBytes(c)
	if err != nil {
		return err
	}
	height := uint64(c.Statement.Height)
	if err := s.db.Set(key(byHeight, height), data); err != nil {
		return err
	}
	now, timed := stamp.Time(c.Statement.Extension)
	if !timed {
		now = uint64(c.Statement.Slot)
	}
	return s.prune(height+1-min(height, s.keep), now)
}

// PutHandOver stores a valid hand-over of any age, or adds its signatures to the stored one. It says whether anything was new.
func (s *Store) PutHandOver(c *client.Certificate) (bool, error) {
	s.merging.Lock()
	defer s.merging.Unlock()
	if stored, err := s.HandOver(uint64(c.Signers.Epoch)); err == nil && stored.Statement.Digest() == c.Statement.Digest() {
		if c = merged(stored, c); len(c.Signatures) <= len(stored.Signatures) {
			return false, nil
		}
	}
	data, err := rlp.EncodeToBytes(c)
	if err != nil {
		return false, err
	}
	return true, s.db.SetSync(key(byEpoch, uint64(c.Signers.Epoch)), data)
}

// evident says whether a stored certificate is so recent that a false one of its time can still be slashed.
func evident(data []byte, now uint64) bool {
	var c client.Certificate
	if rlp.DecodeBytes(data, &c) != nil {
		return false
	}
	time, timed := stamp.Time(c.Statement.Extension)
	return timed && time+stamp.Window+stamp.EvidenceTime >= now
}

func (s *Store) prune(below, now uint64) error {
	if below <= s.pruned {
		return nil
	}
	it, err := s.db.Iterator(key(byHeight, s.pruned), key(byHeight, math.MaxUint64))
	if err != nil {
		return err
	}
	var old []uint64
	for it.Valid() && len(old) < pruneMost {
		height := binary.BigEndian.Uint64(it.Key()[len(byHeight):])
		if height >= below {
			break
		}
		// The last one that is too old stays. Its time is what contradicts a recent one at a pruned height.
		if it.Next(); it.Valid() && evident(it.Value(), now) {
			break
		}
		old = append(old, height)
	}
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		return err
	}
	for _, height := range old {
		if err := s.db.Delete(key(byHeight, height)); err != nil {
			return err
		}
		s.pruned = height + 1
	}
	return nil
}

// At returns the certificate of a height. Error: ErrMissing.
func (s *Store) At(height uint64) (*client.Certificate, error) {
	c, err := s.get(byHeight, height)
	if err == nil && c.Statement.HandsOver() { // gossip may have added signatures
		return s.HandOver(uint64(c.Signers.Epoch))
	}
	return c, err
}

// HandOver returns the last certificate of an epoch. Error: ErrMissing.
func (s *Store) HandOver(epoch uint64) (*client.Certificate, error) { return s.get(byEpoch, epoch) }

func (s *Store) get(table string, n uint64) (*client.Certificate, error) {
	data, err := s.db.Get(key(table, n))
	if err == nil && data == nil {
		return nil, ErrMissing
	}
	c := new(client.Certificate)
	if err == nil {
		err = rlp.DecodeBytes(data, c)
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s%d: %w", table, n, err)
	}
	return c, nil
}
