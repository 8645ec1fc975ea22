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
	"math"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"
)

// forgetCalledOff removes the forks that an override has put at the highest time. Without an override, the database
// keeps the time of its first genesis file.
func forgetCalledOff(cfg *params.ChainConfig) {
	for _, at := range []**uint64{&cfg.JovianTime, &cfg.KarstTime, &cfg.LagoonTime} {
		if *at != nil && **at == math.MaxUint64 {
			*at = nil
		}
	}
}

// rewindLosesFinalized says whether upstream's rewind for a changed fork time would take the head below the finalized
// block. The time may be mistyped, and only op-node can tell.
func (bc *BlockChain) rewindLosesFinalized(change *params.ConfigCompatError) bool {
	final := bc.CurrentFinalBlock()
	if change == nil || change.RewindToTime == 0 || !bc.chainConfig.IsOptimism() || final == nil || final.Number.Sign() == 0 {
		return false
	}
	// The rewind ends at the newest block before the change whose state it can get.
	for at := bc.CurrentBlock(); at != nil && at.Time >= final.Time; at = bc.GetHeaderByHash(at.ParentHash) {
		if at.Time <= change.RewindToTime && (bc.HasState(at.Root) || bc.stateRecoverable(at.Root)) {
			return false
		}
	}
	log.Error("The time of a fork has changed for finalized blocks, which are kept: restore it if it is a mistake. "+
		"If it is right, and no shared sequencer derives them again, start on the data of a node that has followed the chain", "err", change)
	return true
}
