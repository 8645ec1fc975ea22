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
	"fmt"
	"math/big"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/consensus/misc/eip1559"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
)

// AgreedState is the newest state on which the operators have agreed. Its headers must not be changed.
type AgreedState struct {
	Sealed *types.Header // the newest whole block
	Next   *types.Header // the block after it, or a forecast
	// Published is the state after the agreed part of Next, nil if there is none.
	Published *SharedState

	miner *Miner
}

// AgreedState looks in the same order as the pool does for a nonce, and so misses no block that moves on meanwhile.
func (miner *Miner) AgreedState(blockTime uint64) (AgreedState, error) {
	if b := miner.published.complete(miner); b != nil {
		return miner.stateAfter(b.Header(), blockTime), nil
	}
	c := miner.published.current(miner)
	if c == nil {
		return miner.stateAfter(miner.chain.CurrentBlock(), blockTime), nil
	}
	parent := miner.chain.GetHeader(c.header.ParentHash, c.header.Number.Uint64()-1)
	if parent == nil {
		return AgreedState{}, fmt.Errorf("the parent of the published block %d is gone", c.header.Number)
	}
	shared, err := c.shared()
	return AgreedState{Sealed: parent, Next: c.header, Published: shared, miner: miner}, err
}

func (miner *Miner) stateAfter(head *types.Header, blockTime uint64) AgreedState {
	next := *head
	next.ParentHash = head.Hash()
	next.Number = new(big.Int).Add(head.Number, common.Big1)
	next.Time = head.Time + blockTime
	next.BaseFee = eip1559.CalcBaseFee(miner.chainConfig, head, next.Time)
	return AgreedState{Sealed: head, Next: &next, miner: miner}
}

// Open returns a state that belongs to the caller.
func (a AgreedState) Open() (*state.StateDB, error) {
	if a.Published == nil {
		return a.miner.chain.StateAt(a.Sealed.Root)
	}
	return state.NewWithReader(a.Sealed.Root, a.Published.db.Database(), a.Published)
}

// SharedState is a state.Reader over a block under construction. A copy for each reader would cost as much as the block.
type SharedState struct {
	mu sync.Mutex // reads fill the caches of db
	db *state.StateDB
}

func (c *cut) share() (*SharedState, error) {
	db, err := c.state()
	if err != nil {
		return nil, err
	}
	return &SharedState{db: db.Copy()}, nil
}

// Copy returns the state with all that the block has changed.
func (s *SharedState) Copy() *state.StateDB {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.db.Copy()
}

func (s *SharedState) Account(addr common.Address) (*types.StateAccount, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.db.Exist(addr) {
		return nil, s.db.Error()
	}
	return &types.StateAccount{
		Nonce: s.db.GetNonce(addr), Balance: s.db.GetBalance(addr).Clone(), Root: s.db.GetStorageRoot(addr), CodeHash: s.db.GetCodeHash(addr).Bytes(),
	}, s.db.Error()
}

func (s *SharedState) Storage(addr common.Address, key common.Hash) (common.Hash, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.db.GetState(addr, key), s.db.Error()
}

func (s *SharedState) Code(addr common.Address, _ common.Hash) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.db.GetCode(addr)
}

func (s *SharedState) CodeSize(addr common.Address, hash common.Hash) int {
	return len(s.Code(addr, hash))
}

func (s *SharedState) Has(addr common.Address, hash common.Hash) bool {
	return s.CodeSize(addr, hash) > 0
}
