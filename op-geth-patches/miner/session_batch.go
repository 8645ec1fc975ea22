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
	"context"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
)

// Batch is transactions that this node has chosen, and expects to succeed without calling an address.
type Batch struct {
	Txs   []BatchTx
	Watch common.Address
	Read  []common.Address // accounts whose balances are wanted
}

// BatchTx is a signed transaction of a Batch.
type BatchTx struct {
	Raw []byte
	// From is its sender, or zero if that is to be recovered. Nothing checks it, and a wrong one makes the block invalid.
	From common.Address
}

// Batched is the outcome of a Batch.
type Batched struct {
	Before   uint64          // a savepoint
	Results  []SessionResult // of the transactions that were as expected
	Balances [][]*big.Int    // of Batch.Read: before the first transaction, and after each one with a result
}

// IncludeAll takes a savepoint, and is Include for each transaction, up to the first that is refused, fails or calls the watched
// address. That one has no result but may be in the block, so the caller has to roll back.
func (s *Session) IncludeAll(ctx context.Context, b Batch) (Batched, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return Batched{}, err
	}
	before, err := s.push()
	if err != nil {
		return Batched{}, err
	}
	called := false
	defer func(usual *tracing.Hooks) { s.env.evm.Config.Tracer = usual }(s.env.evm.Config.Tracer)
	s.env.evm.Config.Tracer = WatchCalls(b.Watch, &called)
	ctx = context.WithValue(ctx, tracedKey{}, nil) // a trace would take the place of the watch

	out := Batched{Before: before.id, Balances: [][]*big.Int{s.balancesOf(b.Read)}}
	for _, named := range b.Txs {
		tx := new(types.Transaction)
		if tx.UnmarshalBinary(named.Raw) != nil {
			break
		}
		if named.From != (common.Address{}) {
			nameSender(s.env.signer, tx, named.From)
		}
		res, err := s.include(ctx, tx)
		if err != nil {
			return Batched{}, err
		}
		if called || res.Err != nil || res.Receipt.Status != types.ReceiptStatusSuccessful {
			break
		}
		out.Results = append(out.Results, res)
		out.Balances = append(out.Balances, s.balancesOf(b.Read))
	}
	s.checkState()
	return out, s.broken
}

func (s *Session) balancesOf(accounts []common.Address) []*big.Int {
	wei := make([]*big.Int, len(accounts))
	for i, account := range accounts {
		wei[i] = s.env.state.GetBalance(account).ToBig()
	}
	return wei
}
