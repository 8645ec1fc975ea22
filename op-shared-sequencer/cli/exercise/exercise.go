// Package exercise watches a running set, and measures how late slots are, who led and voted, and who
// missed a turn. The operator may have a part of the set stopped and started meanwhile. Then the report
// also says how long the set needed to recover. The package itself changes nothing.
package exercise

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
)

// Config says what an exercise does.
type Config struct {
	// Slots is how many slots are watched before Stop is called.
	Slots int
	// Stop and Start stop and start a part of the set. If both are nil, the exercise only watches.
	Stop, Start func(context.Context) error
	// Down is how long the part stays stopped.
	Down time.Duration
	// Recovery is how long the set may need after the start.
	Recovery time.Duration
	// Poll is the time between two questions to the operator. The measured times are as exact as this.
	Poll time.Duration
	// Take asks the operator.
	Take func(context.Context) (*overview.Overview, error)
	Now  func() time.Time
	// Sleep waits for a duration. It returns the context's error if that ends first.
	Sleep func(context.Context, time.Duration) error
	// Progress receives a short text when something happens. It is optional.
	Progress func(string)
}

// settled is how many slots in a row must have no new problem before the set counts as recovered.
const settled = 3

// patience is how long the set may make no slot before anything is stopped.
const patience = time.Minute

// observer collects what the operator answers.
type observer struct {
	cfg         Config
	first, last *overview.Overview
	answered    bool // the operator answered the last question
	unanswered  int
	slots       []seen                     // ascending
	problems    map[string]Problem         // by kind, with the last text
	lags        map[uint64][]time.Duration // by chain
}

// seen is a slot, and when all sequenced chains were first seen to have it.
type seen struct {
	slot uint64
	at   time.Time
}

// Run does the exercise. If it returns an error, the report covers the time before that.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	if cfg.Progress == nil {
		cfg.Progress = func(string) {}
	}
	w := &observer{cfg: cfg, problems: map[string]Problem{}, lags: map[uint64][]time.Duration{}}
	r := &Report{Began: cfg.Now().UTC(), PollMs: ms(cfg.Poll)}
	err := w.run(ctx, r)
	w.fill(r)
	r.Ended = cfg.Now().UTC()
	if err != nil {
		r.Error = err.Error()
	}
	return r, err
}

func (w *observer) run(ctx context.Context, r *Report) error {
	o, err := w.cfg.Take(ctx)
	if err != nil {
		return err
	}
	w.first = o
	w.note(o)
	w.cfg.Progress(fmt.Sprintf("watching %d slots", w.cfg.Slots))
	from := len(w.slots)
	err = w.until(ctx, func() (bool, error) {
		if n := len(w.slots); n > 0 && w.cfg.Now().Sub(w.slots[n-1].at) > patience {
			return false, fmt.Errorf("given up: no slot for %s%s", patience, w.reasons())
		}
		return len(w.slots)-from >= w.cfg.Slots, nil
	})
	if err != nil || w.cfg.Stop == nil {
		return err
	}
	r.Fault = new(Fault)
	return w.fault(ctx, r.Fault)
}

// fault stops a part of the set, starts it again, and waits until the set has recovered.
func (w *observer) fault(ctx context.Context, f *Fault) error {
	before := map[string]bool{}
	for _, p := range w.last.Problems {
		before[p.Kind] = true
	}
	last := max(0, len(w.slots)-1)
	defer func() { f.measure(w.slots[last:]) }()
	w.cfg.Progress("stopping")
	stopped := w.cfg.Now()
	if err := w.cfg.Stop(ctx); err != nil {
		return fmt.Errorf("the command that stops failed, nothing was started: %w", err)
	}
	f.StopMs = ms(w.cfg.Now().Sub(stopped))
	down := w.cfg.Now().Add(w.cfg.Down)
	watched := w.until(ctx, func() (bool, error) { return !w.cfg.Now().Before(down), nil })
	// What was stopped is started even if the user interrupts the exercise.
	w.cfg.Progress("starting")
	started := w.cfg.Now()
	f.DownMs = ms(started.Sub(stopped))
	if err := w.cfg.Start(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("the command that starts failed, what was stopped may still be down: %w", err)
	}
	f.StartMs = ms(w.cfg.Now().Sub(started))
	if watched != nil {
		return watched
	}
	healthy := len(w.slots) // index of the first slot since which there is no new problem
	err := w.until(ctx, func() (bool, error) {
		if !w.recovered(before) {
			healthy = len(w.slots)
		}
		if len(w.slots)-healthy >= settled {
			return true, nil
		}
		if w.cfg.Now().Sub(started) > w.cfg.Recovery {
			return false, fmt.Errorf("given up: the set is not as well as before, %s after the start%s", w.cfg.Recovery, w.reasons())
		}
		return false, nil
	})
	if err == nil {
		f.Recovered, f.RecoveryMs = true, ms(max(0, w.slots[healthy].at.Sub(started)))
	}
	return err
}

// recovered says whether the last slot is on time and there are only the problems from before.
func (w *observer) recovered(before map[string]bool) bool {
	if !w.answered || len(w.slots) == 0 {
		return false
	}
	for _, p := range w.last.Problems {
		if !before[p.Kind] {
			return false
		}
	}
	last := time.Unix(int64(w.slots[len(w.slots)-1].slot), 0)
	return w.cfg.Now().Sub(last) <= 2*w.period()
}

// reasons lists the present problems, for the end of an error.
func (w *observer) reasons() string {
	if !w.answered {
		return ": the operator does not answer"
	}
	var b strings.Builder
	for _, p := range w.last.Problems {
		b.WriteString("; " + p.Text)
	}
	return b.String()
}

// period is the time between two slots. It is the shortest one that was seen, because slots may be
// missing.
func (w *observer) period() time.Duration {
	var p uint64
	for i := 1; i < len(w.slots); i++ {
		if d := w.slots[i].slot - w.slots[i-1].slot; p == 0 || d < p {
			p = d
		}
	}
	return time.Duration(max(p, 1)) * time.Second
}

// until asks the operator again and again until the condition is true.
func (w *observer) until(ctx context.Context, done func() (bool, error)) error {
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := w.cfg.Sleep(ctx, w.cfg.Poll); err != nil {
			return err
		}
		o, err := w.cfg.Take(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		w.answered = err == nil
		if !w.answered {
			w.unanswered++
			continue
		}
		w.note(o)
	}
}

// note evaluates an answer.
func (w *observer) note(o *overview.Overview) {
	now := w.cfg.Now()
	w.last, w.answered = o, true
	for _, p := range o.Problems {
		w.problems[p.Kind] = Problem{p.Text, w.problems[p.Kind].Seen + 1}
	}
	common := uint64(0) // the last slot that all sequenced chains have
	for _, c := range o.Chains {
		w.lags[c.ChainID] = append(w.lags[c.ChainID], max(0, now.Sub(time.Unix(int64(c.Unsafe.Timestamp), 0))))
		if c.Ready && (common == 0 || c.LastSlot < common) {
			common = c.LastSlot
		}
	}
	n := len(w.slots)
	if common == 0 || n > 0 && w.slots[n-1].slot >= common {
		return // there is no new slot; after an L1 reorg the chains may even go back
	}
	// There may be several new slots since the last question.
	if n > 1 {
		for s := w.slots[n-1].slot + uint64(w.period().Seconds()); s < common; s += uint64(w.period().Seconds()) {
			w.slots = append(w.slots, seen{s, now})
		}
	}
	w.slots = append(w.slots, seen{common, now})
	w.cfg.Progress(fmt.Sprintf("slot %d, %d seen", common, len(w.slots)))
}
