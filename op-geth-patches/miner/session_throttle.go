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
	"math/big"
	"time"
)

// throttle is a limit on DA sizes that lapses, so that it cannot outlive whoever has asked for it.
type throttle struct {
	tx, block uint64 // 0: no limit
	until     time.Time
}

// Throttle limits the DA size of a transaction and of a block in sessions, for a time. It replaces the last such
// limit. That of SetMaxDASize holds too. 0 is no limit.
func (miner *Miner) Throttle(tx, block uint64, lasts time.Duration) {
	miner.confMu.Lock()
	defer miner.confMu.Unlock()
	miner.throttle = throttle{tx, block, time.Now().Add(lasts)}
}

// tighten lowers the limits of a configuration.
func (t throttle) tighten(c Config) Config {
	if time.Now().Before(t.until) {
		c.MaxDATxSize = lowerLimit(c.MaxDATxSize, t.tx)
		c.MaxDABlockSize = lowerLimit(c.MaxDABlockSize, t.block)
	}
	return c
}

func lowerLimit(own *big.Int, other uint64) *big.Int {
	limit := new(big.Int).SetUint64(other)
	if other == 0 || own != nil && own.Cmp(limit) < 0 {
		return own
	}
	return limit
}
