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

package catalyst

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/consensus"
)

// SessionSeal makes the block and keeps it for sessionInsert. It closes the session, also
// if it fails.
//
// A caller that knows the block's transactions from earlier answers can send their digest
// (TransactionsDigest). If it is correct, this answer leaves them out.
func (api *SessionAPI) SessionSeal(ctx context.Context, id SessionID, known *common.Hash) (*SessionSealed, error) {
	s, err := api.remove(id)
	if err != nil {
		return nil, err
	}
	block, err := s.Seal(ctx)
	if err != nil {
		if c := new(SessionError); errors.As(coded(err), &c) {
			return nil, c
		}
		return nil, &SessionError{CodeSealFailed, err}
	}
	api.mu.Lock()
	if !api.stopped {
		api.sealed.Add(block.Block.Hash(), block)
	}
	api.mu.Unlock()
	if known == nil || *known != TransactionsDigest(block.Envelope.ExecutionPayload.Transactions) {
		return &SessionSealed{Envelope: block.Envelope}, nil
	}
	short, payload := *block.Envelope, *block.Envelope.ExecutionPayload
	payload.Transactions = [][]byte{}
	short.ExecutionPayload = &payload
	return &SessionSealed{Envelope: &short, Known: true}, nil
}

// TransactionsDigest returns the SHA-256 of a list of transactions. Each is preceded by its length as eight
// bytes, big-endian.
func TransactionsDigest(txs [][]byte) (digest common.Hash) {
	h := sha256.New()
	for _, tx := range txs {
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(tx))))
		h.Write(tx)
	}
	h.Sum(digest[:0])
	return digest
}

// SessionInsert stores a block that sessionSeal has made: see
// miner.SealedBlock.Insert. It does nothing if the chain has the block.
func (api *SessionAPI) SessionInsert(hash common.Hash) error {
	defer exitOnFullDisk()
	api.insertMu.Lock()
	defer api.insertMu.Unlock()
	chain := api.eth.BlockChain()
	api.mu.Lock()
	block, ok := api.sealed.Peek(hash)
	api.sealed.Remove(hash) // a state can be committed only once
	api.mu.Unlock()
	if !ok {
		if header := chain.GetHeaderByHash(hash); header != nil && chain.HasBlockAndState(hash, header.Number.Uint64()) {
			return nil
		}
		return sessionErr(CodeUnknownSealedBlock, "unknown sealed block %s: give it to engine_newPayload", hash)
	}
	switch err := block.Insert(); {
	case err == nil:
		return nil
	case errors.Is(err, consensus.ErrUnknownAncestor):
		return &SessionError{CodeUnknownParent, err}
	case errors.Is(err, consensus.ErrPrunedAncestor):
		return &SessionError{CodeParentStateUnavailable, err}
	default:
		return &SessionError{CodeInsertFailed, fmt.Errorf("insert sealed block %d (%s): %w", block.Block.NumberU64(), hash, err)}
	}
}
