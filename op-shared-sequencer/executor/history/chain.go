package history

import (
	"errors"
	"fmt"
	"math"
	"os"
	"sync"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-core/interop"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop/raftwallogdb"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/checked"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
)

// chain is one chain's history.
type chain struct {
	cfg    executor.ChainConfig
	expiry uint64
	margin uint64
	dir    string
	recent *recent
	log    log.Logger
	// readers is how many blocks a fill asks its source for at a time, at least 1.
	readers int
	// floor is the oldest block that the source has, if it is known to have pruned the one before.
	floor atomic.Uint64
	// unreadable is a block that a query could not read, for CheckNext; nil if there is none.
	unreadable atomic.Pointer[uint64]

	// writing must be held to change the database. It is locked before mu.
	writing sync.Mutex
	// progress is that of a sync, for monitoring.
	progress progress
	// These say how far the block hashes were checked since the database was opened: by Sync from some of the newest
	// blocks on, and by CheckNext from the first. They are guarded by writing.
	newLinks, allLinks linkCheck

	// mu guards the fields below. Readers of the database hold it. Writers hold it exclusively only
	// while they remove something that a reader may need, and not to add logs.
	mu     sync.RWMutex
	db     *raftwallogdb.DB // nil when closed
	filled bool
	first  messages.BlockSeal
	head   eth.BlockRef
	branch uint64 // counts how often blocks were removed
}

// open opens the database and reads its first and last block. The caller does not hold mu.
func (c *chain) open() error {
	if err := os.MkdirAll(c.dir, 0o755); err != nil {
		return err
	}
	db, err := checked.Open(func() (*raftwallogdb.DB, error) { return raftwallogdb.Open(c.dir, c.cfg.ID.ID()) })
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.db = db
	if err := c.refresh(); err != nil {
		c.db = nil
		return errors.Join(err, db.Close())
	}
	c.newLinks = linkCheck{next: c.head.Number - min(c.head.Number, linksAtStart)}
	c.allLinks = linkCheck{}
	return nil
}

// discard renames the database and opens an empty one.
func (c *chain) discard() error {
	c.mu.Lock()
	if c.db != nil {
		if err := c.db.Close(); err != nil {
			c.log.Warn("Closing the damaged message history", "err", err)
		}
		c.db = nil
	}
	c.filled = false
	c.mu.Unlock()
	aside := c.dir + ".damaged"
	if err := os.RemoveAll(aside); err != nil {
		return err
	}
	if err := os.Rename(c.dir, aside); err != nil {
		return err
	}
	return c.open()
}

// refresh reads the first and the last block of the database. The caller holds mu.
func (c *chain) refresh() error {
	c.branch++
	latest, ok := c.db.LatestSealedBlock()
	if !ok {
		c.filled, c.first, c.head = false, messages.BlockSeal{}, eth.BlockRef{}
		return nil
	}
	first, err := c.db.FirstSealedBlock()
	if err != nil {
		return fmt.Errorf("first block: %w", err)
	}
	head, _, _, err := c.db.OpenBlock(latest.Number)
	if err != nil {
		return fmt.Errorf("newest block: %w", err)
	}
	c.filled, c.first, c.head = true, first, head
	return nil
}

// needed returns the oldest timestamp whose messages a block after the head can still execute.
func (c *chain) needed(headTime uint64) uint64 { return c.before(headTime, c.expiry) }

// kept returns the oldest timestamp whose messages are kept. A block may need them after a reorg.
func (c *chain) kept(headTime uint64) uint64 { return c.before(headTime, c.expiry+c.margin) }

// before returns the time that is an age before the head, but not before interop became active.
func (c *chain) before(headTime, age uint64) uint64 {
	if c.cfg.InteropTime == nil {
		return math.MaxUint64
	}
	oldest := uint64(0)
	if headTime > age {
		oldest = headTime - age
	}
	return max(oldest, *c.cfg.InteropTime)
}

// earlyEnough says whether a history can begin with a block: whether it then has all messages that
// blocks after the head can execute. The genesis block has no logs.
func (c *chain) earlyEnough(number, time, headTime uint64) bool {
	return number <= c.cfg.Genesis.Number+1 || time <= c.needed(headTime)
}

func (c *chain) complete() bool {
	return c.filled && c.earlyEnough(c.first.Number, c.first.Timestamp, c.head.Time)
}

