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
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
)

// These are for a network for tests that embeds op-geth. No flag or RPC method of op-geth leads to them.

// SubstituteStates has every reader of a state open the root that substitute returns for it. So a test can change
// accounts without a block. It must be called before the chain's first new block.
func (bc *BlockChain) SubstituteStates(substitute func(root common.Hash) common.Hash) {
	bc.remote = func(root common.Hash) (*state.StateDB, error) {
		return state.New(substitute(root), state.NewDatabase(bc.triedb, bc.codedb))
	}
}

// RevertTo makes an ancestor the head of an archive node. SetHead would scan a database in memory once for each
// block, and SetCanonical would send subscribers the ancestor's logs a second time.
func (bc *BlockChain) RevertTo(ancestor *types.Block) error {
	if !bc.chainmu.TryLock() {
		return errChainStopped
	}
	defer bc.chainmu.Unlock()
	if err := bc.reorg(bc.CurrentBlock(), ancestor.Header()); err != nil {
		return err
	}
	bc.writeHeadBlock(ancestor)
	if _, err := bc.db.TruncateHead(ancestor.NumberU64() + 1); err != nil {
		return err
	}
	bc.chainHeadFeed.Send(ChainHeadEvent{Header: ancestor.Header()})
	return nil
}
