// Package blockstore owns CometBFT's databases: it opens and closes them, and deletes what its pruning leaves behind.
package blockstore

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	dbm "github.com/cometbft/cometbft-db"
	cmtcfg "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/store"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

// Stores has CometBFT's databases. The rotation closes them, because a node that is stopped would
// close them while some of its goroutines still use them.
type Stores struct {
	open   map[string]dbm.DB
	Blocks *store.BlockStore // reads what the node has written
	began  *began

	mu     sync.RWMutex
	closed bool
}

// Open opens the databases in a rotation's directory.
func Open(dir string, clk clock.Clock) (s *Stores, err error) {
	s = &Stores{open: map[string]dbm.DB{}, began: &began{clock: clk}}
	for _, name := range []string{"blockstore", "state", "evidence"} {
		db, err := dbm.NewGoLevelDB(name, filepath.Join(dir, "data"))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("consensus: open %s in %s: %w. It may be open in another process", name, dir, err), s.Close())
		}
		s.open[name] = db
	}
	defer func() { // NewBlockStore panics when it cannot read
		if p := recover(); p != nil {
			s, err = nil, errors.Join(fmt.Errorf("consensus: blocks in %s: %v", dir, p), s.Close())
		}
	}()
	s.Blocks = store.NewBlockStore(s.open["blockstore"])
	return s, nil
}

// Provide is a cmtcfg.DBProvider.
func (s *Stores) Provide(ctx *cmtcfg.DBContext) (dbm.DB, error) {
	db, ok := s.open[ctx.ID]
	if !ok {
		return nil, fmt.Errorf("consensus: there is no database %s", ctx.ID)
	}
	if ctx.ID == "blockstore" {
		return blockDB{sharedDB{db, s}, s.began}, nil
	}
	return sharedDB{db, s}, nil
}

// Database returns "blockstore", "state" or "evidence".
func (s *Stores) Database(name string) dbm.DB { return sharedDB{s.open[name], s} }

// CommitBegan returns when CometBFT began to commit the present block.
func (s *Stores) CommitBegan() time.Time { return s.began.commit() }

// Close closes the databases.
func (s *Stores) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	var errs []error
	for name, db := range s.open {
		if err := db.Close(); err != nil {
			errs = append(errs, fmt.Errorf("consensus: close %s: %w", name, err))
		}
	}
	return errors.Join(errs...)
}

// sharedDB is a database that the node uses and does not close. After the rotation has closed it, it
// appears empty. The goroutines of CometBFT that serve peers run for some seconds after the node has
// stopped, and would panic after an error and end the process.
type sharedDB struct {
	dbm.DB
	in *Stores
}

func (sharedDB) Close() error { return nil }

func (d sharedDB) Get(key []byte) ([]byte, error) {
	d.in.mu.RLock()
	defer d.in.mu.RUnlock()
	if d.in.closed {
		return nil, nil
	}
	return d.DB.Get(key)
}

func (d sharedDB) Has(key []byte) (bool, error) {
	d.in.mu.RLock()
	defer d.in.mu.RUnlock()
	if d.in.closed {
		return false, nil
	}
	return d.DB.Has(key)
}

// blockDB records when a batch begins. As soon as a height has its votes, CometBFT stores the block
// in a batch, and it counts the time to the next height from there.
type blockDB struct {
	sharedDB
	began *began
}

func (d blockDB) NewBatch() dbm.Batch {
	d.began.record()
	return d.sharedDB.NewBatch()
}

// began is when the newest batch began.
type began struct {
	clock clock.Clock
	at    atomic.Int64 // Unix nanoseconds
}

func (b *began) record() { b.at.Store(b.clock.Now().UnixNano()) }

// commit returns when the present commit began. A batch that is older than a second belongs to an
// earlier commit: there is no batch for a block that was stored before a restart.
func (b *began) commit() time.Time {
	now := b.clock.Now()
	if at := time.Unix(0, b.at.Load()); now.Sub(at) < time.Second {
		return at
	}
	return now
}
