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
	"math"
	"math/big"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
)

// Market is the room of a block under construction, and the pool's demand for it.
type Market struct {
	// Gas and DA are the block's limits: the lower of the protocol's and this node's. DA is in estimated bytes on L1, and so
	// covers the DA footprint. TxDA is that of one transaction.
	Gas, DA, TxDA uint64
	MinTip        *big.Int
	Included      []Bid // the block's transactions, with the gas that they have run
	Waiting       []Bid // what a Fill would try, in its order and with their gas limits, for up to two blocks
}

// Bid is the room of a transaction, and its effective tip.
type Bid struct {
	Gas, DA uint64
	Tip     *big.Int
}

// marketWait bounds the wait for the pool. One that is behind still offers the parent's transactions, and so overstates the demand.
const marketWait = 50 * time.Millisecond

// Market reads no state, and changes nothing. Of the options it heeds Skip, Interop and Order.
func (s *Session) Market(o FillOptions) (*Market, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return nil, err
	}
	env := s.env
	config, prio := s.miner.policy()
	m := &Market{Gas: env.header.GasLimit, DA: limitOf(config.MaxDABlockSize), TxDA: limitOf(config.MaxDATxSize), MinTip: s.miner.txpool.MinTip()}
	if config.EffectiveGasCeil != 0 {
		m.Gas = min(m.Gas, config.EffectiveGasCeil)
	}
	if s.jovian && env.daFootprintGasScalar != 0 {
		m.DA = min(m.DA, env.header.GasLimit/uint64(env.daFootprintGasScalar))
	}
	if config.GasPrice != nil && config.GasPrice.Cmp(m.MinTip) > 0 {
		m.MinTip.Set(config.GasPrice)
	}
	for i, tx := range env.txs {
		bid := s.bid(tx)
		bid.Gas = env.receipts[i].GasUsed
		if refund := env.receipts[i].OpGasRefund; refund != nil {
			bid.Gas += *refund
		}
		m.Included = append(m.Included, bid)
	}
	o.Reject = nil
	groups := s.offered(config, prio, o)
	if len(groups) > 0 && !s.miner.txpool.AtHead(env.header.ParentHash) && s.awaitPool(new(atomic.Int32), marketWait) == nil {
		groups = s.offered(config, prio, o)
	}
	s.listWaiting(m, groups)
	return m, nil
}

func limitOf(setting *big.Int) uint64 {
	if setting == nil || !setting.IsUint64() {
		return math.MaxUint64
	}
	return setting.Uint64()
}

func (s *Session) bid(tx *types.Transaction) Bid {
	tip, err := tx.EffectiveGasTip(s.env.header.BaseFee)
	if err != nil || tx.IsDepositTx() {
		return Bid{Tip: new(big.Int)}
	}
	return Bid{Gas: tx.Gas(), DA: tx.RollupCostData().EstimatedDASize().Uint64(), Tip: tip}
}

// listWaiting leaves out transactions whose nonces the block has used, and those that no block has room for. A tip counts only
// as far as its sender's earlier ones reach: behind one that never runs, it would cost nothing.
func (s *Session) listWaiting(m *Market, groups []senders) {
	env := s.env
	next, mostGas := map[common.Address]uint64{}, m.Gas
	for i, tx := range env.txs {
		if tx.IsDepositTx() {
			mostGas -= min(mostGas, m.Included[i].Gas)
		} else if from, err := types.Sender(env.signer, tx); err == nil {
			next[from] = tx.Nonce() + 1
		}
	}
	var gas, da uint64
	lowest := map[common.Address]*big.Int{}
	for _, pending := range groups {
		for from, nonce := range next {
			if pending[from] = fromNonce(pending[from], nonce); len(pending[from]) == 0 {
				delete(pending, from)
			}
		}
		queue := newTransactionsByPriceAndNonce(env.signer, pending, env.header.BaseFee)
		for !queue.Empty() && gas/2 <= m.Gas && da/2 <= m.DA {
			lazy, _ := queue.Peek()
			bid := s.bid(lazy.Resolve())
			if bid.Gas > mostGas || bid.DA > m.DA {
				queue.Pop()
				continue
			}
			from, _ := types.Sender(env.signer, lazy.Resolve()) // the pool has checked it
			if earlier := lowest[from]; earlier != nil && earlier.Cmp(bid.Tip) < 0 {
				bid.Tip = earlier
			}
			lowest[from] = bid.Tip
			m.Waiting = append(m.Waiting, bid)
			gas += bid.Gas
			da += bid.DA
			queue.Shift()
		}
	}
}

func fromNonce(list []*txpool.LazyTransaction, nonce uint64) []*txpool.LazyTransaction {
	for len(list) > 0 && list[0].Resolve().Nonce() < nonce {
		list = list[1:]
	}
	return list
}
