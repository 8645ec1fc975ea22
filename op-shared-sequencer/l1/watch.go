// Package l1 is what an operator knows of L1. Slots go on with it while L1 does not answer: each
// of them waits for a short time, and not at all once it is known that there is no answer.
package l1

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// ErrSilent means that L1 did not answer, or not in time.
var ErrSilent = errors.New("L1 does not answer")

// isAnswer says whether a call has a result. That L1 does not have a block is one, and so is what
// upstream's origin selector finds wrong with L1's blocks.
func isAnswer(err error) bool {
	return err == nil || errors.Is(err, ethereum.NotFound) || errors.Is(err, sequencing.ErrInvalidL1Origin) ||
		errors.Is(err, sequencing.ErrNextL1OriginOrphaned) || errors.Is(err, sequencing.ErrNextL1OriginRequired)
}

// isAlive says whether somebody answered, even if only to say that he cannot tell.
func isAlive(err error) bool {
	var said rpc.Error
	return isAnswer(err) || errors.As(err, &said)
}

// Watch knows whether L1 answers. All chains of an operator share it.
type Watch struct {
	name     string
	clock    clock.Clock
	log      log.Logger
	troubles *trouble.Book
	// oneThread: a simulation makes all calls in one thread. None of them hangs, and nobody runs Run.
	oneThread bool

	silent atomic.Bool
	doubt  chan struct{} // a call has failed
}

// NewWatch makes a watch. name is L1's for people, without credentials.
func NewWatch(name string, clk clock.Clock, l log.Logger, troubles *trouble.Book, oneThread bool) *Watch {
	return &Watch{name: name, clock: clk, log: l, troubles: troubles, oneThread: oneThread, doubt: make(chan struct{}, 1)}
}

// How often L1 is asked for a sign of life, and how long it has for it. Slots rarely need a call
// of their own, so that they would not notice.
const (
	checkAnswering = 5 * time.Second
	checkSilent    = 500 * time.Millisecond
	aliveTime      = 2 * time.Second
	// silentTime is how long a slot waits for what may need no call, while there is no answer to any.
	silentTime = 5 * time.Millisecond
)

// Run asks L1 for signs of life until ctx ends. source is L1 as some driver has it, nil while none runs.
func (w *Watch) Run(ctx context.Context, source func() sequencing.L1Blocks) {
	for ctx.Err() == nil {
		if from := source(); from != nil {
			asked, cancel := context.WithTimeout(ctx, aliveTime)
			_, err := from.L1BlockRefByHash(asked, common.Hash{}) // by hash: blocks by number may come from a cache
			cancel()
			if ctx.Err() != nil {
				return
			}
			w.heard(err)
		}
		next := checkAnswering
		if w.silent.Load() {
			next = checkSilent
		}
		timer := w.clock.NewTimer(next)
		select {
		case <-timer.Ch():
		case <-w.doubt:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// heard notes whether L1 answered a call.
func (w *Watch) heard(err error) {
	answers := isAlive(err)
	w.silent.Store(!answers)
	if !w.troubles.Answered(w.name, answers) {
		return
	}
	if answers {
		w.log.Info("L1 answers again", "l1", w.name)
	} else {
		w.log.Warn("L1 does not answer: deposits and safe heads wait", "l1", w.name, "err", err)
	}
}

// Silent says whether L1 is known not to answer.
func (w *Watch) Silent() bool { return w.silent.Load() }

// askAgain has L1 asked for a sign of life at once.
func (w *Watch) askAgain() {
	select {
	case w.doubt <- struct{}{}:
	default:
	}
}

// Ask makes a call that a slot of a chain with the given block time waits for, and gives up in time for the slot.
func Ask[T any](ctx context.Context, w *Watch, blockTime uint64, call func(ctx context.Context) (T, error)) (T, error) {
	limit := answerTime(blockTime)
	if w.silent.Load() {
		limit = silentTime
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if !w.oneThread {
		call = endsWithContext(call)
	}
	out, err := call(limited)
	if isAnswer(err) || ctx.Err() != nil {
		return out, err
	}
	if limited.Err() != nil && !w.oneThread { // else nobody would find out that it is back
		w.silent.Store(true) // until Run knows better
	}
	w.askAgain()
	return out, fmt.Errorf("%w: %w", ErrSilent, err)
}

// endsWithContext has a call end with its context, also if it waits for a lock: the driver's event loop holds
// that of upstream's origin selector while it asks L1.
func endsWithContext[T any](call func(ctx context.Context) (T, error)) func(ctx context.Context) (T, error) {
	type result struct {
		out T
		err error
	}
	return func(ctx context.Context) (T, error) {
		done := make(chan result, 1)
		go func() {
			out, err := call(ctx)
			done <- result{out, err}
		}()
		select {
		case r := <-done:
			return r.out, r.err
		case <-ctx.Done():
			var none T
			return none, ctx.Err()
		}
	}
}

// answerTime is how long a slot waits for an answer of L1: what it does next has to fit into the rest.
func answerTime(blockTime uint64) time.Duration { return time.Duration(blockTime) * time.Second / 2 }
