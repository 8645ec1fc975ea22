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

package eip1559

import (
	"math/big"
	"sync"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
)

// BaseFeeOverride returns the base fee of the block after a parent, or nil to have it computed.
type BaseFeeOverride func(parent *types.Header) *big.Int

var baseFeeOverrides sync.Map // by *params.ChainConfig

// OverrideBaseFees is for a network for tests. The programs of operators do not link this function.
//
//go:noinline
func OverrideBaseFees(config *params.ChainConfig, f BaseFeeOverride) (remove func()) {
	baseFeeOverrides.Store(config, f)
	return func() { baseFeeOverrides.Delete(config) }
}

func overriddenBaseFee(config *params.ChainConfig, parent *types.Header) *big.Int {
	if f, ok := baseFeeOverrides.Load(config); ok {
		return f.(BaseFeeOverride)(parent)
	}
	return nil
}
