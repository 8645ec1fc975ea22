package bundlepool

import (
	"context"
	"math"
	"os"
	"sync"

	"github.com/ethereum/go-ethereum/log"
)

// store keeps what is in memory on the disk: in the pool's file, and in the pages of the archive. It does all the pool's I/O.
type store struct {
	mem       *memory
	admission *admission // decodes stored bundles
	log       log.Logger
	openPage  func(path string) (*os.File, error) // os.Open, but for tests

	// writing orders the writes, and guards the fields below. It is taken before memory.mu.
	writing      sync.Mutex
	savedVersion uint64 // memory.version that is on the disk
	disk         *disk  // what was last written; nil: the next write has to write all
}

func newStore(mem *memory, admission *admission, logger log.Logger) *store {
	const neverSaved = math.MaxUint64 // so that the first Save writes
	return &store{mem: mem, admission: admission, log: logger, openPage: os.Open, savedVersion: neverSaved}
}

// unlocked runs I/O for a caller that holds memory.mu, and releases that lock meanwhile.
func (s *store) unlocked(io func()) {
	s.mem.mu.Unlock()
	defer s.mem.mu.Lock()
	io()
}

// Save makes what the pool holds durable in the file. It adds what has changed since the last
// Save, or replaces the file by a snapshot, whole or not at all: at first, and when the changes
// have become longer than that would be. It does nothing if nothing has changed, so it may be
// called every slot. It also moves older executed bundles to the archive, a directory beside the file.
func (p *Pool) Save(path string) error { return p.store.save(path) }

// Sync is Save for answering a sender: it only adds to a file that is intact, so its time does not grow with the pool.
// Calls that wait for one write share the next one.
func (p *Pool) Sync(path string) error { return p.store.sync(path) }

// Compact replaces the file by a snapshot a little before Save would. That takes long if many ended bundles are
// remembered, so Save and Sync go on meanwhile. It is for one goroutine that no slot waits for.
func (p *Pool) Compact(path string) error { return p.store.compact(path) }

// Load restores what Save wrote. A missing file leaves the pool as it is.
// Error: ErrDamaged, or why the file could not be read.
func (p *Pool) Load(path string) error { return p.LoadContext(context.Background(), path) }

// LoadContext is Load that gives up when the context ends.
func (p *Pool) LoadContext(ctx context.Context, path string) error { return p.store.load(ctx, path) }

// Snapshot encodes what must outlive a restart: the bundles, and which blocks are settled.
func (p *Pool) Snapshot() []byte { return p.LazySnapshot()() }

// LazySnapshot leaves the encoding, which is nearly all of a snapshot's cost, to the function that it returns.
func (p *Pool) LazySnapshot() (encode func() []byte) { return p.store.copyAll().encode }

// Restore replaces what the pool holds by a snapshot, and leaves it as it is on error.
// Limits are not applied to it. Call Advance afterwards: it ends what expired meanwhile.
// Error: ErrDamaged.
func (p *Pool) Restore(data []byte) error { return p.store.restoreFrom(context.Background(), data) }
