package service

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/log"
	"golang.org/x/time/rate"
)

const (
	routineBurst = 20
	routineEvery = 3 * time.Minute
	routineKinds = 4096
	// failedCall begins the RPC server's warning. The method follows, which is the caller's choice.
	failedCall = "Served "
)

// SampleLog returns a log whose size depends neither on the number of blocks nor on that of failed RPC calls. Upstream logs
// a dozen lines at Info for each block, and a warning for each call. Of the lines of one kind, a few pass at once, and then
// one in some minutes. At the level Debug all pass. Harmless warnings become Info.
func SampleLog(l log.Logger) log.Logger {
	budgets := &routineBudgets{of: lru.NewBasicLRU[routineKind, *routineBudget](routineKinds)}
	return log.NewLogger(&routineHandler{Handler: l.Handler(), budgets: budgets})
}

type routineHandler struct {
	slog.Handler
	chain   string
	budgets *routineBudgets
}

// Unwrap lets admin_setLogLevel reach the handler that has the level.
func (h *routineHandler) Unwrap() slog.Handler { return h.Handler }

func (h *routineHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	chain := h.chain
	for _, a := range attrs {
		chain = chainOr(a, chain)
	}
	return &routineHandler{h.Handler.WithAttrs(attrs), chain, h.budgets}
}

func (h *routineHandler) WithGroup(name string) slog.Handler {
	return &routineHandler{h.Handler.WithGroup(name), h.chain, h.budgets}
}

func (h *routineHandler) Handle(ctx context.Context, r slog.Record) error {
	if isHarmless(&r) {
		r.Level = log.LevelInfo
		if !h.Enabled(ctx, r.Level) {
			return nil
		}
	}
	kind := routineKind{r.Message, h.chain}
	if r.Level != log.LevelInfo || h.Enabled(ctx, log.LevelDebug) {
		return h.Handler.Handle(ctx, r)
	}
	if strings.HasPrefix(r.Message, failedCall) {
		kind.message = failedCall
	}
	for a := range r.Attrs {
		kind.chain = chainOr(a, kind.chain)
	}
	skipped, ok := h.budgets.take(kind, r.Time)
	if !ok {
		return nil
	}
	if skipped > 0 {
		r = r.Clone()
		r.AddAttrs(slog.Int("skipped", skipped))
	}
	return h.Handler.Handle(ctx, r)
}

// chainOr returns the chain that an attribute names, by our key or by upstream's.
func chainOr(a slog.Attr, otherwise string) string {
	if a.Key == "chain" || a.Key == "chain_id" {
		return a.Value.String()
	}
	return otherwise
}

type routineKind struct{ message, chain string }

type routineBudget struct {
	lines   *rate.Limiter
	skipped int
}

type routineBudgets struct {
	mu sync.Mutex
	of lru.BasicLRU[routineKind, *routineBudget]
}

// take says whether a line passes, and how many of its kind did not since the last one.
func (b *routineBudgets) take(kind routineKind, now time.Time) (skipped int, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	budget, ok := b.of.Get(kind)
	if !ok {
		budget = &routineBudget{lines: rate.NewLimiter(rate.Every(routineEvery), routineBurst)}
		b.of.Add(kind, budget)
	}
	if !budget.lines.AllowN(now, 1) {
		budget.skipped++
		return 0, false
	}
	skipped = budget.skipped
	budget.skipped = 0
	return skipped, true
}
