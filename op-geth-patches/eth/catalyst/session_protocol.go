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

import "github.com/ethereum/go-ethereum/common/hexutil"

// SessionProtocol is the highest version of the shared sequencer's protocol for which these sessions have all that a node
// needs. It rises with each new version, so that a set waits for a forgotten op-geth as it does for a forgotten op-node.
const SessionProtocol = 4

// SessionProtocol returns that version.
func (api *SessionAPI) SessionProtocol() hexutil.Uint64 { return SessionProtocol }
