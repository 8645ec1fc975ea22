package failover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cmttypes "github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// allFaults are the kills, then the other faults, one at a time.
func (r *run) allFaults(ctx context.Context) error {
	for i := range r.cfg.Kills {
		if err := r.kill(ctx, i); err != nil {
			return fmt.Errorf("kill %d of %d: %w", i+1, r.cfg.Kills, err)
		}
	}
	for _, a := range []struct {
		what string
		to   **Fault
		absence
	}{
		{"stopped", &r.rep.Stopped, absence{r.cfg.Stop,
			func(o *devnet.Operator) error { return devnet.Within(ctx, pace.Of(stopTime), o.Stop) },
			func(o *devnet.Operator) error { return devnet.Within(ctx, pace.Of(startTime), o.Start) }}},
		{"cut off from the others", &r.rep.Partitioned, absence{r.cfg.Cut,
			func(o *devnet.Operator) error { r.net.Set(o.Index(), true); return nil },
			func(o *devnet.Operator) error { r.net.Set(o.Index(), false); return nil }}},
		{"frozen", &r.rep.Frozen, absence{r.cfg.Freeze,
			func(o *devnet.Operator) error { return o.Signal(syscall.SIGSTOP) },
			func(o *devnet.Operator) error { return o.Signal(syscall.SIGCONT) }}},
	} {
		if a.long == 0 {
			continue
		}
		if err := r.ready(ctx); err != nil {
			return err
		}
		o, f := r.somebody(), new(Fault)
		*a.to = f
		r.Say("operator %d is %s for %s", o.Index(), a.what, a.long)
		if err := r.absent(ctx, o, a.absence, f, func(ms float64) { f.VotesAgain = ms }); err != nil {
			return fmt.Errorf("operator %s: %w", a.what, err)
		}
		r.Say("first gap %.0f ms, worst %.0f ms; it votes again %.1f s after it is back", f.FirstGap, f.Gap, f.VotesAgain/1000)
	}
	return nil
}

// calmBefore is how long all has to be well before a fault, without the random part.
const calmBefore = time.Second

// ready waits until all is well, and then up to one slot more, by chance.
func (r *run) ready(ctx context.Context) error {
	for {
		if err := r.settled(ctx); err != nil {
			return err
		}
		if err := clock.SystemClock.SleepCtx(ctx, calmBefore+time.Duration(r.rng.Int64N(int64(r.slot)))); err != nil {
			return err
		}
		if r.onTime() == nil {
			return nil
		}
	}
}

// leader is who leads the subblock that is agreed on now, by one operator's word.
func (r *run) leader(ctx context.Context) (*devnet.Operator, uint64, error) {
	turns, err := r.somebody().RPC().LeaderSchedule(ctx, 1)
	if err != nil {
		return nil, 0, err
	}
	if len(turns) == 0 {
		return nil, 0, fmt.Errorf("the leader schedule is empty")
	}
	for _, o := range r.d.Operators() {
		if o.Address() == turns[0].Leader {
			return o, uint64(turns[0].Height), nil
		}
	}
	return nil, 0, fmt.Errorf("leader %s is no operator", turns[0].Leader)
}

// kill kills the leader, measures, and starts it again.
func (r *run) kill(ctx context.Context, i int) error {
	if err := r.ready(ctx); err != nil {
		return err
	}
	o, height, err := r.leader(ctx)
	if err != nil {
		return err
	}
	before, _ := last(r.heads(r.d.Chains()[0], r.but(o.Index())), time.Now())
	k := Kill{Operator: o.Index(), Height: height, Block: before.Number, PhaseMs: time.Now().UnixMilli() % r.slot.Milliseconds()}
	restart := func(o *devnet.Operator) error {
		defer func(start time.Time) { k.StartMs = report.Milliseconds(time.Since(start)) }(time.Now())
		return devnet.Within(ctx, pace.Of(startTime), o.Start)
	}
	var f Fault
	if err := r.absent(ctx, o, absence{0, (*devnet.Operator).Kill, restart}, &f, func(ms float64) { r.rep.Kills[i].VotesMs = ms }); err != nil {
		return err
	}
	k.GapMs, k.OutageMs, k.VotesMs = f.FirstGap, f.Gap, f.VotesAgain
	r.rep.Kills = append(r.rep.Kills, k)
	r.summarize()
	r.Say("kill %d of %d: operator %d at height %d, %d ms into the second: gap %.0f ms; until it votes again after %.1f s, worst %.0f ms (median gap so far %.0f ms)",
		i+1, r.cfg.Kills, k.Operator, k.Height, k.PhaseMs, k.GapMs, k.VotesMs/1000, k.OutageMs, r.rep.CommitGap.P50)
	return nil
}

// summarize makes the distributions of the kills so far.
func (r *run) summarize() {
	var gaps, outages, votes []time.Duration
	of := func(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }
	for _, k := range r.rep.Kills {
		gaps, outages, votes = append(gaps, of(k.GapMs)), append(outages, of(k.OutageMs)), append(votes, of(k.VotesMs))
	}
	r.rep.CommitGap, r.rep.OutageGap, r.rep.VotesAgain = distribution(gaps), distribution(outages), distribution(votes)
}

