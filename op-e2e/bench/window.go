package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

// warmUp is for how many seconds a load runs before it is measured: stock includes a transaction up to two seconds later.
const warmUp = 3

// window is what a system did from one block of each chain to a later one.
type window struct {
	used      usage                   // CPU of the window, memory at its end
	stages    map[string]float64      // mean ms for a slot
	last      map[uint64]history.Head // by chain
	late      []time.Duration         // of each block
	sizes     []float64               // of each block, in Mgas
	lostSoFar float64                 // rounds, since the set began
	missed    int                     // blocks that came over a block time after their timestamp

	blocks, txs, mgas float64
	rate              float64 // transactions a second
	full              float64 // mean percentage of the gas limit, in gas or in DA footprint, whichever is more
}

// cpuPer is in milliseconds.
func (w *window) cpuPer(n float64) float64 { return w.used.CPU.Seconds() * 1000 / max(1, n) }

func (w *window) mgasPerCPU() float64 { return w.mgas / max(w.used.CPU, time.Millisecond).Seconds() }

// tally sums up the heads that followed some others. counts are their transactions.
func tally(before, within history.Heads, counts []int) *window {
	w := &window{last: map[uint64]history.Head{}, stages: map[string]float64{}, blocks: float64(len(within))}
	from, txs := map[uint64]history.Head{}, map[uint64]float64{}
	for _, b := range before {
		from[b.Chain] = b
	}
	for i, b := range within {
		w.last[b.Chain] = b
		txs[b.Chain] += float64(counts[i])
		w.mgas += float64(b.Header.GasUsed) / 1e6
		w.full += 100 * float64(max(b.Header.GasUsed, *b.Header.BlobGasUsed)) / float64(b.Header.GasLimit) / w.blocks // the field's use since Jovian
		w.sizes = append(w.sizes, float64(b.Header.GasUsed)/1e6)
		w.late = append(w.late, b.Late())
		if b.Late() > blockTime {
			w.missed++
		}
	}
	for chain, last := range w.last {
		// Neither falling behind the clock nor catching up with it raises the rate.
		seconds := max(last.Seen.Sub(from[chain].Seen).Seconds(), float64(last.Time-from[chain].Time))
		w.txs += txs[chain]
		w.rate += txs[chain] / seconds
	}
	return w
}

// during measures a system for some seconds, from its next blocks on. name is that of the profile.
func (s *system) during(ctx context.Context, name string, seconds int) (*window, error) {
	staged, err := stages(ctx, s.metrics)
	if err != nil {
		return nil, err
	}
	before, used, err := s.usageAfter(ctx, time.Now())
	if err != nil {
		return nil, err
	}
	var profiling errgroup.Group
	for program := range s.pprof {
		profiling.Go(func() error { return s.profile(ctx, program, name, seconds) })
	}
	all, usedNow, err := s.usageAfter(ctx, time.Now().Add(time.Duration(seconds)*time.Second-blockTime/2))
	if err := errors.Join(err, profiling.Wait()); err != nil {
		return nil, err
	}
	stagedNow, err := stages(ctx, s.metrics)
	counts, unread := s.heads.read(ctx, all)
	if err := errors.Join(err, unread); err != nil {
		return nil, err
	}
	w := tally(before, all[len(before):], counts[len(before):])
	w.lostSoFar = stagedNow.lostRounds
	w.used = usedNow.since(used)
	for stage, sum := range stagedNow.seconds {
		w.stages[stage] = sig(1000 * (sum - staged.seconds[stage]) / max(1, stagedNow.slots-staged.slots))
	}
	if s.profiles != "" { // a CPU profile does not show what waits
		text := fmt.Appendf(nil, "%.2f cores, ms for a slot: %v\n", w.used.CPU.Seconds()/float64(seconds), w.stages)
		return w, writeProfile(s.profiles, s.name+" "+name+".txt", text)
	}
	return w, nil
}

// settle gives the processes some time for what they do once after their start, such as loading KZG parameters.
func (s *system) settle(ctx context.Context) error {
	const idle, patience = 300 * time.Millisecond, 20 // CPU time in a slot; slots
	var before usage
	for range patience {
		_, now, err := s.usageAfter(ctx, time.Now())
		if err != nil || now.since(before).CPU < idle {
			return err
		}
		before = now
	}
	return nil
}

// usageAfter reads the usage at the first blocks after a moment.
func (s *system) usageAfter(ctx context.Context, moment time.Time) (history.Heads, usage, error) {
	all, err := s.heads.after(ctx, moment)
	if err != nil {
		return nil, usage{}, err
	}
	used, err := usageOf(s.pids()...)
	return all, used, err
}

// under measures a system while some senders run, after a warm-up. Their context ends with the window.
func (s *system) under(ctx context.Context, name string, seconds int, senders []func(context.Context) error) (*window, error) {
	return s.underAfter(ctx, warmUp*time.Second, name, seconds, senders)
}

// underAfter is under with another warm-up.
func (s *system) underAfter(ctx context.Context, warmUp time.Duration, name string, seconds int, senders []func(context.Context) error) (*window, error) {
	ctx, fail := context.WithCancelCause(ctx)
	var group sync.WaitGroup
	defer group.Wait()
	defer fail(nil)
	for _, run := range senders {
		group.Go(func() {
			if err := run(ctx); err != nil {
				fail(err)
			}
		})
	}
	generator.Sleep(ctx, warmUp-blockTime/2)
	w, err := s.during(ctx, name, seconds)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, cmp.Or(context.Cause(ctx), err))
	}
	return w, nil
}

// underAll is under for a load that lasts for the warm-up and the window, and is sent to its end. It starts at a block, so
// that the window ends when the load does.
func (s *system) underAll(ctx context.Context, name string, seconds int, sendAll func() error) (*window, error) {
	if _, err := s.heads.after(ctx, time.Now()); err != nil {
		return nil, err
	}
	var sending errgroup.Group
	sending.Go(sendAll)
	w, err := s.under(ctx, name, seconds, nil)
	return w, errors.Join(err, sending.Wait())
}
