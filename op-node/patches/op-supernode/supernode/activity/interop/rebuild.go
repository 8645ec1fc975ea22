package interop

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sort"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-core/interop"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/log"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop/raftwallogdb"
	cc "github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/checked"
)

// rebuildBatch is how many blocks a rebuild writes at a time.
const rebuildBatch = 256

// openIndex begins an empty index in place of one that is too damaged to open.
func openIndex(l log.Logger, chain eth.ChainID, dataDir string) (LogsDB, error) {
	index, err := checked.Open(func() (LogsDB, error) { return openLogsDB(l, chain, dataDir) })
	if !errors.Is(err, checked.ErrDamaged) {
		return index, err
	}
	l.Error("The verifier's index of logs cannot be opened, and begins again", "chain", chain, "err", err)
	name := fmt.Sprint("chain-", chain)
	aside := filepath.Join(dataDir, "damaged-"+name) // for whoever examines the disk
	if err := os.RemoveAll(aside); err != nil {
		return nil, err
	}
	if err := os.Rename(filepath.Join(dataDir, name), aside); err != nil {
		return nil, err
	}
	return openLogsDB(l, chain, dataDir)
}

// noteWrong has the next round rebuild an index from a block on.
func (i *Interop) noteWrong(chain eth.ChainID, block uint64, why error) {
	i.log.Error("The verifier's index of logs is wrong, and is rebuilt: check the disk", "chain", chain, "block", block, "err", why)
	if lowest, ok := i.guard.wrongFrom[chain]; ok {
		block = min(block, lowest)
	}
	i.guard.wrongFrom[chain] = block
}

// mendIndexes makes each index end with its chain's newest verified block. It is called before each round, so a rebuild also
// goes on after a restart.
func (i *Interop) mendIndexes() error {
	if !i.guard.on {
		return nil
	}
	last, err := i.lastResult()
	if err != nil {
		return err
	}
	for id, chain := range i.chains {
		head, verified := last.L2Heads[id]
		if verified {
			err = i.mendIndex(chain, head, last.Timestamp)
		} else {
			err = i.mendBackfill(id)
		}
		// The round takes back the results after a reorg. Without one, it fails on the index that is not filled.
		if err != nil && !errors.Is(err, errOtherChain) {
			return fmt.Errorf("rebuilding the index of chain %s: %w", id, err)
		}
	}
	return nil
}

// mendBackfill is for a chain without results. Its backfill goes on from the newest block that is left.
func (i *Interop) mendBackfill(chain eth.ChainID) error {
	latest, some := i.logsDBs[chain].LatestSealedBlock()
	if !some {
		return nil
	}
	if _, err := i.logsDBs[chain].FindSealedBlock(latest.Number); err != nil {
		return i.cutIndex(chain, latest.Number)
	}
	return nil
}

func (i *Interop) mendIndex(chain cc.ChainContainer, head eth.BlockID, ts uint64) error {
	id := chain.ID()
	if err := i.checkHead(chain, head); err != nil {
		i.noteWrong(id, head.Number, err)
	}
	if from, wrong := i.guard.wrongFrom[id]; wrong {
		if err := i.cutIndex(id, from); err != nil {
			return err
		}
		delete(i.guard.wrongFrom, id)
	}
	switch latest, _ := i.logsDBs[id].LatestSealedBlock(); {
	case latest.Number > head.Number: // left by a transition that has not ended, which adds them again
		return i.logsDBs[id].Rewind(head)
	case latest != head:
		return i.fillIndex(chain, head, ts)
	}
	i.endRebuild(id)
	return nil
}

// checkHead compares an index with the newest verified block, if it has that height.
func (i *Interop) checkHead(chain cc.ChainContainer, head eth.BlockID) error {
	seal, err := i.logsDBs[chain.ID()].FindSealedBlock(head.Number)
	if errors.Is(err, interop.ErrFuture) {
		return nil
	}
	if err != nil {
		return err
	}
	time, err := chain.BlockNumberToTimestamp(i.ctx, head.Number)
	if err == nil && (seal.Hash != head.Hash || seal.Timestamp != time) {
		return fmt.Errorf("it has %s, and %s is verified", seal, head)
	}
	return err
}

