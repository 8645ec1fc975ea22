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

package locals

import "github.com/ethereum/go-ethereum/core/types"

// Untrack keeps a transaction from being put into the pool again.
func (tracker *TxTracker) Untrack(tx *types.Transaction) {
	tracker.mu.Lock()
	defer tracker.mu.Unlock()
	delete(tracker.all, tx.Hash())
	from, err := types.Sender(tracker.signer, tx)
	if err != nil || tracker.byAddr[from] == nil {
		return
	}
	if tracked := tracker.byAddr[from].Get(tx.Nonce()); tracked != nil && tracked.Hash() == tx.Hash() {
		tracker.byAddr[from].Remove(tx.Nonce())
	}
}
