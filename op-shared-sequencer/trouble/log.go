package trouble

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/log"
)

const (
	// quiet is after how long without it trouble is over: what repeats in each slot, or faster,
	// comes sooner.
	quiet = 10 * time.Second
	// remindFirst is after how long trouble that goes on is logged again; each time after twice as
	// long, up to remindLast.
	remindFirst, remindLast = time.Minute, time.Hour
	// maxOpen is how many kinds of trouble are followed at a time. Beyond that every record is logged.
	maxOpen = 512
)

// subjects are the attributes by which trouble with the same message differs. Upstream has one message for a reorg of L1
// and for a missed head, which must not hide it.
var subjects = []string{"chain", "operator", "leader", "peer", "reason", "l1", "file", "subscriber", "new_l1_head"}

// Once returns a log that has repeated trouble once when it begins, then rarely, and once when it
// is over, with the number of times. Trouble is a warning, or any record that names an error. It is
// the same when message, subject and error are, numbers aside.
func Once(l log.Logger) log.Logger {
	return log.NewLogger(&handler{to: l.Handler(), open: &openTrouble{byKey: map[string]*repeated{}}})
}

// handler passes records on.
type handler struct {
	to    slog.Handler
	about string // the log's own attributes
	open  *openTrouble
}

// openTrouble is shared by all logs that are made from one.
type openTrouble struct {
	mu      sync.Mutex
	byKey   map[string]*repeated
	checked time.Time // when it was last checked for trouble that is over
}

// repeated is trouble that has been logged.
type repeated struct {
	to       slog.Handler
	newest   slog.Record
	since    time.Time
	loggedAt time.Time
	remind   time.Duration // how long after loggedAt it is logged again
	times    int           // how often it came
	logged   int           // what the log says of that
}

// Unwrap lets the log's level be changed while it is in use.
func (h *handler) Unwrap() slog.Handler { return h.to }

func (h *handler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.to.Enabled(ctx, level)
}

func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	about := h.about
	for _, a := range attrs {
		about += "\n" + a.Key + "=" + a.Value.String()
	}
	return &handler{h.to.WithAttrs(attrs), about, h.open}
}

func (h *handler) WithGroup(name string) slog.Handler {
	return &handler{h.to.WithGroup(name), h.about + "\n" + name, h.open}
}

func (h *handler) Handle(ctx context.Context, r slog.Record) error {
	for _, ended := range h.open.takeEnded(r.Time) {
		if err := ended.log(ctx); err != nil {
			return err
		}
	}
	key, ok := h.key(&r)
	if !ok {
		return h.to.Handle(ctx, r)
	}
	due, ok := h.open.add(key, h.to, r)
	if !ok {
		return nil
	}
	return due.log(ctx)
}

// key is the same for the same trouble. It is false for a record of something else.
func (h *handler) key(r *slog.Record) (string, bool) {
	is := r.Level >= log.LevelWarn && r.Level < log.LevelCrit
	var key strings.Builder
	key.WriteString(r.Message)
	key.WriteString(h.about)
	r.Attrs(func(a slog.Attr) bool {
		switch {
		case (a.Key == "err" || a.Key == "error") && a.Value.Any() != nil:
			is = is || r.Level == log.LevelInfo
			key.WriteString("\n" + withoutNumbers(a.Value.String()))
		case slices.Contains(subjects, a.Key):
			key.WriteString("\n" + a.Key + "=" + a.Value.String())
		}
		return true
	})
	return key.String(), is
}

// withoutNumbers leaves out what differs between errors of the same kind: digits, and hashes.
func withoutNumbers(s string) string {
	var out strings.Builder
	inHash := false
	for i, c := range s {
		digit := c >= '0' && c <= '9'
		hexDigit := digit || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F')
		inHash = (inHash && hexDigit) || (c == 'x' && i > 0 && s[i-1] == '0')
		if !inHash && !digit {
			out.WriteRune(c)
		}
	}
	return out.String()
}

// add counts a record. It returns what is to be logged now, if anything is.
func (o *openTrouble) add(key string, to slog.Handler, r slog.Record) (repeated, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	t := o.byKey[key]
	if t == nil {
		t = &repeated{since: r.Time, loggedAt: r.Time, remind: remindFirst, logged: 1}
		if len(o.byKey) < maxOpen {
			o.byKey[key] = t
		}
	}
	t.to, t.newest = to, r
	t.times++
	if t.times == 1 {
		return *t, true
	}
	if r.Time.Sub(t.loggedAt) < t.remind {
		return repeated{}, false
	}
	t.loggedAt, t.logged, t.remind = r.Time, t.times, min(2*t.remind, remindLast)
	return *t, true
}

// takeEnded removes the trouble that is over. It returns what the log lacks of it.
func (o *openTrouble) takeEnded(now time.Time) (out []repeated) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now.Sub(o.checked) < time.Second {
		return nil
	}
	o.checked = now
	for key, t := range o.byKey {
		if now.Sub(t.newest.Time) < quiet {
			continue
		}
		delete(o.byKey, key)
		if t.times > t.logged {
			out = append(out, *t)
		}
	}
	return out
}

// log logs the newest record of the trouble, with its count if it came more than once.
func (t *repeated) log(ctx context.Context) error {
	r := t.newest.Clone()
	if t.times > 1 {
		r.AddAttrs(slog.Int("times", t.times), slog.Duration("during", t.newest.Time.Sub(t.since)))
	}
	return t.to.Handle(ctx, r)
}
