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
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/rlp"
)

// SessionMarket returns the RLP of a miner.Market.
func (api *SessionAPI) SessionMarket(id SessionID, args SessionFillArgs) (hexutil.Bytes, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	order, err := miner.ParseOrder(args.Order)
	if err != nil {
		return nil, &SessionError{CodeUnknownOrder, err}
	}
	market, err := s.Market(miner.FillOptions{Order: order, Interop: args.Interop, Skip: miner.AnyOf(args.Skip)})
	if err != nil {
		return nil, coded(err)
	}
	return rlp.EncodeToBytes(market)
}
