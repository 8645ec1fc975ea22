package history

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop/raftwallogdb"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
)

const (
	progressEvery = 10 * time.Second
	// longFill is the number of blocks from which a fill is logged.
	longFill = 2_000
	// blocksPerReader is how many blocks each of several readers fetches between two writes.
	blocksPerReader = 16
)

// block is what the history keeps of a block.
type block = raftwallogdb.Block

func newBlock(ref eth.BlockRef, logs []executor.Log) block {
	b := block{BlockRef: ref, Logs: make([]common.Hash, len(logs)), Executes: map[uint32]*messages.ExecutingMessage{}}
	for i := range logs {
		b.Logs[i] = logs[i].Hash()
		if m := logs[i].Executes; m != nil {
			b.Executes[uint32(i)] = m
		}
	}
	return b
}

// fill appends the blocks up to head, and returns how many.
func (c *chain) fill(ctx context.Context, src executor.Source, head eth.BlockRef) (added uint64, err error) {
	c.mu.RLock()
	from := c.start(head)
	if c.filled {
		from = c.head.Number + 1
	}
	c.mu.RUnlock()
	c.progress.begin(from, head.Number)
	defer c.progress.end()
	if from+longFill < head.Number {
		c.log.Info("Filling the message history, messages of the chain are refused until it is complete", "from", from, "to", head.Number)
		defer func() { c.log.Info("Filling the message history has ended", "added", added, "complete", err == nil) }()
	}
	began := time.Now()
	logged := began
	for n := from; n <= head.Number; {
		c.progress.at.Store(n)
		if added > 0 && time.Since(logged) >= progressEvery {
			logged = time.Now()
			left := logged.Sub(began) / time.Duration(added) * time.Duration(head.Number-n)
			c.log.Info("Filling the message history", "block", n, "to", head.Number, "percent", 100*added/(added+head.Number-n), "left", left.Round(time.Second))
		}
		blocks, unread := c.readSome(ctx, src, n, head.Number)
		c.writing.Lock()
		err := c.append(blocks, head.Time)
		c.writing.Unlock()
		if err != nil {
			return added, fmt.Errorf("append from block %d: %w", n, err)
		}
		added += uint64(len(blocks))
		n += uint64(len(blocks))
		if errors.Is(unread, engine.ErrPruned) {
			n, unread = c.skipPruned(ctx, src, n, head, unread)
		}
		if unread != nil {
			return added, unread
		}
	}
	c.progress.at.Store(head.Number)
	return added, nil
}

// readSome reads the next blocks, at most up to last. With an error it returns those before the first that failed.
func (c *chain) readSome(ctx context.Context, src executor.Source, from, last uint64) ([]block, error) {
	count := 1
	if c.readers > 1 {
		count = int(min(uint64(c.readers*blocksPerReader), last-from+1))
	}
	var (
		blocks, errs = make([]block, count), make([]error, count)
		next         atomic.Int64
		others       sync.WaitGroup
	)
	work := func() {
		for i := next.Add(1) - 1; i < int64(count); i = next.Add(1) - 1 {
			blocks[i], errs[i] = c.read(ctx, src, from+uint64(i))
			if errs[i] != nil {
				next.Store(int64(count)) // all earlier blocks have their readers already
			}
		}
	}
	for range min(c.readers, count) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
	for i, err := range errs {
		if err != nil {
			return blocks[:i], err
		}
		if i > 0 && blocks[i].ParentHash != blocks[i-1].Hash {
			return blocks[:i], fmt.Errorf("block %s: %w", blocks[i].ID(), executor.ErrNotLinked)
		}
	}
	return blocks, nil
}

func (c *chain) read(ctx context.Context, src executor.Source, number uint64) (block, error) {
	ref, err := src.Block(ctx, number)
	if err != nil {
		return block{}, fmt.Errorf("block %d: %w", number, err)
	}
	var receipts types.Receipts
	if number > c.cfg.Genesis.Number { // the genesis block has no receipts
		if receipts, err = src.Receipts(ctx, ref.Hash); err != nil {
			return block{}, fmt.Errorf("receipts of block %s: %w", ref, err)
		}
	}
	return newBlock(ref, executor.Logs(receipts)), nil
}

// skipPruned has the history begin again with the oldest block that the source has, and returns its number. The
// source has pruned block missing, as why says.
func (c *chain) skipPruned(ctx context.Context, src executor.Source, missing uint64, head eth.BlockRef, why error) (uint64, error) {
	lo, hi := missing, head.Number+1
	for lo < hi {
		probe := lo + (hi-lo)/2
		switch _, err := c.read(ctx, src, probe); {
		case err == nil:
			hi = probe
		case errors.Is(err, engine.ErrPruned):
			lo = probe + 1
		default:
			return 0, err
		}
	}
	if lo == missing || lo > head.Number { // the answer was a passing one, or the source keeps no receipts at all
		return 0, why
	}
	c.log.Warn("The client has pruned receipts, so messages of older blocks are refused: run op-node read-messages with a client that has them",
		"oldest", lo, "wanted", missing)
	c.writing.Lock()
	defer c.writing.Unlock()
	c.floor.Store(lo)
	return lo, c.clear()
}

// prunedBefore says whether the source lacks the block before the history's first one.
func (c *chain) prunedBefore(ctx context.Context, src executor.Source, first uint64) (bool, error) {
	if c.floor.Load() == first {
		return true, nil
	}
	_, err := c.read(ctx, src, first-1)
	if !errors.Is(err, engine.ErrPruned) {
		return false, err
	}
	c.floor.Store(first)
	return true, nil
}

// start returns the block with which a history that ends in head has to begin.
func (c *chain) start(head eth.BlockRef) uint64 {
	oldest := min(c.kept(head.Time), head.Time)
	if oldest <= c.cfg.GenesisTime {
		return c.cfg.Genesis.Number
	}
	return c.cfg.Genesis.Number + (oldest-c.cfg.GenesisTime)/c.cfg.BlockTime
}
