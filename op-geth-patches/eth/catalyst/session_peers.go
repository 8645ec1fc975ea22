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

import "github.com/ethereum/go-ethereum/eth"

// PoolEnode returns this client's enode URL, which op-node tells the other operators.
func (api *SessionAPI) PoolEnode() string { return api.eth.Enode().URLv4() }

// PoolPeers says which peers exchange transactions with the pool. All others get only blocks.
func (api *SessionAPI) PoolPeers(peers eth.PoolPeers) error { return api.eth.SetPoolPeers(peers) }