// cutIndex removes a block, all later ones, and the unreadable ones before it.
func (i *Interop) cutIndex(chain eth.ChainID, from uint64) error {
	index := i.logsDBs[chain]
	for ; from > 0; from-- {
		seal, err := index.FindSealedBlock(from - 1)
		if err == nil {
			return index.Rewind(seal.ID())
		}
		if errors.Is(err, interop.ErrFuture) {
			return nil
		}
		if errors.Is(err, interop.ErrSkipped) {
			break
		}
	}
	return index.Clear()
}

// fillIndex appends the client's blocks up to head, the verified block of a timestamp.
func (i *Interop) fillIndex(chain cc.ChainContainer, head eth.BlockID, ts uint64) error {
	index := i.logsDBs[chain.ID()].(*raftwallogdb.DB)
	if err := i.requireCanonical(chain, head); err != nil {
		return err
	}
	latest, some := index.LatestSealedBlock()
	next := latest.Number + 1
	if !some {
		oldest, err := i.oldestKept(chain, ts)
		if err != nil {
			return err
		}
		next = i.oldestWithReceipts(chain, min(oldest, head.Number), head.Number)
	}
	i.beginRebuild(chain.ID(), next)
	for next <= head.Number {
		var blocks []raftwallogdb.Block
		for ; next <= head.Number && len(blocks) < rebuildBatch; next++ {
			info, receipts, err := i.receiptsOf(chain, next)
			if err != nil {
				return err
			}
			blocks = append(blocks, indexed(info, receipts))
		}
		err := index.AppendBlocks(blocks)
		if errors.Is(err, interop.ErrConflict) { // the block before them is wrong too
			i.noteWrong(chain.ID(), blocks[0].Number-1, err)
		}
		if err != nil {
			return err
		}
	}
	return i.checkHead(chain, head) // the client's chain may have changed meanwhile
}

// oldestWithReceipts passes over the blocks that a client has pruned, up to last. After a mistake the index
// begins late, and receipts answer for the blocks before it.
func (i *Interop) oldestWithReceipts(chain cc.ChainContainer, first, last uint64) uint64 {
	return first + uint64(sort.Search(int(last-first), func(offset int) bool {
		_, _, err := i.receiptsOf(chain, first+uint64(offset))
		return err == nil
	}))
}

func indexed(info eth.BlockInfo, receipts types.Receipts) raftwallogdb.Block {
	block := raftwallogdb.Block{BlockRef: eth.InfoToL1BlockRef(info), Executes: map[uint32]*messages.ExecutingMessage{}}
	for _, receipt := range receipts {
		for _, entry := range receipt.Logs {
			if executes, _ := messages.DecodeExecutingMessageLog(entry); executes != nil { // as upstream, which indexes a malformed one as a plain log
				block.Executes[uint32(len(block.Logs))] = executes
			}
			block.Logs = append(block.Logs, messages.LogToLogHash(entry))
		}
	}
	return block
}

func (i *Interop) beginRebuild(chain eth.ChainID, from uint64) {
	i.guard.mu.Lock()
	defer i.guard.mu.Unlock()
	if r, ok := i.guard.rebuilds[chain]; ok && r.ended.IsZero() {
		from = min(from, r.from)
	}
	i.guard.rebuilds[chain] = rebuild{from: from}
}

func (i *Interop) endRebuild(chain eth.ChainID) {
	i.guard.mu.Lock()
	defer i.guard.mu.Unlock()
	if r, ok := i.guard.rebuilds[chain]; ok && r.ended.IsZero() {
		i.log.Info("The verifier's index of logs is rebuilt", "chain", chain, "from", r.from)
		i.guard.rebuilds[chain] = rebuild{r.from, i.clock.Now()}
	}
}
