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

package types

import (
	"math/big"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
)

// Impersonator returns the sender that a mock signature names, and false for any other signature.
type Impersonator func(r, s *big.Int) (common.Address, bool)

var impersonator atomic.Pointer[Impersonator]

// SetImpersonator is for a network for tests, and holds for its whole process. The programs of operators do not link
// this function, so nothing in them can set the variable.
//
//go:noinline
func SetImpersonator(f Impersonator) { impersonator.Store(&f) }

func impersonated(r, s *big.Int) (common.Address, bool) {
	if f := impersonator.Load(); f != nil {
		return (*f)(r, s)
	}
	return common.Address{}, false
}

// Impersonated says that the transaction has a mock signature. Its sender may then be a contract.
func (tx *Transaction) Impersonated() bool {
	_, r, s := tx.RawSignatureValues()
	_, ok := impersonated(r, s)
	return ok
}
