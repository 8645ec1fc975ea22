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

import "context"

// runInline runs the calls of an HTTP request on its connection's goroutine, which would only wait for them. That one has grown its
// stack already, and need not be woken. It is false for a connection that serves several messages at a time.
func (h *handler) runInline(calls func(*callProc)) bool {
	if h.allowSubscribe {
		return false
	}
	ctx, cancel := context.WithCancel(h.rootCtx)
	defer cancel()
	calls(&callProc{ctx: ctx})
	return true
}
