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

package legacypool

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"
)

// Head is the block to which the pool was last reset, or is being reset. The reset takes the pool's
// lock before this changes, and holds it until the pool is consistent.
func (pool *LegacyPool) Head() common.Hash {
	if h := pool.currentHead.Load(); h != nil {
		return h.Hash()
	}
	return common.Hash{}
}

// MinTip returns the least tip that the pool accepts. The caller must not change it.
func (pool *LegacyPool) MinTip() *uint256.Int { return pool.gasTip.Load() }

// markAddress is in the access list of a transaction that is valid only in its bundle. The pool takes none from users or peers,
// and none back from a replaced block, where it would hold its sender's nonce.
var markAddress = common.HexToAddress("0x7c623474319A78C2fBD4e9E0231109b8CB3fD6a2")

var errMarked = errors.New("transaction is marked for a bundle: send that bundle with sharedseq_sendBundle")

func isMarked(tx *types.Transaction) bool {
	return slices.ContainsFunc(tx.AccessList(), func(t types.AccessTuple) bool { return t.Address == markAddress })
}

// SetAgreed has the pool refuse transactions that contradict the agreement.
func (pool *LegacyPool) SetAgreed(a txpool.Agreed) { pool.agreed.Store(&a) }

// refuseOvertaken sets an error for transactions that can never be in a block, because the operators have
// agreed on another one with the same nonce. The agreed transaction itself may enter the pool, which drops it
// when its block becomes the head. Transactions that a reorg returns to the pool do not pass here. They stay,
// as they are needed again if the agreement is given up.
func (pool *LegacyPool) refuseOvertaken(txs []*types.Transaction, errs []error) {
	agreed := pool.agreed.Load()
	if agreed == nil {
		return
	}
	root := pool.currentHead.Load().Root
	for i, tx := range txs {
		if errs[i] != nil {
			continue
		}
		from, _ := types.Sender(pool.signer, tx) // validated
		if next := (*agreed).Nonce(root, from); tx.Nonce() < next && !(*agreed).Has(tx.Hash()) {
			errs[i] = fmt.Errorf("%w: next nonce %v, tx nonce %v", core.ErrNonceTooLow, next, tx.Nonce())
		}
	}
}

// followsAgreed says whether the transaction has the next nonce after the agreed ones of its account, and the
// pool has none with this or a later nonce. Then the account has nothing in flight.
func (pool *LegacyPool) followsAgreed(from common.Address, tx *types.Transaction) bool {
	agreed := pool.agreed.Load()
	if agreed == nil || (*agreed).Nonce(pool.currentHead.Load().Root, from) != tx.Nonce() {
		return false
	}
	later := func(other *types.Transaction) bool { return other.Nonce() >= tx.Nonce() }
	if pending := pool.pending[from]; pending != nil && slices.ContainsFunc(pending.Flatten(), later) {
		return false
	}
	queued, ok := pool.queue.get(from)
	return !ok || !slices.ContainsFunc(queued.Flatten(), later)
}

// credit lets an account spend what agreed transactions have brought it, if it has less than it needs. It raises the
// balance in the pool's own copy of the state, so the next reset takes back what an abandoned slot has given.
func (pool *LegacyPool) credit(addr common.Address, need *uint256.Int) {
	agreed, has := pool.agreed.Load(), pool.currentState.GetBalance(addr)
	if agreed == nil || !has.Lt(need) {
		return
	}
	root := pool.currentHead.Load().Root
	balance := (*agreed).Balance(root, addr)
	if balance == nil {
		return
	}
	balance = balance.Clone()
	if pending := pool.pending[addr]; pending != nil {
		// The pool charges for all that it holds, and the agreed ones are paid for.
		next := (*agreed).Nonce(root, addr)
		for _, tx := range pending.txs.flatten() {
			if tx.Nonce() >= next {
				break
			}
			cost, _ := txpool.TotalTxCost(tx, pool.rollupCostFn) // it would not be pending if that overflowed
			balance.Add(balance, cost)
		}
	}
	if has.Lt(balance) {
		pool.currentState.SetBalance(addr, balance, tracing.BalanceChangeUnspecified)
	}
}

// creditSender is credit for a new transaction, and those that its sender has pending.
func (pool *LegacyPool) creditSender(tx *types.Transaction) {
	from, err := types.Sender(pool.signer, tx)
	need, overflow := txpool.TotalTxCost(tx, pool.rollupCostFn)
	if err != nil || overflow {
		return // validation refuses it
	}
	if pending := pool.pending[from]; pending != nil {
		need = new(uint256.Int).Add(need, pending.totalcost)
	}
	pool.credit(from, need)
}

// creditQueued is credit for the accounts' queued transactions.
func (pool *LegacyPool) creditQueued(accounts []common.Address) {
	for _, addr := range accounts {
		if queued, ok := pool.queue.get(addr); ok {
			pool.credit(addr, queued.costcap)
		}
	}
}

// hasIngressFilters reads under the lock, since the filters are set, once, after the pool's loop has started.
func (pool *LegacyPool) hasIngressFilters() bool {
	pool.mu.RLock()
	defer pool.mu.RUnlock()
	return len(pool.ingressFilters) > 0
}
