package rpc

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common/lru"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"golang.org/x/time/rate"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
)

// The cost of requests. One that only reads something costs 1.
const (
	costRead      = 1
	costSend      = 5 // the pool recovers signatures
	costSubscribe = 5
	costSimulate  = 20 // engines run transactions
)

// sources is how many addresses are remembered: those with the newest requests.
const sources = 4096

// limits has a token bucket for each IP address.
type limits struct {
	rate  rate.Limit
	burst int

	mu   sync.Mutex
	seen lru.BasicLRU[netip.Prefix, *rate.Limiter]
}

// tooMuch says which limit a request met. Some requests count as several.
func (l *limits) tooMuch(from netip.Prefix, cost int) string {
	counts := ""
	if cost > 1 {
		counts = fmt.Sprintf(", and this one counts as %d", cost)
	}
	return fmt.Sprintf("too many requests of %s: it may make %v a second, and %d at once%s: slow down", from, float64(l.rate), l.burst, counts)
}

// newLimits returns nil, which limits nothing, if there is no rate.
func newLimits(perSecond float64, burst int) *limits {
	if perSecond <= 0 {
		return nil
	}
	return &limits{rate: rate.Limit(perSecond), burst: max(burst, costSimulate), seen: lru.NewBasicLRU[netip.Prefix, *rate.Limiter](sources)}
}

// Admit refuses a request of an address that has made too many. Other handlers of the API's server use it too.
func (a *API) Admit(ctx context.Context, cost int) error {
	err := a.limits.admit(gethrpc.PeerInfoFromContext(ctx).RemoteAddr, cost, a.cfg.Now())
	if v, ok := ctx.Value(verdictKey{}).(*verdict); ok {
		v.refused.Store(err != nil && !v.admitted.Load())
		v.admitted.Store(v.admitted.Load() || err == nil)
	}
	if err == nil && cost > costRead {
		return a.inFlight.admit(ctx)
	}
	return err
}

// verdict says whether some calls of an HTTP request were admitted, and whether all were refused. They are
// made one after another.
type verdict struct{ admitted, refused atomic.Bool }

type verdictKey struct{}

// TooManyRequests is a middleware for the API's server. It gives a response the HTTP status 429 if Admit
// refused all its calls: clients then try again later. It sets no Retry-After: with that header, some
// clients would not increase the delay between their tries.
func TooManyRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" { // responses over a WebSocket have no status
			next.ServeHTTP(w, r)
			return
		}
		v := new(verdict)
		next.ServeHTTP(&statusWriter{ResponseWriter: w, verdict: v}, r.WithContext(context.WithValue(r.Context(), verdictKey{}, v)))
	})
}

type statusWriter struct {
	http.ResponseWriter
	verdict *verdict
	begun   bool
}

func (w *statusWriter) WriteHeader(status int) {
	if status == http.StatusOK && w.verdict.refused.Load() {
		status = http.StatusTooManyRequests
	}
	w.begun = true
	w.ResponseWriter.WriteHeader(status)
}

func (w *statusWriter) Write(data []byte) (int, error) {
	if !w.begun {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(data)
}

// Flush implements http.Flusher for the RPC server.
func (w *statusWriter) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }

// Unwrap implements the interface that http.ResponseController expects.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (l *limits) admit(remote string, cost int, now time.Time) error {
	if l == nil {
		return nil
	}
	from, ok := stream.Source(remote)
	if !ok {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	limiter, known := l.seen.Get(from)
	if !known {
		limiter = rate.NewLimiter(l.rate, l.burst)
		l.seen.Add(from, limiter)
	}
	if limiter.AllowN(now, cost) {
		return nil
	}
	return &Error{
		Code: CodeRate, Message: l.tooMuch(from, cost),
		Data: &ErrorData{Kind: "rate", Code: codeRateBefore},
	}
}
