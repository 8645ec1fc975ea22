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

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/miner"
)

// SessionProbeArgs is an unsigned call (miner.ProbeCall).
type SessionProbeArgs struct {
	From       common.Address   `json:"from"`
	To         common.Address   `json:"to"`
	Data       hexutil.Bytes    `json:"data"`
	Gas        hexutil.Uint64   `json:"gas"`
	AccessList types.AccessList `json:"accessList"`
	StopAt     common.Address   `json:"stopAt"`
	Tip        *hexutil.Big     `json:"tip"`
	Trace      bool             `json:"trace"` // the result has the calls
}

// SessionProbed answers sessionProbe (miner.ProbeResult). Its txHash is zero.
type SessionProbed struct {
	SessionTx
	Stopped bool          `json:"stopped,omitempty"`
	Input   hexutil.Bytes `json:"input,omitempty"`
	Cost    *hexutil.Big  `json:"cost,omitempty"` // wei
}

// SessionProbe runs an unsigned call as the block's next transaction, and undoes it: see miner.Session.Probe.
func (api *SessionAPI) SessionProbe(ctx context.Context, id SessionID, args SessionProbeArgs) (*SessionProbed, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	if args.Trace {
		ctx = miner.Traced(ctx)
	}
	res, err := s.Probe(ctx, miner.ProbeCall{
		From: args.From, To: args.To, Data: args.Data, Gas: uint64(args.Gas), AccessList: args.AccessList, StopAt: args.StopAt, Tip: args.Tip.ToInt(),
	})
	if err != nil {
		return nil, coded(err)
	}
	tx := toSessionTxs([]miner.SessionResult{res.SessionResult})[0]
	tx.TxHash = common.Hash{}
	return &SessionProbed{SessionTx: tx, Stopped: res.Stopped, Input: res.Input, Cost: (*hexutil.Big)(res.Cost)}, nil
}
