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

package eth

import (
	"time"

	"github.com/ethereum/go-ethereum/core/txpool/pooljournal"
)

// poolSlot is the unit of the pool's limits, in bytes.
const poolSlot = 32 << 10

// boundPool switches off upstream's two ways to keep transactions, and sets up the journal that replaces them.
//
// Without --txpool.nolocals, upstream keeps all that comes by RPC, beyond the pool's limits and for ever. On a rollup
// strangers send that. With --txpool.journalremotes it stops at a damaged record, and brings conditional transactions back
// without their conditions. Settings that asked for a journal still get one.
func (s *Ethereum) boundPool() {
	if !s.blockchain.Config().IsOptimism() {
		return
	}
	pool := &s.config.TxPool
	wanted := !pool.NoLocals || pool.JournalRemote
	pool.NoLocals = true
	pool.JournalRemote = false
	if !wanted || pool.Journal == "" {
		return
	}
	s.poolJournal = pooljournal.New(pooljournal.Config{
		Path:        pool.Journal,
		Rewrite:     max(pool.Rejournal, time.Second),
		Capacity:    (pool.GlobalSlots + pool.GlobalQueue) * poolSlot,
		Conditional: s.config.RollupSequencerTxConditionalEnabled,
	}, s.txPool)
}