// next waits for two more blocks of every chain after a fault, and gives the commit gap.
func (r *run) next(ctx context.Context, at time.Time, others []int) (time.Duration, error) {
	from := map[uint64]uint64{}
	for _, chain := range r.d.Chains() {
		b, _ := last(r.heads(chain, others), at)
		from[chain] = b.Number
	}
	waiting, cancel := context.WithTimeoutCause(ctx, pace.Of(blockTime), fmt.Errorf("it took more than %s", pace.Of(blockTime)))
	defer cancel()
	if err := r.announced(waiting, others, from, 2); err != nil {
		return 0, fmt.Errorf("waiting for the next two blocks: %w", err)
	}
	return r.commitGap(at, at, others)
}

// voting waits until an operator votes again: it says so, it is where the others are, and
// its height goes on. It returns when it was seen there first.
func (r *run) voting(ctx context.Context, o *devnet.Operator) (time.Time, error) {
	waiting, cancel := context.WithTimeoutCause(ctx, pace.Of(settleTime), fmt.Errorf("it took more than %s", pace.Of(settleTime)))
	defer cancel()
	var at time.Time
	var from uint64
	err := devnet.WaitFor(waiting, fmt.Sprintf("operator %d to vote", o.Index()), func(ctx context.Context) (bool, error) {
		h, err := r.level(ctx, o)
		if err != nil {
			at = time.Time{}
			return false, err
		}
		if at.IsZero() {
			at, from = time.Now(), h
		}
		return h > from, nil
	})
	return at, err
}

// somebody is whom a fault meets.
func (r *run) somebody() *devnet.Operator { return r.d.Operator(r.rng.IntN(len(r.d.Operators()))) }

// absence is how an operator is taken away and brought back. It lasts until the second block without it, at least.
type absence struct {
	long       time.Duration
	away, back func(*devnet.Operator) error
}

// absent measures one into f. voted later gets the ledgers' time of the operator's first vote.
func (r *run) absent(ctx context.Context, o *devnet.Operator, a absence, f *Fault, voted func(ms float64)) error {
	others := r.but(o.Index())
	f.Operator, f.ForMs = o.Index(), a.long.Milliseconds()
	at := time.Now()
	if err := a.away(o); err != nil {
		return err
	}
	gap, err := r.next(ctx, at, others)
	if err == nil {
		f.FirstGap = report.Milliseconds(gap)
		err = clock.SystemClock.SleepCtx(ctx, max(0, a.long-time.Since(at)))
	}
	start := time.Now()
	if err := errors.Join(err, a.back(o)); err != nil {
		return err
	}
	seen, err := r.voting(ctx, o)
	if err != nil {
		return err
	}
	if gap, err = r.commitGap(at, seen, others); err != nil {
		return err
	}
	f.Gap, f.VotesAgain, f.Lateness = report.Milliseconds(gap), report.Milliseconds(seen.Sub(start)), report.SpreadOf(r.lateness(at, seen, others))
	r.faults = append(r.faults, returned{o.Index(), start, voted})
	return nil
}

// votes puts the moments of the first votes after each fault in, as the ledgers have them.
// What is seen from outside is not as exact.
func (r *run) votes(ledgers [][]check.Slot) error {
	var agreements []*cometbft.Agreement
	for _, s := range slices.Concat(ledgers...) {
		a, err := cometbft.DecodeAgreement(s.Agreement)
		if err != nil {
			return fmt.Errorf("votes of slot %d: %w", s.Slot, err)
		}
		agreements = append(agreements, a)
	}
	for _, f := range r.faults {
		if at, ok := firstVote(agreements, r.d.Operator(f.operator).Address(), f.back, r.slot/2); ok {
			f.set(report.Milliseconds(at.Sub(f.back)))
		}
	}
	r.summarize()
	return nil
}

// firstVote is the first vote of an operator after a time, by its own clock, that came
// together with those of the others: what it votes for while it catches up does not count.
// All operators' ledgers are looked at, as one has only the votes that came in time.
func firstVote(agreements []*cometbft.Agreement, operator common.Address, after time.Time, together time.Duration) (time.Time, bool) {
	var first time.Time
	for _, a := range agreements {
		o, ok := a.Set.Operator(operator)
		if !ok {
			continue
		}
		voter := ed25519.PubKey(o.ConsensusKey[:]).Address()
		for _, c := range a.Votes {
			var own, others time.Time // the others' latest
			for _, sig := range c.Signatures {
				switch {
				case sig.BlockIDFlag != cmttypes.BlockIDFlagCommit:
				case bytes.Equal(sig.ValidatorAddress, voter):
					own = sig.Timestamp
				case sig.Timestamp.After(others):
					others = sig.Timestamp
				}
			}
			if own.After(after) && own.Before(others.Add(together)) && (first.IsZero() || own.Before(first)) {
				first = own
			}
		}
	}
	return first, !first.IsZero()
}