func (c *chain) contains(head eth.BlockID, q messages.ContainsQuery) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.db == nil {
		return ErrClosed
	}
	if !c.filled {
		return c.incomplete("it is empty")
	}
	if !c.complete() && q.BlockNum < c.first.Number && q.Timestamp < c.first.Timestamp {
		return c.incomplete("it begins with block %d", c.first.Number)
	}
	if c.head.ID() != head {
		// The reader's head is older than the newest block, or on another branch.
		seal, err := c.db.FindSealedBlock(head.Number)
		switch {
		case errors.Is(err, interop.ErrFuture) || errors.Is(err, interop.ErrSkipped):
			return c.incomplete("it has blocks %d to %s, not %s", c.first.Number, c.head, head)
		case err != nil:
			return fmt.Errorf("message history: chain %s: block %d: %w", c.cfg.ID, head.Number, err)
		case seal.Hash != head.Hash:
			return c.incomplete("it has block %s at the height of %s", seal.ID(), head)
		}
	}
	if q.BlockNum > head.Number {
		return fmt.Errorf("%w: block %d is after the newest, %s: %w", executor.ErrNoSuchMessage, q.BlockNum, head, interop.ErrFuture)
	}
	key := recentKey{c.cfg.ID, c.branch, q.BlockNum}
	known, ok := c.recent.has(key, &q)
	if !known && c.recent.askedAgain(key) {
		// The next queries are likely to be about the same block.
		if seal, hashes, err := c.db.LogHashes(q.BlockNum); err == nil {
			ok = key.in(c.recent.read(key, seal.Timestamp, hashes), &q)
		}
	}
	if ok {
		return nil
	}
	switch _, err := c.db.Contains(q); {
	case err == nil:
		return nil
	case errors.Is(err, interop.ErrConflict), errors.Is(err, interop.ErrFuture), errors.Is(err, interop.ErrSkipped):
		// ErrSkipped means that the block is older than the history. The message has expired, or its
		// timestamp is not that block's.
		return fmt.Errorf("%w: block %d log %d: %w", executor.ErrNoSuchMessage, q.BlockNum, q.LogIdx, err)
	default:
		c.unreadable.Store(new(q.BlockNum))
		return fmt.Errorf("message history: chain %s: block %d: %w", c.cfg.ID, q.BlockNum, err)
	}
}

func (c *chain) incomplete(format string, args ...any) error {
	return fmt.Errorf("%w: chain %s: %s: %w", executor.ErrHistoryIncomplete, c.cfg.ID, fmt.Sprintf(format, args...), interop.ErrUninitialized)
}

// append adds consecutive blocks, and removes the blocks that they replace. The first block of all must be early
// enough for a history up to headTime. The caller holds writing.
func (c *chain) append(blocks []block, headTime uint64) error {
	if c.db == nil {
		return ErrClosed
	}
	for ; len(blocks) > 0; blocks = blocks[1:] {
		have, err := c.makeRoom(blocks[0].BlockRef)
		if err != nil {
			return err
		}
		if !have {
			return c.store(blocks, headTime)
		}
	}
	return nil
}

// makeRoom says whether the history has a block. If not, it removes the blocks that this one replaces.
func (c *chain) makeRoom(b eth.BlockRef) (have bool, _ error) {
	if !c.filled || b.Number > c.head.Number {
		return false, nil
	}
	seal, err := c.db.FindSealedBlock(b.Number)
	switch {
	case errors.Is(err, interop.ErrSkipped):
		return false, fmt.Errorf("%w: it begins with block %d", executor.ErrNotLinked, c.first.Number)
	case err != nil:
		return false, err
	case seal.Hash == b.Hash:
		return true, nil
	}
	parent := eth.BlockID{Hash: b.ParentHash, Number: b.Number - 1}
	c.log.Info("Message history goes back", "from", c.head, "to", parent)
	if b.Number == c.first.Number {
		return false, c.clear()
	}
	return false, c.rewind(parent)
}

// store writes blocks after the head.
func (c *chain) store(blocks []block, headTime uint64) error {
	next, last := blocks[0].BlockRef, &blocks[len(blocks)-1]
	switch {
	case !c.filled && !c.earlyEnough(next.Number, next.Time, headTime) && next.Number != c.floor.Load():
		return fmt.Errorf("%w: it is empty, and would lack older messages", executor.ErrNotLinked)
	case c.filled && (next.Number != c.head.Number+1 || next.ParentHash != c.head.Hash):
		return fmt.Errorf("%w: its newest is %s", executor.ErrNotLinked, c.head)
	}
	if err := c.db.AppendBlocks(blocks); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.filled {
		c.filled, c.first = true, messages.BlockSealFromRef(next)
	}
	c.head = last.BlockRef
	c.recent.added(recentKey{c.cfg.ID, c.branch, last.Number}, last.Time, last.Logs)
	c.prune()
	return nil
}

// prune deletes blocks whose messages are not kept any more, many at a time. The caller holds mu.
func (c *chain) prune() {
	oldest := c.kept(c.head.Time)
	if oldest > c.head.Time {
		return // interop is not active
	}
	if oldest <= c.first.Timestamp || (oldest-c.first.Timestamp)/c.cfg.BlockTime < pruneEvery {
		return
	}
	err := c.db.Prune(c.first.Number + (oldest-c.first.Timestamp)/c.cfg.BlockTime)
	first, firstErr := c.db.FirstSealedBlock()
	if err = errors.Join(err, firstErr); err != nil {
		c.log.Warn("Message history cannot be pruned", "err", err) // the new block is stored nevertheless
		return
	}
	c.first = first
	c.log.Debug("Message history is pruned", "first", first)
}

// pruneEvery is how many blocks are deleted at a time.
const pruneEvery = 1024

// rewind removes every block after to. The caller holds writing.
func (c *chain) rewind(to eth.BlockID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.db == nil:
		return ErrClosed
	case !c.filled || to.Number < c.first.Number || to.Number > c.head.Number:
		return fmt.Errorf("%w: it has blocks %d to %s", executor.ErrNotLinked, c.first.Number, c.head)
	}
	if err := c.db.Rewind(to); err != nil {
		if errors.Is(err, interop.ErrConflict) {
			return fmt.Errorf("%w: %w", executor.ErrNotLinked, err)
		}
		return err
	}
	return c.refresh()
}

// clear removes every block. The caller holds writing.
func (c *chain) clear() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.db == nil {
		return ErrClosed
	}
	if err := c.db.Clear(); err != nil {
		return err
	}
	return c.refresh()
}
