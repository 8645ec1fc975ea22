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

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
)

// SealedBlock is a finished block, to be inserted.
type SealedBlock struct {
	Block    *types.Block
	Receipts []*types.Receipt
	State    *state.StateDB
	Envelope *engine.ExecutionPayloadEnvelope

	miner *Miner
}

// Seal makes the block. It closes the session, also if it fails.
func (s *Session) Seal(ctx context.Context) (*SealedBlock, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, ErrSessionClosed
	}
	s.closed = true
	defer s.miner.intake.yield()()
	defer s.env.discard()
	if s.broken != nil {
		return nil, s.broken
	}
	env, config := s.env, s.miner.chainConfig
	if err := s.addPostExec(ctx); err != nil {
		return nil, fmt.Errorf("seal block %d: %w", env.header.Number, err)
	}
	requests, err := s.requests()
	if err != nil {
		return nil, fmt.Errorf("seal block %d: requests: %w", env.header.Number, err)
	}
	if requests != nil {
		hash := types.CalcRequestsHash(requests)
		env.header.RequestsHash = &hash
	}
	if config.IsOptimism() && s.jovian {
		// apply has compared the running sum with the limit. If the sum is wrong, so is the block.
		footprint, err := types.CalcDAFootprint(env.txs)
		if err != nil {
			return nil, fmt.Errorf("seal block %d: %w", env.header.Number, err)
		}
		if footprint != *env.header.BlobGasUsed {
			return nil, fmt.Errorf("seal block %d: DA footprint %d, counted %d", env.header.Number, footprint, *env.header.BlobGasUsed)
		}
	}
	body := types.Body{Transactions: env.txs, Withdrawals: s.params.withdrawals}
	block, err := s.miner.engine.FinalizeAndAssemble(ctx, s.miner.chain, env.header, env.state, &body, env.receipts)
	if s.checkState(); s.broken != nil { // explains err, if both are set
		return nil, s.broken
	}
	if err != nil {
		return nil, fmt.Errorf("seal block %d: %w", env.header.Number, err)
	}
	return &SealedBlock{
		Block:    block,
		Receipts: receiptsOf(block.Hash(), env.receipts),
		State:    env.state,
		Envelope: engine.BlockToExecutableData(block, totalFees(block, env.receipts), nil, requests),
		miner:    s.miner,
	}, nil
}

// requests returns the block's consensus layer requests: nil before Prague, those of the
// contracts until Isthmus, and an empty list after that.
func (s *Session) requests() ([][]byte, error) {
	env, config := s.env, s.miner.chainConfig
	requests := [][]byte{}
	switch {
	case config.IsIsthmus(env.header.Time):
		return requests, nil
	case !config.IsPrague(env.header.Number, env.header.Time):
		return nil, nil
	}
	var logs []*types.Log
	for _, r := range env.receipts {
		logs = append(logs, r.Logs...)
	}
	if err := core.ParseDepositLogs(&requests, logs, config); err != nil {
		return nil, err
	}
	if err := core.ProcessWithdrawalQueue(&requests, env.evm); err != nil {
		return nil, err
	}
	return requests, core.ProcessConsolidationQueue(&requests, env.evm)
}

// receiptsOf copies the receipts and their logs, and sets the block's hash in the copies. The
// originals are part of the results, which must not change.
func receiptsOf(hash common.Hash, receipts []*types.Receipt) []*types.Receipt {
	var (
		copies = make([]types.Receipt, len(receipts))
		out    = make([]*types.Receipt, len(receipts))
	)
	for i, r := range receipts {
		copies[i] = *r
		copies[i].BlockHash = hash
		logs := make([]*types.Log, len(r.Logs))
		for j, l := range r.Logs {
			c := *l
			c.BlockHash = hash
			logs[j] = &c
		}
		copies[i].Logs = logs
		out[i] = &copies[i]
	}
	return out
}
