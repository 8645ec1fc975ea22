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

package node

import (
	"context"
	"encoding/json"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/internal/largeanswer"
	"github.com/ethereum/go-ethereum/rpc"
)

// The RPC server runs any number of calls at once, and keeps each answer until its caller has read it. One small request can take
// tens of megabytes either way. So on the ports without a token, such calls take places, and answers take room.

const (
	// placeTime is how long a call waits for a place.
	placeTime = 5 * time.Second
	// maxWaiting bounds the calls that wait for one kind of place.
	maxWaiting = 4096

	// answerRoom bounds the answers that callers have yet to read, for each core. Two of them take the largest batch. The server keeps
	// each answer about three times.
	answerRoom = 24 << 20
	// smallAnswer is the most for which there is half as much room again, so that large answers do not shut out ordinary ones.
	smallAnswer = 64 << 10
	// tinyAnswer is hardly longer than its refusal would be.
	tinyAnswer = 1 << 10

	// codeLimitExceeded is the code after which libraries wait, and try again.
	codeLimitExceeded = -32005

	filterChanges = "eth_getFilterChanges"
)

// placedMethods are the kinds of calls that take places. Each kind has its own, so that a batcher's reads wait for no simulation.
var placedMethods = map[string][]string{
	"calls":             {"eth_call", "eth_estimateGas", "eth_createAccessList", "eth_simulateV1", "eth_fillTransaction"},
	"searches for logs": {"eth_getLogs", "eth_getFilterLogs"},
	"reads of blocks and receipts": {
		"eth_getBlockByNumber", "eth_getBlockByHash", "eth_getBlockReceipts", "eth_getTransactionReceipt", "eth_getProof", filterChanges,
	},
}

// publicLimits is an rpc.Admitter, which sees each call before it runs, and each answer before it is written.
type publicLimits struct {
	places map[string]*places // by method
	room   int

	mu   sync.Mutex
	held int
}

type places struct {
	kind    string
	running chan struct{}
	waiting atomic.Int64
}

// newPublicLimits has a place of each kind for each core. More would add only memory.
func newPublicLimits() *publicLimits {
	cores := max(runtime.GOMAXPROCS(0), 2)
	l := &publicLimits{places: map[string]*places{}, room: cores * answerRoom}
	for kind, methods := range placedMethods {
		shared := &places{kind: kind, running: make(chan struct{}, cores)}
		for _, method := range methods {
			l.places[method] = shared
		}
	}
	return l
}

func (p *places) enter(ctx context.Context) bool {
	defer p.waiting.Add(-1)
	if p.waiting.Add(1) > maxWaiting || ctx.Err() != nil {
		return false
	}
	select {
	case p.running <- struct{}{}:
		return true
	case <-ctx.Done():
	case <-time.After(placeTime):
	}
	return false
}

func (p *places) leave() { <-p.running }

func (l *publicLimits) RecordOutgoing(context.Context, rpc.RecordedMsg) rpc.RecordDone { return nil }

func (l *publicLimits) RecordIncoming(context.Context, rpc.RecordedMsg) rpc.RecordDone { return l.hold }

func (l *publicLimits) AdmitCall(ctx context.Context, call rpc.RecordedMsg) (_ context.Context, done func(), refusal error) {
	in := l.places[call.MsgMethod()]
	if in == nil {
		return ctx, func() {}, nil
	}
	if !in.enter(ctx) {
		return ctx, nil, tryAgain("too many " + in.kind + " are running")
	}
	if call.MsgMethod() == filterChanges && l.overdrawn() { // its answer cannot be refused
		in.leave()
		return ctx, nil, tryAgain(tooManyAnswers)
	}
	encoded := largeanswer.Track(ctx)
	return ctx, func() {
		encoded()
		in.leave()
	}, nil
}

const tooManyAnswers = "this node holds too many large answers"

func tryAgain(why string) *rpc.JsonError {
	return &rpc.JsonError{Code: codeLimitExceeded, Message: why + ": try again"}
}

func (l *publicLimits) overdrawn() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.held > l.room
}

// hold counts an answer until it is written, which ends its context, or puts a refusal in its place.
func (l *publicLimits) hold(ctx context.Context, call, answer rpc.RecordedMsg) {
	if !exists(answer) {
		return
	}
	size := len(answer.MsgResult())
	if failure := answer.MsgError(); failure != nil {
		size = errorSize(failure)
	}
	if size <= tinyAnswer {
		return
	}
	repeatable := call.MsgMethod() != filterChanges && !strings.HasPrefix(call.MsgMethod(), "eth_sendRawTransaction")
	l.mu.Lock()
	defer l.mu.Unlock()
	if repeatable && !l.hasRoom(size) {
		refuse(answer, tryAgain(tooManyAnswers))
		return
	}
	l.held += l.share(size)
	context.AfterFunc(ctx, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.held -= l.share(size)
	})
}

// share is what an answer counts as. One of any size, such as the logs of a full block, can be sent beside a few others.
func (l *publicLimits) share(size int) int { return min(size, l.room*3/4) }

func (l *publicLimits) hasRoom(size int) bool {
	if size <= smallAnswer {
		return l.held+size <= l.room*3/2
	}
	return l.held+l.share(size) <= l.room
}

func errorSize(failure *rpc.JsonError) int {
	if text, ok := failure.Data.(string); ok { // as of a revert, which is not worth another copy
		return len(failure.Message) + len(text)
	}
	data, _ := json.Marshal(failure.Data)
	return len(failure.Message) + len(data)
}

// The functions below use the exported fields of the server's message, whose type it does not export.

// exists is false for the answer to a notification.
func exists(answer rpc.RecordedMsg) bool { return answer != nil && !reflect.ValueOf(answer).IsNil() }

func refuse(answer rpc.RecordedMsg, why *rpc.JsonError) {
	fields := reflect.ValueOf(answer).Elem()
	fields.FieldByName("Result").SetZero()
	fields.FieldByName("Error").Set(reflect.ValueOf(why))
}
