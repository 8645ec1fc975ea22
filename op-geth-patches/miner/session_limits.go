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
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
)

// Include runs one transaction that this node has chosen itself. It applies the limits that the
// operator has set for blocks, as Fill does: a transaction that exceeds one of them is not included.
// Transactions that another operator has chosen run through Execute.
func (s *Session) Include(ctx context.Context, tx *types.Transaction) (SessionResult, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return SessionResult{}, err
	}
	return s.include(ctx, tx)
}

func (s *Session) include(ctx context.Context, tx *types.Transaction) (SessionResult, error) {
	if err := s.checkLimits(tx); err != nil {
		return SessionResult{Tx: tx, Err: err}, nil
	}
	results, err := s.executeAll(ctx, []*types.Transaction{tx}, false)
	if err != nil {
		return SessionResult{}, err
	}
	res := results[0]
	if res.Receipt != nil {
		res.RollupFee = rollupFee(s.env.evm, res.Tx.RollupCostData(), res.Receipt.GasUsed)
	}
	return res, nil
}

// checkLimits compares a transaction with the limits that this node's operator has set for blocks: the
// amount of data that op-batcher can post, and the gas.
func (s *Session) checkLimits(tx *types.Transaction) error {
	config, _ := s.miner.policy()
	if ceil, used := config.EffectiveGasCeil, s.gasRun(); ceil != 0 && tx.Gas() > ceil-min(ceil, used) {
		return fmt.Errorf("%w: transaction gas %d, block has %d, this node's blocks at most %d", core.ErrGasLimitReached, tx.Gas(), used, ceil)
	}
	if config.MaxDATxSize == nil && config.MaxDABlockSize == nil {
		return nil
	}
	size := tx.RollupCostData().EstimatedDASize()
	if limit := config.MaxDATxSize; limit != nil && size.Cmp(limit) > 0 {
		return fmt.Errorf("%w: transaction has %d bytes, at most %d are taken of one now", ErrDASize, size, limit)
	}
	if limit := config.MaxDABlockSize; limit != nil {
		if used := s.daSize(); new(big.Int).Add(used, size).Cmp(limit) > 0 {
			return fmt.Errorf("%w: transaction has %d bytes, block has %d, at most %d are taken of one now", ErrDASize, size, used, limit)
		}
	}
	return nil
}

// gasRun is what the block so far counts against gas limits: refunds do not make room.
func (s *Session) gasRun() uint64 { return s.env.header.GasLimit - s.env.gasPool.Gas() }

// daSize is the amount of data that the block so far will need on L1. Deposits need none, as they come
// from L1.
func (s *Session) daSize() *big.Int {
	sum := uint64(0)
	if n := len(s.da); n > 0 {
		sum = s.da[n-1]
	}
	for _, tx := range s.env.txs[len(s.da):] {
		if !tx.IsDepositTx() {
			sum += tx.RollupCostData().EstimatedDASize().Uint64()
		}
		s.da = append(s.da, sum)
	}
	return new(big.Int).SetUint64(sum)
}

// policy returns the operator's present settings: the limits, and the priority accounts.
func (miner *Miner) policy() (Config, []common.Address) {
	miner.confMu.RLock()
	defer miner.confMu.RUnlock()
	return miner.throttle.tighten(*miner.config), miner.prio
}
