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

// Admitter is a Recorder that also decides when, and whether, a call runs. It gets every call, also one of an unknown method or
// with bad params.
type Admitter interface {
	Recorder
	// AdmitCall may wait. It returns the context of this call and of the later ones of its batch: ctx, or on a WebSocket one that
	// adds values to it. Unless there is a refusal, done is called once the answer is encoded, and before it is written.
	AdmitCall(ctx context.Context, call RecordedMsg) (_ context.Context, done func(), refusal error)
}

func (h *handler) admitCall(cp *callProc, msg *jsonrpcMessage) (done func(), refusal error) {
	admitter, ok := h.recorder.(Admitter)
	if !ok {
		return func() {}, nil
	}
	ctx, done, refusal := admitter.AdmitCall(cp.ctx, msg)
	if ctx != cp.ctx { // the timer of an HTTP request reads the field
		cp.ctx = ctx
	}
	return done, refusal
}
