// Package pulse tells a server that hangs from one that works on a long call. When a call is slow, it asks the server something
// trivial. If that gets no answer either, all calls fail at once until it does.
package pulse

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

// ErrSilent says that a server answers nothing.
var ErrSilent = errors.New("it does not answer")

// pingTime is when a ping is made anew: its own connection may be all that hangs.
const pingTime = 10 * time.Second

// Watch guards the calls of one server. It pings only because of a slow call.
type Watch struct {
	running  context.Context
	clock    clock.Clock
	patience time.Duration
	ping     func(context.Context)

	pinging atomic.Bool
	spell   atomic.Pointer[spell]
}

// spell is a time in which the server answers. It has ended while the server is silent.
type spell struct {
	context.Context
	end context.CancelFunc
}

// New makes a Watch that gives a silent server up after some patience. ping returns when it has any answer, even a refusal, or
// when its context ends. Pings end with running.
func New(running context.Context, c clock.Clock, patience time.Duration, ping func(context.Context)) *Watch {
	w := &Watch{running: running, clock: c, patience: patience, ping: ping}
	w.beginSpell()
	return w
}

func (w *Watch) beginSpell() {
	ctx, end := context.WithCancel(context.Background())
	w.spell.Store(&spell{ctx, end})
}

// Do makes a call. It fails with ErrSilent if the server is silent, or falls silent meanwhile.
func (w *Watch) Do(ctx context.Context, call func(context.Context) error) error {
	spell := w.spell.Load()
	if spell.Err() != nil {
		return ErrSilent
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(spell.Context, cancel)()
	slow := w.clock.AfterFunc(w.patience/5, func() { go w.check() })
	defer slow.Stop()
	err := call(ctx)
	if err != nil && spell.Err() != nil {
		return ErrSilent
	}
	return err
}

func (w *Watch) check() {
	if w.pinging.Swap(true) {
		return
	}
	defer w.pinging.Store(false)
	silence := w.clock.AfterFunc(w.patience*4/5, w.spell.Load().end)
	for answered := false; !answered && w.running.Err() == nil; {
		ctx, cancel := context.WithTimeout(w.running, pingTime)
		w.ping(ctx)
		answered = ctx.Err() == nil
		cancel()
	}
	if !silence.Stop() {
		w.beginSpell()
	}
}
