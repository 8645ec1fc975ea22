package history

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum-optimism/optimism/op-core/interop"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// maxReorgs bounds how often Sync begins again without any progress.
const maxReorgs = 16

// Sync brings a chain's history to the head of the source. It checks the newest block hashes in the database,
// and compares them with the source. It removes blocks that are damaged or not canonical. Then it adds
// the missing blocks, from the oldest message on that can still be executed. It returns when the history
// is complete and ends with the source's head. Appends may run meanwhile; they fail with ErrNotLinked
// until Sync has almost reached the head. After an error, Sync may be called again, and goes on where it was.
//
// If the source has pruned blocks that are needed (engine.ErrPruned), the history begins with the oldest one that the
// source has. It is then not Complete until the earlier messages have expired.
func (h *History) Sync(ctx context.Context, id sequence.ChainID, src executor.Source) error {
	c, err := h.chain(id)
	if err != nil {
		return err
	}
	if err := c.sync(ctx, src); err != nil {
		return fmt.Errorf("message history: chain %s: sync: %w", id, err)
	}
	return nil
}

func (c *chain) sync(ctx context.Context, src executor.Source) error {
	if err := c.checkLinks(ctx); err != nil {
		return err
	}
	for reorgs := 0; ; {
		head, err := src.Head(ctx)
		if err != nil {
			return fmt.Errorf("head of the chain: %w", err)
		}
		if err := c.reconcile(ctx, src, head); err != nil {
			return err
		}
		added, err := c.fill(ctx, src, head)
		if errors.Is(err, executor.ErrNotLinked) && (added > 0 || reorgs < maxReorgs) {
			reorgs++ // the chain had a reorg while it was read
			if added > 0 {
				reorgs = 0
			}
			continue
		}
		if err != nil {
			return err
		}
		c.mu.RLock()
		at, first, complete := c.head, c.first, c.complete()
		c.mu.RUnlock()
		if floor := c.floor.Load(); !complete && (floor == 0 || floor != first.Number) {
			return fmt.Errorf("%w: its first block is at %d: block time %d s or genesis time %d are not the chain's", executor.ErrHistoryIncomplete, first.Timestamp, c.cfg.BlockTime, c.cfg.GenesisTime)
		}
		if now, err := src.Head(ctx); err != nil {
			return fmt.Errorf("head of the chain: %w", err)
		} else if now.Hash == at.Hash {
			return nil
		}
	}
}

// linksPerLock is how many blocks are checked at a time. In between, appends can run: a slot must not
// wait until the whole database is read.
const linksPerLock = 256

// linksAtStart is how many of the newest blocks the first Sync checks. The chain's messages wait for that.
const linksAtStart = 4096

// linkCheck is a pass over the database, up to its head.
type linkCheck struct {
	next uint64
	done bool
}

// CheckNext checks some more blocks of each chain, until it has read all once, and first one that a query could not read.
// It removes the blocks from a damaged one on, and Sync adds them again.
func (h *History) CheckNext() error {
	var errs []error
	for id, c := range h.chains {
		pass := &c.allLinks
		if block := c.unreadable.Swap(nil); block != nil {
			pass = &linkCheck{next: *block}
		}
		if _, err := c.checkSomeLinks(pass); err != nil {
			errs = append(errs, fmt.Errorf("message history: chain %s: %w", id, err))
		}
	}
	return errors.Join(errs...)
}

// checkLinks reads the newest blocks once after the database was opened.
func (c *chain) checkLinks(ctx context.Context) error {
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		if done, err := c.checkSomeLinks(&c.newLinks); done || err != nil {
			return err
		}
	}
}

