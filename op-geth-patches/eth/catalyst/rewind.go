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

package catalyst

import (
	"fmt"

	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"
)

// rewindIfPruned makes an ancestor of the head the new head, if its state has to be restored for that. Upstream leaves
// the head where it is until a block on the ancestor arrives, but can neither build nor import one without the state.
//
// The error has no code of the Engine API, so op-node tries again. It would take "invalid attributes" for the batch's fault.
func rewindIfPruned(chain *core.BlockChain, to *types.Block) error {
	head := chain.CurrentBlock().Number.Uint64()
	ancestor := to.NumberU64() < head && chain.GetCanonicalHash(to.NumberU64()) == to.Hash()
	if !chain.Config().IsOptimism() || !ancestor || chain.HasState(to.Root()) {
		return nil
	}
	if !restorable(chain, to.Header()) {
		return fmt.Errorf("cannot go back from block %d to %d: its state is older than the state history (--history.state)", head, to.NumberU64())
	}
	log.Warn("Restoring the state of an old block, which is the new head", "from", head, "to", to.NumberU64())
	if _, err := chain.SetCanonical(to); err != nil {
		return fmt.Errorf("cannot go back from block %d to %d: %w", head, to.NumberU64(), err)
	}
	return nil
}

// restorable says whether SetCanonical would find a state to begin with. It would search down to the genesis.
func restorable(chain *core.BlockChain, block *types.Header) bool {
	if chain.TrieDB().Scheme() == rawdb.PathScheme {
		recoverable, _ := chain.TrieDB().Recoverable(block.Root) // it fails only for the other scheme
		return recoverable
	}
	for depth := 0; block != nil && depth < params.FullImmutabilityThreshold; depth++ {
		if chain.HasState(block.Root) {
			return true
		}
		block = chain.GetHeaderByHash(block.ParentHash)
	}
	return false
}
