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

package ethapi

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rpc"
)

// publisher is a backend that knows the part of the next block on which the operators have agreed. Only
// questions with the tag pending, and eth_sendRawTransactionSync, are answered from it. For all other
// methods a transaction is pending until a block has it.
type publisher interface {
	PublishedReceipts() ([]*types.Transaction, []*types.Receipt, *types.Header)
	PublishedTransaction(hash common.Hash) (*types.Transaction, int)
	NextPublished() <-chan struct{}
}

// published says whether a block is a published part of the next one. Such a block has no state root yet, and
// so no hash.
func published(root common.Hash, config *params.ChainConfig) bool {
	return root == (common.Hash{}) && config.IsOptimism()
}

// publishedReceipts returns the receipts of the published transactions, with a block hash of zero. It returns
// nil if nothing is published, or if the question is not about the pending block.
func publishedReceipts(b Backend, block rpc.BlockNumberOrHash) []map[string]any {
	p, ok := b.(publisher)
	if number, is := block.Number(); !ok || !is || number != rpc.PendingBlockNumber {
		return nil
	}
	txs, receipts, header := p.PublishedReceipts()
	if header == nil {
		return nil
	}
	out := make([]map[string]any, len(txs))
	for i := range txs {
		out[i] = publishedReceipt(b, txs[i], receipts[i], header)
	}
	return out
}

func publishedReceipt(b Backend, tx *types.Transaction, receipt *types.Receipt, header *types.Header) map[string]any {
	signer := types.MakeSigner(b.ChainConfig(), header.Number, header.Time)
	return MarshalReceipt(receipt, common.Hash{}, header.Number.Uint64(), signer, tx, int(receipt.TransactionIndex), b.ChainConfig())
}

// sentBefore says whether a transaction waits, is agreed or is in a block. It looks in the order in which a transaction
// passes these places, and so misses none that moves on meanwhile.
func sentBefore(b Backend, hash common.Hash) bool {
	if b.GetPoolTransaction(hash) != nil { // also finds the published ones
		return true
	}
	found, _, _, _, _ := b.GetCanonicalTransaction(hash)
	return found
}

// awaitPublished returns a channel for the receipt of a transaction. It receives one if the operators agree on
// the transaction before a block has it.
func awaitPublished(ctx context.Context, b Backend, hash common.Hash) <-chan map[string]any {
	p, ok := b.(publisher)
	if !ok {
		return nil
	}
	out := make(chan map[string]any, 1)
	go func() {
		for {
			next := p.NextPublished() // before the search, so that nothing is missed
			if tx, i := p.PublishedTransaction(hash); tx != nil {
				// Its block may have become the head in the meantime.
				if txs, receipts, header := p.PublishedReceipts(); i < len(txs) && txs[i].Hash() == hash {
					out <- publishedReceipt(b, tx, receipts[i], header)
					return
				}
			}
			select {
			case <-next:
			case <-ctx.Done():
				return
			}
		}
	}()
	return out
}

// publishedPlace returns a transaction of a pending block that has no hash yet, with its index there.
func publishedPlace(block *types.Block, index uint64, config *params.ChainConfig) *RPCTransaction {
	txs := block.Transactions()
	if index >= uint64(len(txs)) {
		return nil
	}
	tx := newRPCTransaction(txs[index], block.Hash(), block.NumberU64(), block.Time(), index, block.BaseFee(), config, nil)
	tx.BlockHash = nil
	return tx
}
