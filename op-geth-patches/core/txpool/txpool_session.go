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

package txpool

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/holiman/uint256"
)

// Agreed knows transactions on which the operators have agreed, and which the pool does not know yet: those of
// the next block, and of a head to which the pool has not been reset. Its methods may be called at any time, also
// with the pool's lock held.
type Agreed interface {
	// Has says whether the operators have agreed on the transaction, and no block of the chain has it yet.
	Has(tx common.Hash) bool
	// Nonce returns an account's next nonce after these transactions. It may return 0 if the nonce is the
	// one of the state with the given root, which the pool has.
	Nonce(root common.Hash, from common.Address) uint64
	// Balance returns an account's balance after these transactions. It may return nil if the balance is the
	// one of the state with the given root.
	Balance(root common.Hash, of common.Address) *uint256.Int
}

// SetAgreed has the pool refuse transactions that contradict the agreement.
func (p *TxPool) SetAgreed(a Agreed) {
	for _, subpool := range p.subpools {
		if s, ok := subpool.(interface{ SetAgreed(a Agreed) }); ok {
			s.SetAgreed(a)
		}
	}
}

// AtHead says whether every subpool has the block as its head. If it has, and the reset to
// the block is still running, Pending waits for the end of the reset.
func (p *TxPool) AtHead(block common.Hash) bool {
	for _, subpool := range p.subpools {
		if s, ok := subpool.(interface{ Head() common.Hash }); ok && s.Head() != block {
			return false
		}
	}
	return true
}

// MinTip returns the least tip that the pool accepts, in wei.
func (p *TxPool) MinTip() *big.Int {
	for _, subpool := range p.subpools {
		if s, ok := subpool.(interface{ MinTip() *uint256.Int }); ok {
			return s.MinTip().ToBig()
		}
	}
	return new(big.Int)
}
