// Package overload sends an operator more honest load than it can serve. Thousands of wallets send the benchmarks' real
// workload through its gateways: at half its capacity, at three times that, and at half again until it has recovered.
package overload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/target"
)

// Traders is how many the node needs. Each is a user of both chains.
const Traders = 4000

const (
	// slice is the time of one line of progress, and of one step of the search for the capacity.
	slice = 5 * time.Second
	// halfTime is that of the first phase. The last one takes as long at least.
	halfTime, mostRecovery = 2 * slice, 6 * slice
	// warmUpRate is well below what one core sustains.
	warmUpRate = 150
	// drainTime is for how long accepted transactions may still wait once the load has ended.
	drainTime = time.Minute
	// late is when a block or an answer is late.
	late = time.Second
)

// Config says what is offered.
type Config struct {
	Capacity float64       // transactions a second; 0: it is found first
	Lasts    time.Duration // the overload
	Out      io.Writer     // progress
}

type run struct {
	Config
	*crowd
	watch *target.Watch
	began time.Time
}

// Run returns a report also if the node has broken down.
func Run(ctx context.Context, n *target.Node, cfg Config) *Report {
	r := &run{Config: cfg, crowd: newCrowd(n), watch: n.Watch(ctx), began: time.Now()}
	defer r.watch.Stop()
	rep := &Report{Capacity: cfg.Capacity, Given: cfg.Capacity > 0}
	var err error
	if !rep.Given {
		r.offerFor(ctx, warmUpRate, halfTime) // or the first rate would fail for cold caches
		rep.Capacity, err = search(func(rate float64) (bool, error) { return r.sustains(ctx, rate) })
		generator.Sleep(ctx, slice) // the search has overloaded the node too
	}
	if err == nil {
		r.phases(ctx, rep)
	}
	if err := errors.Join(err, ctx.Err()); err != nil {
		rep.Broken = err.Error()
	}
	rep.Accepted, rep.Lost = r.missing()
	rep.Health = r.watch.Since(r.began)
	return rep
}

func (r *run) phases(ctx context.Context, rep *Report) {
	users, giveUp := context.WithCancel(ctx)
	defer giveUp()
	began := r.mark()
	r.offerFor(users, rep.Capacity/2, halfTime)
	rep.Half = r.since(began)

	began = r.mark()
	r.offerFor(users, 3*rep.Capacity, r.Lasts)
	rep.Over = r.since(began)
	rep.Over.Goodput = r.watch.Rate(began.at.Add(r.node.BlockTime), time.Now()) // the first block has some of the lower rate

	began = r.mark()
	for offered := time.Duration(0); offered < halfTime || !rep.Recovered && offered < mostRecovery; offered += slice {
		from := time.Now()
		last := r.offerFor(users, rep.Capacity/2, slice)
		rep.Recovered = r.allPromptSince(from) && last.Health.Latest <= late.Seconds()
	}
	rep.After = r.since(began)
	r.endSends(ctx, giveUp)
	rep.BlocksBack, rep.SendsBack = r.recovery(began.at)
	_ = r.drain(ctx) // what is left counts as lost
}

// mark is the beginning of a Phase.
type mark struct {
	at                    time.Time
	begun, ended, retries int
}

func (r *run) mark() mark { return mark{time.Now(), r.begun, len(r.sends()), int(r.retries.Load())} }

func (r *run) since(m mark) Phase {
	p := Phase{
		Offered: float64(r.begun-m.begun) / time.Since(m.at).Seconds(), Goodput: r.watch.Rate(m.at, time.Now()),
		Retries: int(r.retries.Load()) - m.retries, Health: r.watch.Since(m.at),
	}
	counts := map[outcome]int{}
	for _, s := range r.sends()[m.ended:] {
		counts[s.outcome]++
	}
	p.Accepted, p.Refused, p.Unanswered = counts[accepted], counts[refused], counts[unanswered]
	return p
}

