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

// SessionProbeCall is a miner.ProbeCall.
type SessionProbeCall struct {
	From       common.Address               `json:"from"`
	To         *common.Address              `json:"to"`
	Data       hexutil.Bytes                `json:"data"`
	Gas        hexutil.Uint64               `json:"gas"`
	AccessList types.AccessList             `json:"accessList"`
	AuthList   []types.SetCodeAuthorization `json:"authorizationList"`
	Value      *hexutil.Big                 `json:"value"`
	Tip        *hexutil.Big                 `json:"tip"`
	User       bool                         `json:"user"`
	Raw        hexutil.Bytes                `json:"raw"`
	Effects    bool                         `json:"effects"`
	Unlimited  bool                         `json:"unlimited"`
}

// SessionProbeArgs is a call, with those that follow it.
type SessionProbeArgs struct {
	SessionProbeCall
	Then   []SessionProbeCall `json:"then"`
	StopAt common.Address     `json:"stopAt"`
	Trace  bool               `json:"trace"` // the results have the calls
}

// SessionProbeResult is a miner.ProbeResult. Its txHash is zero.
type SessionProbeResult struct {
	SessionTx
	Stopped bool          `json:"stopped,omitempty"`
	Input   hexutil.Bytes `json:"input,omitempty"`
	Cost    *hexutil.Big  `json:"cost,omitempty"` // wei
	Effects miner.Effects `json:"effects,omitzero"`
}

// SessionProbed answers sessionProbe. Then is never null, by which a caller knows that it was understood.
type SessionProbed struct {
	SessionProbeResult
	Then []SessionProbeResult `json:"then"`
}

// SessionProbe runs calls as the block's next transactions, and undoes them: see miner.Session.Probe.
func (api *SessionAPI) SessionProbe(ctx context.Context, id SessionID, args SessionProbeArgs) (*SessionProbed, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	if args.Trace {
		ctx = miner.Traced(ctx)
	}
	var calls []miner.ProbeCall
	for _, c := range append([]SessionProbeCall{args.SessionProbeCall}, args.Then...) {
		calls = append(calls, miner.ProbeCall{
			From: c.From, To: c.To, Data: c.Data, Gas: uint64(c.Gas), AccessList: c.AccessList, AuthList: c.AuthList, Value: c.Value.ToInt(), Tip: c.Tip.ToInt(),
			User: c.User, Raw: c.Raw, Effects: c.Effects, Unlimited: c.Unlimited,
		})
	}
	results, err := s.Probe(ctx, calls, args.StopAt)
	if err != nil {
		return nil, coded(err)
	}
	out := make([]SessionProbeResult, len(results))
	for i, res := range results {
		tx := toSessionTxs([]miner.SessionResult{res.SessionResult})[0]
		tx.TxHash = common.Hash{}
		out[i] = SessionProbeResult{SessionTx: tx, Stopped: res.Stopped, Input: res.Input, Cost: (*hexutil.Big)(res.Cost), Effects: res.Effects}
	}
	return &SessionProbed{out[0], out[1:]}, nil
}
