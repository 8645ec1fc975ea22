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

import (
	"bytes"
	"encoding/json"
)

// A message is parsed before any limit on batches applies, and two of its bytes can become a hundred in memory: as items
// of a batch, or as maps in the data of an error.
const (
	largeMessageSize = 64 << 10
	maxParsedItems   = 100_000 // far above any limit on batches, so that a longer one is still refused as too large
)

// parseLargeMessage is parseMessage in about as much memory as raw takes.
func parseLargeMessage(raw json.RawMessage) (msgs []*jsonrpcMessage, batch bool) {
	// The syntax has been checked, and the handler refuses what is not a message: errors are ignored, as in parseMessage.
	if !isBatch(raw) {
		var msg largeMessage
		json.Unmarshal(raw, &msg)
		return []*jsonrpcMessage{msg.message()}, false
	}
	items := json.NewDecoder(bytes.NewReader(raw))
	items.Token() // the bracket
	for items.More() && len(msgs) < maxParsedItems {
		var msg largeMessage
		items.Decode(&msg)
		msgs = append(msgs, msg.message())
	}
	return msgs, true
}

// largeMessage leaves the data of its error undecoded.
type largeMessage struct {
	jsonrpcMessage
	Failure *struct {
		Code    int       `json:"code"`
		Message string    `json:"message"`
		Data    undecoded `json:"data"`
	} `json:"error"` // in place of the embedded field
}

func (m *largeMessage) message() *jsonrpcMessage {
	if failure := m.Failure; failure != nil {
		m.Error = &jsonError{Code: failure.Code, Message: failure.Message, Data: failure.Data}
		if !failure.Data.isNested() {
			m.Error.Data = failure.Data.decode()
		}
	}
	return &m.jsonrpcMessage
}

// undecoded is JSON that ErrorData decodes if it is asked for. A server never asks.
type undecoded struct{ json.RawMessage }

func (u undecoded) isNested() bool {
	return bytes.HasPrefix(u.RawMessage, []byte("[")) || bytes.HasPrefix(u.RawMessage, []byte("{"))
}

func (u undecoded) decode() any {
	var value any
	json.Unmarshal(u.RawMessage, &value)
	return value
}