// offerFor prints each slice, and returns the last one.
func (r *run) offerFor(ctx context.Context, rate float64, d time.Duration) (last Phase) {
	for ; d > 0 && ctx.Err() == nil; d -= slice {
		began := r.mark()
		r.offer(ctx, rate, min(d, slice))
		last = r.since(began)
		fmt.Fprintf(r.Out, "%4.0f s  %s\n", time.Since(r.began).Seconds(), last)
	}
	return last
}

// endSends leaves the last sends the time for a prompt answer. Ethers would go on for minutes with those that were refused.
func (r *run) endSends(ctx context.Context, giveUp func()) {
	generator.Sleep(ctx, late)
	giveUp()
	r.sending.Wait()
}

func (s send) prompt() bool { return s.outcome == accepted && s.ended.Sub(s.began) <= late }

// allPromptSince says that sends have begun since some time, and that all which have ended were prompt. Older ones say nothing of
// the node: ethers pauses for longer after each refusal.
func (r *run) allPromptSince(from time.Time) bool {
	recent := slices.DeleteFunc(slices.Clone(r.sends()), func(s send) bool { return s.began.Before(from) })
	return len(recent) > 0 && !slices.ContainsFunc(recent, func(s send) bool { return !s.prompt() })
}

// recovery returns Report.BlocksBack and SendsBack.
func (r *run) recovery(from time.Time) (blocks, sends float64) {
	for _, h := range r.node.Heads.Heads() {
		if h.Late() > late {
			blocks = max(blocks, h.Seen.Sub(from).Seconds())
		}
	}
	for _, s := range r.sends() {
		if !s.prompt() {
			sends = max(sends, s.began.Sub(from).Seconds())
		}
	}
	return blocks, sends
}

// missing counts the accepted transactions, and those of them that no block has.
func (r *run) missing() (all, missing int) {
	for _, s := range r.sends() {
		if s.outcome != accepted {
			continue
		}
		all++
		if _, ok := r.watch.Included(s.hash); !ok {
			missing++
		}
	}
	return all, missing
}

// drain waits until blocks are on time, and have all that was accepted.
func (r *run) drain(ctx context.Context) error {
	return devnet.Within(ctx, drainTime, func(ctx context.Context) error {
		return devnet.WaitFor(ctx, "the accepted transactions to be in blocks, and those on time", func(context.Context) (bool, error) {
			_, missing := r.missing()
			return missing == 0 && r.watch.Latest(time.Now()) <= late, nil
		})
	})
}

// sustains says that no block is late at a rate, and that nearly all sends are accepted promptly and included soon.
func (r *run) sustains(ctx context.Context, rate float64) (bool, error) {
	const least = 0.95
	users, giveUp := context.WithCancel(ctx)
	defer giveUp()
	began := r.mark()
	r.offerFor(users, rate, slice)
	r.endSends(ctx, giveUp)
	if err := r.drain(ctx); err != nil {
		return false, fmt.Errorf("after %.0f transactions a second: %w", rate, err)
	}
	served := 0
	for _, s := range r.sends()[began.ended:] {
		if at, _ := r.watch.Included(s.hash); s.prompt() && at.Sub(s.began) <= 2*r.node.BlockTime+late {
			served++
		}
	}
	return float64(served) >= least*rate*slice.Seconds() && r.watch.Latest(began.at) <= late, nil
}

// search returns the highest rate that is sustained, to about 6 %. It moves by a half until it has one rate on each side.
func search(sustains func(rate float64) (bool, error)) (float64, error) {
	const first, step, finest, lowest = 500.0, 1.5, 1.06, 20.0
	held, failed := 0.0, math.Inf(1)
	for rate := first; failed > held*finest; {
		ok, err := sustains(rate)
		if !ok && err == nil { // a batch that is derived, or the host, can take a few seconds from any rate
			ok, err = sustains(rate)
		}
		if err != nil {
			return 0, fmt.Errorf("finding the capacity: %w", err)
		}
		if ok {
			held = rate
		} else {
			failed = rate
		}
		switch {
		case failed < lowest:
			return 0, fmt.Errorf("not even %.0f transactions a second are sustained: the machine may have other work", failed)
		case held == 0:
			rate /= step
		case math.IsInf(failed, 1):
			rate *= step
		default:
			rate = math.Sqrt(held * failed)
		}
	}
	return held, nil
}
