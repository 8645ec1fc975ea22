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

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rlp"
)

// maxReplayedData bounds the return data in an answer. It is cheap, so a block can have more than a client reads.
const maxReplayedData = 4 << 20

// SessionReplay is sessionExecute for the long lists that voters run, whose JSON would cost as much as running them. It takes
// the RLP of the list, and answers as sessionFill does, without the transactions' bytes. The answer ends before the first
// that cannot be included.
func (api *SessionAPI) SessionReplay(ctx context.Context, id SessionID, list []byte) (*SessionFilled, error) {
	var raw []hexutil.Bytes
	if err := rlp.DecodeBytes(list, &raw); err != nil {
		return nil, &SessionError{CodeBadTransaction, err}
	}
	results, err := api.execute(ctx, id, raw, false)
	if err != nil {
		return nil, err
	}
	if n := len(results); n > 0 && results[n-1].Err != nil {
		results = results[:n-1]
	}
	left := maxReplayedData
	for i := range results {
		if left -= len(results[i].ReturnData); left < 0 {
			results[i].ReturnData = nil
		}
	}
	txs, err := encodeFilled(results, false)
	return &SessionFilled{Transactions: txs}, err
}

// SessionProgress returns the RLP list of the transactions that the running sessionFill has added, from an index on. It does
// not wait for the fill, and the list is empty if none runs. Leaders pass it on, so that voters can replay it meanwhile.
func (api *SessionAPI) SessionProgress(id SessionID, from hexutil.Uint64) ([]byte, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	return rlp.EncodeToBytes(s.Progress(uint64(from)))
}
