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
	"fmt"

	"github.com/ethereum/go-ethereum/consensus/misc/eip1559"
	"github.com/ethereum/go-ethereum/core/types"
)

// inheritBaseFeeParams gives a simulated header its parent's parameters of the base fee, which are in the extra data from Holocene on.
// Without them the next block's base fee is a division by zero.
func (sim *simulator) inheritBaseFeeParams(header, parent *types.Header) {
	config := sim.chainConfig
	if !config.IsOptimismHolocene(header.Time) {
		return
	}
	denominator, elasticity, minBaseFee := eip1559.DecodeOptimismExtraData(config, parent.Time, parent.Extra)
	if denominator == 0 || elasticity == 0 { // the parent is from before Holocene
		denominator, elasticity = config.BaseFeeChangeDenominator(header.Time), config.ElasticityMultiplier()
	}
	if minBaseFee == nil { // or from before Jovian
		minBaseFee = new(uint64)
	}
	header.Extra = eip1559.EncodeOptimismExtraData(config, header.Time, denominator, elasticity, minBaseFee)
}

// refuseImpossible finds what no block of the chain can have. Upstream's code panics on it.
func (sim *simulator) refuseImpossible(block *simBlock, header *types.Header) error {
	refuse := func(reason string) error {
		return &invalidParamsError{fmt.Sprintf("block %d: %s", header.Number, reason)}
	}
	if header.Difficulty.Sign() != 0 && sim.chainConfig.IsPostMerge(header.Number.Uint64(), header.Time) {
		return refuse("its difficulty must be zero: override prevRandao instead")
	}
	for _, call := range block.Calls {
		hasBlobs := call.BlobHashes != nil
		if hasBlobs && sim.chainConfig.IsOptimism() {
			return refuse("an OP Stack chain has no blob transactions: leave out blobVersionedHashes")
		}
		if call.To == nil && (hasBlobs || call.AuthorizationList != nil) {
			return refuse(`a call with blobs or authorizations creates no contract, and needs "to"`)
		}
	}
	return nil
}
