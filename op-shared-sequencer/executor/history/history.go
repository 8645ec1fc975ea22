// Package history stores the logs of the chains' agreed blocks on the disk, each chain's in a message
// log database of upstream. It is the executor's History.
//
// The database has a hash for each log, the block hashes, and a checksum for each block. A query about a damaged block fails
// without a verdict. Sync and CheckNext find such blocks, and remove the blocks from there on.
package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ethereum/go-ethereum/log"
	"github.com/gofrs/flock"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/longtask"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Config says where the history is and which chains it has.
type Config struct {
	Dir    string // made if it does not exist; only one process at a time can use it
	Chains []executor.ChainConfig
	// MessageExpiry is the expiry window in seconds. Older messages are not needed.
	MessageExpiry uint64
	// Margin is how many seconds longer messages are kept: as long as a reorg may take a chain back.
	Margin uint64
	// CacheBytes bounds the memory for the logs of blocks that were added or read lately. 0: DefaultCacheBytes.
	CacheBytes uint64
	// Readers is how many blocks Sync reads at a time. With 0 or 1 it starts no goroutine.
	Readers int
	Log     log.Logger
}

// DefaultCacheBytes is room for almost two million logs, or for 150,000 blocks with one log each.
const DefaultCacheBytes = 64 << 20

// ErrLocked says that another process uses the directory.
var ErrLocked = errors.New("message history is in use by another process")

// ErrClosed says that the history is closed.
var ErrClosed = errors.New("message history is closed")

// History implements executor.History. All methods may be called concurrently.
type History struct {
	log    log.Logger
	lock   *flock.Flock
	chains map[sequence.ChainID]*chain
}

var _ executor.History = (*History)(nil)

// Open opens the history, and makes it if there is none. If a chain's database cannot be opened, Open
// gives it the extension .damaged, and makes an empty one. Sync then fills that.
func Open(cfg Config) (*History, error) { return OpenContext(context.Background(), cfg) }

// OpenContext is Open that gives up when the context ends. Each database reads through its newest file, of up to 64 MiB.
func OpenContext(ctx context.Context, cfg Config) (*History, error) {
	if err := os.MkdirAll(cfg.Dir, 0o755); err != nil {
		return nil, fmt.Errorf("message history: %w", err)
	}
	h := &History{log: cfg.Log, lock: flock.New(filepath.Join(cfg.Dir, "LOCK")), chains: make(map[sequence.ChainID]*chain, len(cfg.Chains))}
	// The database's own lock would block forever.
	if ok, err := h.lock.TryLock(); err != nil {
		return nil, fmt.Errorf("message history: lock %s: %w", cfg.Dir, err)
	} else if !ok {
		return nil, fmt.Errorf("%w: %s", ErrLocked, cfg.Dir)
	}
	cache := newRecent(cmp.Or(cfg.CacheBytes, DefaultCacheBytes))
	step := longtask.Begin(ctx, cfg.Log, "Opening the chains' message histories")
	for i, cc := range cfg.Chains {
		if err := step(i, len(cfg.Chains)); err != nil {
			return nil, errors.Join(err, h.Close())
		}
		if err := cc.Check(); err != nil {
			return nil, errors.Join(fmt.Errorf("message history: %w", err), h.Close())
		}
		if h.chains[cc.ID] != nil {
			return nil, errors.Join(fmt.Errorf("message history: chain %s is configured twice", cc.ID), h.Close())
		}
		c := &chain{cfg: cc, expiry: cfg.MessageExpiry, margin: cfg.Margin, dir: filepath.Join(cfg.Dir, fmt.Sprintf("chain-%s", cc.ID)), recent: cache, log: cfg.Log.New("chain", cc.ID)}
		c.readers = max(cfg.Readers, 1)
		if err := c.open(); err != nil {
			c.log.Error("Message history cannot be read, begins again empty", "err", err)
			if err := c.discard(); err != nil {
				return nil, errors.Join(fmt.Errorf("message history: chain %s: %w", cc.ID, err), h.Close())
			}
		}
		h.chains[cc.ID] = c
	}
	return h, nil
}

// Close closes the databases after the calls in progress. Later calls fail with ErrClosed.
func (h *History) Close() error {
	var errs []error
	for id, c := range h.chains {
		c.writing.Lock()
		c.mu.Lock()
		if c.db != nil {
			if err := c.db.Close(); err != nil {
				errs = append(errs, fmt.Errorf("message history: chain %s: %w", id, err))
			}
			c.db = nil
		}
		c.mu.Unlock()
		c.writing.Unlock()
	}
	if err := h.lock.Unlock(); err != nil {
		errs = append(errs, fmt.Errorf("message history: %w", err))
	}
	return errors.Join(errs...)
}

func (h *History) chain(id sequence.ChainID) (*chain, error) {
	c := h.chains[id]
	if c == nil {
		return nil, fmt.Errorf("message history: %w: %s", executor.ErrUnknownChain, id)
	}
	return c, nil
}

// Contains implements executor.History.
func (h *History) Contains(id sequence.ChainID, head eth.BlockID, query messages.ContainsQuery) error {
	c, err := h.chain(id)
	if err != nil {
		return err
	}
	return c.contains(head, query)
}

// Head implements executor.History.
func (h *History) Head(id sequence.ChainID) (eth.BlockRef, bool) {
	c := h.chains[id]
	if c == nil {
		return eth.BlockRef{}, false
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.head, c.filled
}

// Complete says whether the chain's history begins early enough: whether it has every message that a
// block after its head can still execute.
func (h *History) Complete(id sequence.ChainID) bool {
	c := h.chains[id]
	if c == nil {
		return false
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.complete()
}

// Append implements executor.History. When it returns, the block is on the disk.
func (h *History) Append(ctx context.Context, id sequence.ChainID, ref eth.BlockRef, logs []executor.Log) error {
	c, err := h.chain(id)
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.append([]block{newBlock(ref, logs)}, ref.Time); err != nil {
		return fmt.Errorf("message history: chain %s: append block %s: %w", id, ref, err)
	}
	return nil
}

// Rewind removes every block after the given one. It returns ErrNotLinked if the history does not have
// that block.
func (h *History) Rewind(id sequence.ChainID, to eth.BlockID) error {
	c, err := h.chain(id)
	if err != nil {
		return err
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.rewind(to); err != nil {
		return fmt.Errorf("message history: chain %s: rewind to %s: %w", id, to, err)
	}
	return nil
}
