package gateway

import (
	"context"
	"encoding/json"
	"io"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
)

const filterChanges = "eth_getFilterChanges"

// usualChanges is how much of a filter's changes never waits for room. A poll that waits in vain loses its filter.
const usualChanges = 1 << 20

// streamed are the methods with large answers that the gateway does not look into. They are streamed only to a single HTTP
// request. In a batch or on a WebSocket they are part of one message, and have to be held.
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

// heldAnswers counts a chain's answers, from the client's first bytes until users have taken them.
type heldAnswers struct {
	*ration.Answers
	largest int // of one answer
	// overdraft is full while a filter's changes go beyond the limits. They cannot be asked for again.
	overdraft chan struct{}
}

func newHeldAnswers(most int, terms ration.Terms) *heldAnswers {
	return &heldAnswers{Answers: ration.NewAnswers(most, terms), largest: most / 2, overdraft: make(chan struct{}, 1)}
}

// readRest completes an answer within asking, for a user's call that lasts as long as ctx. It counts the bytes only meanwhile:
// the server's recorder counts what the user gets.
func (h *heldAnswers) readRest(asking, ctx context.Context, method string, start []byte, rest io.Reader) ([]byte, error) {
	claim := h.Claim(ctx)
	defer claim.Release()
	claim.Overdraw(len(start))
	parts, overdrawn := [][]byte{start}, false
	defer func() {
		if overdrawn {
			ration.AfterCall(ctx, func() { <-h.overdraft })
		}
	}()
	for len(parts[len(parts)-1]) == ration.SmallAnswer {
		var refusal error
		switch size := len(parts) * ration.SmallAnswer; {
		case method == filterChanges && size < usualChanges:
			claim.Overdraw(ration.SmallAnswer)
		case size >= h.largest:
			refusal = ethrpc.TooLarge(method, int64(h.largest))
		default:
			refusal = claim.Grow(ration.SmallAnswer)
		}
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
		part, err := readPart(rest)
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	return slices.Concat(parts...), nil
}

// readPart returns less than a small answer only at the end.
func readPart(answer io.Reader) ([]byte, error) {
	return io.ReadAll(io.LimitReader(answer, ration.SmallAnswer))
}
