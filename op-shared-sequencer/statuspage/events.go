package statuspage

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// update is a message to a client: everything, or what has changed since a version.
type update struct {
	Version string `json:"version"`
	Full    bool   `json:"full"`
	Now     int64  `json:"now"`
	// Last is when the newest subblock was committed, 0 if none was since the start.
	Last        int64             `json:"last"`
	SlotSeconds uint64            `json:"slotSeconds"`
	PerSlot     int               `json:"subblocksPerSlot"`
	Keep        int               `json:"keep"`
	Slots       []json.RawMessage `json:"slots"`
	Status      *status           `json:"status,omitempty"`
	Faults      []fault           `json:"faults"`
	Bundles     []bundle          `json:"bundles"`
}

// message returns the update for a client that has everything up to since, nil if there is nothing newer.
// It also returns the update's version, and a channel that is closed when there is more. If since is of
// another process, or empty, the update has everything.
func (p *Page) message(since string) (data []byte, version string, changed <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	process, number, _ := strings.Cut(since, ".")
	have, err := strconv.ParseUint(number, 10, 64)
	full := process != p.process || err != nil || have > p.version
	if full {
		have = 0
	}
	version = p.process + "." + strconv.FormatUint(p.version, 10)
	if !full && have == p.version {
		return nil, version, p.changed
	}
	u := update{
		Version: version, Full: full, Now: p.cfg.Clock.Now().UnixMilli(), SlotSeconds: p.cfg.SlotSeconds, PerSlot: cmp.Or(p.perSlot, p.cfg.Subblocks),
		Keep: p.cfg.Slots, Slots: []json.RawMessage{}, Faults: []fault{}, Bundles: []bundle{},
	}
	if !p.lastCommit.IsZero() {
		u.Last = p.lastCommit.UnixMilli()
	}
	for _, s := range p.slots {
		if s.version <= have {
			continue
		}
		if s.encoded == nil {
			s.encoded = encode(s)
		}
		u.Slots = append(u.Slots, s.encoded)
	}
	if p.status != nil && p.status.version > have {
		u.Status = p.status
	}
	for _, f := range p.faults {
		if f.version > have {
			u.Faults = append(u.Faults, *f)
		}
	}
	for _, b := range p.bundles {
		if b.version > have {
			u.Bundles = append(u.Bundles, *b)
		}
	}
	return encode(u), version, p.changed
}

func encode(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil { // cannot happen: all types of the page have a JSON form
		panic(err)
	}
	return data
}

// events streams changes to a client until it goes, or does not read.
func (p *Page) events(w http.ResponseWriter, r *http.Request) {
	if p.clients.Add(1) > int64(p.cfg.Clients) {
		p.clients.Add(-1)
		w.Header().Set("Retry-After", "15")
		http.Error(w, fmt.Sprintf("%d clients are already connected: try again later, or read /api/snapshot.", p.cfg.Clients), http.StatusServiceUnavailable)
		return
	}
	defer p.clients.Add(-1)
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would buffer events
	if r.Method == http.MethodHead {
		return
	}
	since := r.Header.Get("Last-Event-ID") // a browser sets it when it connects again
	if since == "" {
		since = r.URL.Query().Get("since")
	}
	out := http.NewResponseController(w)
	// The server's read timeout is for requests, and would end the stream.
	if err := out.SetReadDeadline(time.Time{}); err != nil {
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(p.rootCtx, cancel)()
	p.stream(ctx, since, func(format string, args ...any) bool {
		if err := out.SetWriteDeadline(time.Now().Add(p.cfg.Write)); err != nil {
			return false
		}
		if _, err := fmt.Fprintf(w, format, args...); err != nil {
			return false
		}
		return out.Flush() == nil
	})
}

// stream sends everything that is newer than a version, until ctx ends or send fails.
func (p *Page) stream(ctx context.Context, since string, send func(format string, args ...any) bool) {
	if !send("retry: 2000\n\n") {
		return
	}
	beat, pace := time.NewTimer(p.cfg.Beat), time.NewTimer(0)
	defer beat.Stop()
	defer pace.Stop()
	for {
		select { // changes within this time are sent together
		case <-pace.C:
		case <-ctx.Done():
			return
		}
		data, version, changed := p.message(since)
		if data != nil {
			if !send("id: %s\ndata: %s\n\n", version, data) {
				return
			}
			since = version
		}
		beat.Reset(p.cfg.Beat)
		select {
		case <-changed:
		case <-beat.C:
			if !send("event: beat\ndata: %d\n\n", p.cfg.Clock.Now().UnixMilli()) {
				return
			}
		case <-ctx.Done():
			return
		}
		pace.Reset(p.cfg.Pace)
	}
}
