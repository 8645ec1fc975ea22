package intake

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
)

const (
	// smallRequest holds the largest envelope. Parsing it takes no longer than recovering the signatures of a small bundle.
	smallRequest = 80 << 10
	// maxRequest is op-geth's limit for HTTP.
	maxRequest        = 5 << 20
	requestsPerSecond = 512 << 10
	// bytesPerCall of a large request count as one call in its address's rate limit.
	bytesPerCall = 16 << 10
	// minSigned is the length of the shortest string that is worth recovering a signature for.
	minSigned = 2 << 10

	maxWaiting = 32 << 20 // bytes of all requests that wait
	poll       = 50 * time.Millisecond
)

// Requests is the allowance for large requests. The RPC server makes several passes over a request before its method can
// refuse it, so the allowance comes before the server, and knows no methods.
type Requests struct {
	credit    *credit.Book
	now       func() time.Time
	limit     Limit
	allowance *rate.Limiter
	waiting   atomic.Int64 // bytes

	// How long a request may wait. A refusal ends a WebSocket with all its subscriptions, so those wait longer.
	httpWait, socketWait time.Duration
}

// Limit counts calls of a remote address, or says that it has made too many.
type Limit func(remote string, calls int) error

// NewRequests makes a full allowance.
func NewRequests(book *credit.Book, now func() time.Time, limit Limit) *Requests {
	return &Requests{
		credit: book, now: now, limit: limit, allowance: rate.NewLimiter(requestsPerSecond, maxRequest),
		httpWait: 3 * time.Second, socketWait: 15 * time.Second,
	}
}

// admit returns when a request of at most maxRequest bytes may be parsed, or with the reason why it may not.
func (in *Requests) admit(ctx context.Context, remote string, request []byte, wait time.Duration) error {
	size := len(request)
	if size <= smallRequest {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if err := in.await(ctx, size, func() error { return in.limit(remote, size/bytesPerCall) }); err != nil {
		return err
	}
	if in.allowance.AllowN(in.now(), size) {
		return nil
	}
	uncovered := size - in.cover(request)
	if uncovered <= smallRequest {
		return nil
	}
	refusal := fmt.Errorf("too many large requests have come, and its senders' credit does not cover %d of its bytes: send it again in some seconds", uncovered)
	return in.await(ctx, size, func() error {
		if in.allowance.AllowN(in.now(), uncovered) {
			return nil
		}
		return refusal
	})
}

// await tries until it succeeds, ctx ends, or too many bytes wait. Nothing is reserved, so whoever needs less gets it first.
func (in *Requests) await(ctx context.Context, size int, try func() error) error {
	err := try()
	if err == nil {
		return nil
	}
	defer in.waiting.Add(-int64(size))
	if in.waiting.Add(int64(size)) > maxWaiting {
		return err
	}
	for err != nil {
		select {
		case <-time.After(poll):
			err = try()
		case <-ctx.Done():
			return err
		}
	}
	return nil
}

// cover charges the long strings of a request, which are transactions in hex, to their senders' credit, and returns the bytes that
// this has covered. It stops at the first that is not, so credit pays for all its work but one signature.
// It is no parser: whatever a request hides from it needs the allowance.
func (in *Requests) cover(request []byte) (covered int) {
	for text := range bytes.SplitSeq(request, []byte{'"'}) {
		if len(text) < minSigned {
			continue
		}
		tx, err := hex.AppendDecode(nil, bytes.TrimPrefix(text, []byte("0x")))
		if err != nil {
			break
		}
		sender, ok := senderOf(tx)
		if !ok {
			break
		}
		uncovered := int(in.credit.Spend(credit.Requests, credit.Work{sender: uint64(len(text))}))
		covered += len(text) - uncovered
		if uncovered > 0 {
			break
		}
	}
	return covered
}
