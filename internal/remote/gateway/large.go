package gateway

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"sync/atomic"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
)

// A large answer to a single HTTP request is streamed. In a batch or on a WebSocket it is part of one message, and has to be held.
const (
	smallAnswer = 1 << 20
	// maxHeld bounds the bytes of a chain's large answers. One may have half of that.
	maxHeld = 128 << 20
)

const filterChanges = "eth_getFilterChanges"

// streamed are the methods with large answers that the gateway does not look into.
var streamed = []string{
	"eth_getLogs", filterChanges, "eth_getFilterLogs", "eth_getBlockReceipts", "eth_getBlockByNumber", "eth_getBlockByHash",
	"debug_traceBlockByNumber", "debug_traceBlockByHash",
}

// streamTo returns the user who can take the client's response as it is, or nil, and the ID to ask the client with.
func streamTo(ctx context.Context, method string) (*exchange, json.RawMessage) {
	x := exchangeOf(ctx)
	if x == nil || x.batch || len(x.id) == 0 {
		return nil, json.RawMessage("1")
	}
	if x.method != method || !slices.Contains(streamed, method) {
		return nil, json.RawMessage("1")
	}
	return x, x.id
}

// heldAnswers counts the large answers that users have yet to take.
type heldAnswers struct {
	most int64
	size atomic.Int64
	// overdraft is full while a filter's changes go beyond the limits. They cannot be asked for again.
	overdraft chan struct{}
}

func newHeldAnswers(most int64) *heldAnswers {
	return &heldAnswers{most: most, overdraft: make(chan struct{}, 1)}
}

// readRest completes an answer within asking. It counts until ctx ends. The RPC server ends that once it has written its own.
func (h *heldAnswers) readRest(asking, ctx context.Context, method string, start []byte, rest io.Reader) ([]byte, error) {
	var counted int64
	parts, overdrawn := [][]byte{start}, false
	defer func() {
		afterCall(ctx, func() {
			h.size.Add(-counted)
			if overdrawn {
				<-h.overdraft
			}
		})
	}()
	for len(parts[len(parts)-1]) == smallAnswer {
		counted += smallAnswer
		refusal := h.check(method, counted, h.size.Add(smallAnswer))
		if refusal != nil && method != filterChanges {
			return nil, refusal
		}
		if refusal != nil && !overdrawn {
			select {
			case h.overdraft <- struct{}{}:
				overdrawn = true
			case <-asking.Done(): // the same batch may have it
				return nil, asking.Err()
			}
		}
		part, err := io.ReadAll(io.LimitReader(rest, smallAnswer))
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	return slices.Concat(parts...), nil
}

func (h *heldAnswers) check(method string, one, all int64) error {
	switch {
	case one >= h.most/2:
		return ethrpc.TooLarge(method, h.most/2)
	case all > h.most:
		return tryAgain(kindUnknown, client.CodeBusy, "busy: this node holds too many large answers; try again, or ask in a single HTTP request")
	}
	return nil
}

// afterCall runs f when a user's call has ended, or at once for the gateway's own.
func afterCall(ctx context.Context, f func()) {
	if ctx.Done() == nil {
		f()
		return
	}
	context.AfterFunc(ctx, f)
}
