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

package rpc

import "encoding/json"

// A caller chooses the size of an error as freely as that of a result: a call can revert with megabytes.

// errorSize is how many bytes the error of an answer takes in JSON.
func (msg *jsonrpcMessage) errorSize() int {
	if msg.Error == nil {
		return 0
	}
	encoded, err := json.Marshal(msg.Error)
	if err != nil {
		return len(msg.Error.Message) // such an answer is never written
	}
	return len(encoded)
}

// loggedErrorSize is what upstream logs of an error's data.
const loggedErrorSize = 1024

func shortForLog(message string) string {
	if len(message) <= loggedErrorSize {
		return message
	}
	return message[:loggedErrorSize] + "... (truncated)"
}
