// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package core

import (
	"errors"
	"fmt"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/consensus/misc/eip4844"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
)

// ErrForeignState: a sealed block's state belongs to another database.
var ErrForeignState = errors.New("state of another database")

// InsertSealed stores a block that this process has built, with its receipts and
// post-state, without running it again. The head does not move. As with any other block, a
// forkchoice update makes it canonical. engine_newPayload then treats it as known.
// InsertSealed does nothing if the chain already has the block with its state.
//
// The state must be the one from which the block was assembled. The caller must not use it
// again, because a StateDB can be committed only once. InsertSealed fails with
// consensus.ErrUnknownAncestor or consensus.ErrPrunedAncestor if the parent, or its
// state, is not available any more. Then nothing is stored.
func (bc *BlockChain) InsertSealed(block *types.Block, receipts []*types.Receipt, statedb *state.StateDB) error {
	if statedb.Database().TrieDB() != bc.triedb {
		return ErrForeignState
	}
	if !bc.chainmu.TryLock() {
		return errChainStopped
	}
	defer bc.chainmu.Unlock()
	if bc.insertStopped() {
		return errInsertionInterrupted
	}
	// The same checks as before a block is run. They find a parent that is not available any
	// more, or a block that was made for other rules, before anything is written.
	if err := bc.validator.ValidateBody(block); errors.Is(err, ErrKnownBlock) {
		return nil
	} else if err != nil {
		return err
	}
	if err := bc.engine.VerifyHeader(bc, block.Header()); err != nil {
		return err
	}
	// Running the block would also check that the receipts and the state are its own.
	if len(receipts) != len(block.Transactions()) {
		return fmt.Errorf("%d receipts for %d transactions", len(receipts), len(block.Transactions()))
	}
	if root := statedb.IntermediateRoot(bc.chainConfig.IsEIP158(block.Number())); root != block.Root() {
		return fmt.Errorf("state root %x, block has %x (database error: %w)", root, block.Root(), statedb.Error())
	}
	start := time.Now()
	derived := make(chan types.Receipts, 1)
	go func() { derived <- bc.asStored(block, receipts) }()
	if err := bc.writeBlockWithState(block, receipts, statedb); err != nil {
		return err
	}
	// Otherwise the new head's event and the log index would each read and decode them again.
	if stored := <-derived; stored != nil {
		bc.receiptsCache.Add(block.Hash(), stored)
	}
	bc.gcproc += time.Since(start)
	return nil
}

// asStored returns a block's receipts as a reader of the database would get them, or nil if that would fail.
func (bc *BlockChain) asStored(block *types.Block, receipts []*types.Receipt) types.Receipts {
	stored := make(types.Receipts, len(receipts))
	for i, r := range receipts {
		logs := make([]*types.Log, len(r.Logs))
		for j, l := range r.Logs {
			logs[j] = &types.Log{Address: l.Address, Topics: l.Topics, Data: l.Data}
		}
		stored[i] = &types.Receipt{
			Status: r.Status, CumulativeGasUsed: r.CumulativeGasUsed, Logs: logs,
			DepositNonce: r.DepositNonce, DepositReceiptVersion: r.DepositReceiptVersion,
		}
	}
	var blobFee *big.Int
	if block.ExcessBlobGas() != nil {
		blobFee = eip4844.CalcBlobFee(bc.chainConfig, block.Header())
	}
	err := stored.DeriveFields(bc.chainConfig, block.Hash(), block.NumberU64(), block.Time(), block.BaseFee(), blobFee, block.Transactions())
	if err != nil {
		return nil
	}
	return stored
}

func logsOf(receipts types.Receipts) (logs []*types.Log) {
	for _, r := range receipts {
		logs = append(logs, r.Logs...)
	}
	return logs
}
