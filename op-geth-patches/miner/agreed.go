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

package miner

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"
)

// Insert stores the block with its state, without running it again and without making it the
// head: see core.BlockChain.InsertSealed. It can be called once. Blocks are inserted after the
// operators have agreed on them, so the pool refuses transactions that contradict the block from
// then on.
func (b *SealedBlock) Insert() error {
	defer b.miner.intake.yield()()
	if err := b.miner.chain.InsertSealed(b.Block, b.Receipts, b.State); err != nil {
		return err
	}
	p := &b.miner.published
	p.mu.Lock()
	defer p.mu.Unlock()
	p.whole = b.Block
	return nil
}

// complete returns the inserted block whose parent is the chain's head, nil if there is none.
func (p *published) complete(miner *Miner) *types.Block {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.whole != nil && p.whole.ParentHash() != miner.chain.CurrentBlock().Hash() {
		p.whole = nil
	}
	return p.whole
}

// agreed implements txpool.Agreed. It knows the chain's head, which the pool is reset to with a delay, and
// the part of the next block on which the operators have agreed.
type agreed struct{ *Miner }

// Has says whether the operators have agreed on the transaction, and no block of the chain has it yet.
func (a agreed) Has(hash common.Hash) bool {
	if b := a.published.complete(a.Miner); b != nil {
		return b.Transaction(hash) != nil
	}
	tx, _ := a.PublishedTransaction(hash)
	return tx != nil
}

// Nonce returns an account's next nonce. It may return 0 if the state with the given root has the same.
func (a agreed) Nonce(known common.Hash, from common.Address) uint64 {
	if b := a.published.complete(a.Miner); b != nil {
		return a.nonceAt(b.Root(), from)
	}
	if c := a.published.current(a.Miner); c != nil {
		if next, ok := c.index().nonces[from]; ok {
			return next
		}
	}
	// The head is read after the published block, which is dropped when its block becomes the head.
	if head := a.chain.CurrentBlock(); head.Root != known {
		return a.nonceAt(head.Root, from)
	}
	return 0
}

// Balance returns an account's balance. It may return nil if the state with the given root has the same.
func (a agreed) Balance(known common.Hash, of common.Address) *uint256.Int {
	var root common.Hash
	if b := a.published.complete(a.Miner); b != nil {
		root = b.Root()
	} else if c := a.published.current(a.Miner); c != nil && c.balances[of] != nil {
		return c.balances[of]
	} else {
		root = a.chain.CurrentBlock().Root // last, as in Nonce
	}
	if root == known {
		return nil
	}
	db, err := a.chain.StateAt(root)
	if err != nil {
		return nil
	}
	return db.GetBalance(of)
}

// nonceAt returns an account's nonce in a state, 0 if the state is not available.
func (miner *Miner) nonceAt(root common.Hash, from common.Address) uint64 {
	if db, err := miner.chain.StateAt(root); err == nil {
		return db.GetNonce(from)
	}
	return 0
}