// checkSomeLinks checks the next blocks of a pass. If one does not follow the one before, it removes that and all later ones.
func (c *chain) checkSomeLinks(pass *linkCheck) (done bool, _ error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.db == nil {
		return false, ErrClosed
	}
	if pass.done || !c.filled {
		pass.done = true
		return true, nil
	}
	var last eth.BlockRef
	// The last block is read again: it may have been replaced meanwhile.
	n := c.first.Number
	if pass.next > n {
		n = pass.next - 1
	}
	for first, end := n, n+linksPerLock; n <= c.head.Number; n++ {
		if n == end {
			pass.next = n
			return false, nil
		}
		b, _, _, err := c.db.OpenBlock(n)
		extendsLast := b.ParentHash == last.Hash && b.Time >= last.Time
		if err == nil && (n == first || extendsLast) {
			last = b
			continue
		}
		c.log.Error("Message history is damaged, it is filled again from there", "block", n, "head", c.head, "err", err)
		if n > first && c.rewind(last.ID()) == nil {
			break
		}
		if err := c.discard(); err != nil {
			return false, err
		}
		break
	}
	pass.done = true
	return true, nil
}

// reconcile removes the blocks that are not on the source's chain. Appends can run while the source is
// asked, also if it does not answer.
func (c *chain) reconcile(ctx context.Context, src executor.Source, head eth.BlockRef) error {
compare:
	for {
		c.mu.RLock()
		filled, first, newest, branch := c.filled, c.first, c.head, c.branch
		c.mu.RUnlock()
		if !filled {
			return nil
		}
		// The blocks below lo are canonical, those from hi on are not.
		lo, hi := first.Number, min(newest.Number, head.Number)+1
		var shared messages.BlockSeal
		for probe := hi - 1; lo < hi; probe = lo + (hi-lo)/2 { // the newest first: it is nearly always canonical
			seal, err := c.sealAt(probe)
			if errors.Is(err, interop.ErrSkipped) || errors.Is(err, interop.ErrFuture) {
				continue compare // the block was removed meanwhile
			}
			if err != nil {
				return err
			}
			b, err := src.Block(ctx, probe)
			final := errors.Is(err, engine.ErrPruned) // clients prune only what no reorg reaches
			if err != nil && !final {
				return fmt.Errorf("block %d: %w", probe, err)
			}
			if final || seal.Hash == b.Hash {
				shared, lo = seal, probe+1
			} else {
				hi = probe
			}
		}
		early := c.earlyEnough(first.Number, first.Timestamp, head.Time)
		if !early && shared != (messages.BlockSeal{}) {
			var err error
			if early, err = c.prunedBefore(ctx, src, first.Number); err != nil {
				return err
			}
		}
		c.writing.Lock()
		changed, err := c.keepShared(branch, newest, shared, early)
		c.writing.Unlock()
		if !changed || err != nil {
			return err
		}
	}
}

// sealAt returns a block of the history.
func (c *chain) sealAt(number uint64) (messages.BlockSeal, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.db == nil {
		return messages.BlockSeal{}, ErrClosed
	}
	return c.db.FindSealedBlock(number)
}

// keepShared removes all blocks after the newest one that the source has, too: shared, or zero if there is
// none. If blocks were removed since newest was the newest, it changes nothing and returns true: the
// comparison has to be repeated. early says that the history needs no older blocks, or cannot get them. The caller holds writing.
func (c *chain) keepShared(branch uint64, newest eth.BlockRef, shared messages.BlockSeal, early bool) (changed bool, err error) {
	switch {
	case c.db == nil:
		return false, ErrClosed
	case c.branch != branch:
		return true, nil
	}
	switch {
	case shared == (messages.BlockSeal{}) || !early:
		c.log.Warn("Message history begins again", "first", c.first, "head", c.head, "canonical", shared != (messages.BlockSeal{}), "oldEnough", early)
		return false, c.clear()
	case shared.Number >= newest.Number: // blocks that were added since follow it
		return false, nil
	}
	c.log.Warn("Message history goes back to the last canonical block", "from", c.head, "to", shared)
	return false, c.rewind(shared.ID())
}
