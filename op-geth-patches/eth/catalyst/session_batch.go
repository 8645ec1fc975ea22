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
	"math/big"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/rlp"
)

// SessionBatched is a miner.Batched.
type SessionBatched struct {
	SessionFilled
	RollupFees []*big.Int   `json:"rollupFees"`
	Balances   [][]*big.Int `json:"balances"`
	// Account is the first of Batch.Read, after the call. It spares the caller a sessionAccount.
	Account *SessionAccount `json:"account,omitempty"`
}

// SessionIncludeAll takes the RLP of a miner.Batch: see miner.Session.IncludeAll. It trusts the senders that the caller names, so
// it must stay on the authenticated port.
func (api *SessionAPI) SessionIncludeAll(ctx context.Context, id SessionID, encoded []byte) (*SessionBatched, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	var b miner.Batch
	if err := rlp.DecodeBytes(encoded, &b); err != nil {
		return nil, &SessionError{CodeBadTransaction, err}
	}
	if n := len(b.Txs); n > api.cfg.MaxTxs {
		return nil, sessionErr(CodeTooManyTransactions, "%d transactions in one call, at most %d", n, api.cfg.MaxTxs)
	}
	ran, err := s.IncludeAll(ctx, b)
	if err != nil {
		return nil, coded(err)
	}
	out := &SessionBatched{Balances: ran.Balances}
	out.Savepoint = (*hexutil.Uint64)(&ran.Before)
	for _, r := range ran.Results {
		out.RollupFees = append(out.RollupFees, r.RollupFee)
	}
	if len(b.Read) > 0 {
		out.Account, _ = api.SessionAccount(id, b.Read[0]) // the next call has that error too
	}
	out.Transactions, err = encodeFilled(ran.Results, false)
	return out, err
}
