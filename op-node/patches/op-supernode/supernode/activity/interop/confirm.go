package interop

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-core/interop"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/config"
	cc "github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
)

// confirmedLogs is a chain's index, which denies only what the chain's receipts deny.
type confirmedLogs struct {
	LogsDB
	verifier *Interop
	chain    cc.ChainContainer
}

func (i *Interop) confirmed(chain cc.ChainContainer, index LogsDB) LogsDB {
	if !i.guard.on {
		return index
	}
	return confirmedLogs{index, i, chain}
}

// Contains keeps the contract of LogsDB: every error but ErrDatabaseFailure makes a block invalid.
func (c confirmedLogs) Contains(q messages.ContainsQuery) (messages.BlockSeal, error) {
	if !c.hasBlock(q.BlockNum, q.Timestamp) {
		return messages.BlockSeal{}, fmt.Errorf("block %d does not have the timestamp %d: %w", q.BlockNum, q.Timestamp, interop.ErrConflict)
	}
	seal, denied := c.LogsDB.Contains(q)
	if denied == nil {
		return seal, nil
	}
	block, err := c.read(q.BlockNum)
	if err != nil {
		return messages.BlockSeal{}, fmt.Errorf("%w: the index says %q, and that cannot be confirmed: %w", interop.ErrDatabaseFailure, denied, err)
	}
	seal, found := block.contains[frontierQueryKey{blockNum: q.BlockNum, timestamp: q.Timestamp, logIdx: q.LogIdx, checksum: q.Checksum}]
	// An index that begins after the block is not wrong.
	if errors.Is(denied, interop.ErrDatabaseFailure) || found && errors.Is(denied, interop.ErrConflict) {
		c.verifier.noteWrong(c.chain.ID(), q.BlockNum, denied)
	}
	if !found {
		return messages.BlockSeal{}, fmt.Errorf("the receipts of block %s lack it: %w", block.ref, interop.ErrConflict)
	}
	return seal, nil
}

// hasBlock asks the rollup config, whose arithmetic fails only before the genesis. The verifier has seen all blocks up to the
// timestamp of a message, so no message can have it wait for a block that does not exist.
func (c confirmedLogs) hasBlock(number, timestamp uint64) bool {
	atTime, err := c.chain.TimestampToBlockNumber(c.verifier.ctx, timestamp)
	if err != nil || atTime != number {
		return false
	}
	time, err := c.chain.BlockNumberToTimestamp(c.verifier.ctx, number)
	return err == nil && time == timestamp
}

// read returns the messages of a block of the verified chain, or of the one after it.
func (c confirmedLogs) read(number uint64) (frontierBlockView, error) {
	i := c.verifier
	info, receipts, err := i.receiptsOf(c.chain, number)
	if err != nil {
		return frontierBlockView{}, err
	}
	last, err := i.lastResult()
	if err != nil {
		return frontierBlockView{}, err
	}
	if head, verified := last.L2Heads[c.chain.ID()]; verified {
		if err := i.requireCanonical(c.chain, head); err != nil {
			return frontierBlockView{}, err
		}
	}
	return buildFrontierBlockView(c.chain.ID(), info, receipts), nil
}

// lastResult is empty if there is none.
func (i *Interop) lastResult() (VerifiedResult, error) {
	last, some := i.verifiedDB.LastTimestamp()
	if !some {
		return VerifiedResult{}, nil
	}
	return i.verifiedDB.Get(last)
}

// errOtherChain is usual for a moment after an L1 reorg.
var errOtherChain = errors.New("the client's chain lacks the newest verified block")

func (i *Interop) requireCanonical(chain cc.ChainContainer, block eth.BlockID) error {
	output, err := chain.OutputV0AtBlockNumber(i.ctx, block.Number)
	if errors.Is(err, ethereum.NotFound) || err == nil && output.BlockHash != block.Hash {
		return fmt.Errorf("chain %s: %w, %s", chain.ID(), errOtherChain, block)
	}
	return err
}

// missingReceipts is the error of a block whose receipts no client gives.
type missingReceipts struct {
	chain eth.ChainID
	block uint64
	cause error
}

// Error does not wrap the cause, as upstream takes ethereum.NotFound for a block that is yet to come.
func (m *missingReceipts) Error() string {
	return fmt.Sprintf("no client gives the receipts of block %d of chain %s: %v", m.block, m.chain, m.cause)
}

// receiptsOf reads a canonical block.
func (i *Interop) receiptsOf(chain cc.ChainContainer, number uint64) (eth.BlockInfo, types.Receipts, error) {
	block, err := i.canonicalBlock(chain, number)
	if err != nil {
		return nil, nil, &missingReceipts{chain.ID(), number, err}
	}
	info, receipts, err := i.withSpare(chain).FetchReceipts(i.ctx, block)
	return info, receipts.Geth(), err
}

// canonicalBlock asks the chain's own client. If that has pruned the whole block, the result of its timestamp names it.
func (i *Interop) canonicalBlock(chain cc.ChainContainer, number uint64) (eth.BlockID, error) {
	output, unread := chain.OutputV0AtBlockNumber(i.ctx, number)
	if unread == nil {
		return eth.BlockID{Hash: output.BlockHash, Number: number}, nil
	}
	ts, err := chain.BlockNumberToTimestamp(i.ctx, number)
	if err != nil {
		return eth.BlockID{}, err
	}
	result, err := i.verifiedDB.Get(ts)
	if block, verified := result.L2Heads[chain.ID()]; err == nil && verified {
		return block, nil
	}
	return eth.BlockID{}, unread
}

// spareChain is a chain whose receipts may come from its spare client. Both clients check them against the block's hash.
type spareChain struct {
	cc.ChainContainer
	spare config.Receipts // may be nil
}

func (i *Interop) withSpare(chain cc.ChainContainer) cc.ChainContainer {
	if !i.guard.on {
		return chain
	}
	return spareChain{chain, i.guard.spare[chain.ID()]}
}

func (c spareChain) FetchReceipts(ctx context.Context, block eth.BlockID) (eth.BlockInfo, optypes.Receipts, error) {
	info, receipts, err := c.ChainContainer.FetchReceipts(ctx, block)
	if err != nil && c.spare != nil {
		info, receipts, err = c.spare.FetchReceipts(ctx, block.Hash)
	}
	if err != nil {
		return nil, nil, &missingReceipts{c.ID(), block.Number, err}
	}
	return info, receipts, nil
}
