// Package failover takes leaders away from a set of operators that agree on slots, again and
// again, and measures what users notice: by how much the next block is late, and whether
// anything that was agreed on or announced is lost, changed or done twice.
//
// The operators are processes of their own with their engines, on one L1; their chains get
// plain transfers and bundles all the while, good ones and bad ones, through all operators.
package failover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/conductor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/workload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// Config says which faults there are. Start with DefaultConfig.
type Config struct {
	// Devnet is what the drill runs on. How its operators run and are connected is up to the drill.
	Devnet devnet.Config
	// Kills is how often the leader is killed.
	Kills int
	// Calm is how many slots there are before the first fault.
	Calm int
	// Stop, Cut and Freeze are for how long an operator is stopped, cut off from the others'
	// agreement, and frozen (SIGSTOP). 0: it is not.
	Stop, Cut, Freeze time.Duration
	// Rate is how many transfers a second go to each chain through each operator.
	Rate int
	// Seed decides the moments of the kills, and which operators the other faults hit.
	Seed uint64
	// Conductor measures op-conductor afterwards. nil: it is not measured.
	Conductor *conductor.Config
	// Out receives a line for each step.
	Out io.Writer
	Log log.Logger
}

// DefaultConfig is the whole drill but for op-conductor.
func DefaultConfig(out io.Writer, l log.Logger) Config {
	dc := devnet.DefaultConfig(l)
	dc.Operators, dc.NoProposer, dc.Archive = 4, true, true
	return Config{
		Devnet: dc, Kills: 30, Calm: 20, Stop: time.Minute, Cut: 20 * time.Second, Freeze: 20 * time.Second, Rate: 4, Seed: 1, Out: out, Log: l,
	}
}

func (c *Config) check() error {
	n := c.Devnet.Operators
	switch {
	case n != maxOperators:
		return fmt.Errorf("%d operators: the drill is for %d, of which one may fail", n, maxOperators)
	case len(c.Devnet.Chains) != 2:
		return fmt.Errorf("chains %v: the drill is for two", c.Devnet.Chains)
	case c.Kills < 0 || c.Calm < 1 || c.Rate < 0:
		return fmt.Errorf("%d kills, %d calm slots, %d transfers a second: expected no less than 0, 1 and 0", c.Kills, c.Calm, c.Rate)
	case c.Stop < 0 || c.Cut < 0 || c.Freeze < 0:
		return fmt.Errorf("faults of %v, %v and %v: expected 0 or more", c.Stop, c.Cut, c.Freeze)
	case c.Out == nil || c.Log == nil:
		return errors.New("no output or no logger")
	}
	return nil
}

// How long things may take. All are many times what they take when nothing is wrong.
const (
	startTime  = 5 * time.Minute // an operator
	settleTime = 3 * time.Minute // all operators, until they vote and are on time
	blockTime  = time.Minute     // the next blocks after a fault
	stopTime   = time.Minute
	callTime   = 3 * time.Second // of an operator, which may be frozen
)

// Run does the drill. The report says whether it is passed. An error means that there is no report.
//
// A block is announced when the public RPC of any operator without the fault first names it as
// the new head. With k the last block that was announced before
// the leader is killed, the commit gap is
//
//	max over n in k+1, k+2 of (announced(n) - (announced(k) + (n-k) slots)),
//
// at least zero, and the worse of the chains. It is conductor.CommitGap up to block k+2:
// the leader that is killed leads the subblock that is agreed on at that moment. That is
// mostly in block k+1; when it was agreed on all the same, the first subblock of another
// leader is in k+1 or k+2. So the gap is never below what conductor.Measure would call it.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	if err := cfg.check(); err != nil {
		return nil, fmt.Errorf("drill: %w", err)
	}
	ss := config.DefaultSharedSequencer()
	r := &run{
		cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 0)), slot: time.Duration(cfg.Devnet.L2BlockTime) * time.Second,
		rep: &Report{
			Operators: cfg.Devnet.Operators, Chains: cfg.Devnet.Chains, Seed: cfg.Seed, SlotMs: int64(cfg.Devnet.L2BlockTime) * 1000,
			SubblocksPerSlot: max(cfg.Devnet.Subblocks, 1), Kills: []Kill{}, Counts: Counts{Findings: []string{}},
			CommitGap: distribution(nil), OutageGap: distribution(nil), VotesAgain: distribution(nil),
			Machine: Machine{CPUs: runtime.NumCPU(), Go: runtime.Version()},
		},
	}
	if cfg.Devnet.Subblocks == 0 {
		r.rep.SubblocksPerSlot = ss.Subblocks
	}
	r.Progress = report.NewProgress(cfg.Out, &r.rep.Errors)
	if err := r.operators(ctx); err != nil {
		r.Fail("%v", err)
	}
	if cfg.Conductor != nil && ctx.Err() == nil {
		if err := r.conductor(ctx); err != nil {
			r.Fail("op-conductor: %v", err)
		}
	}
	return r.rep, nil
}

// run is a drill under way.
type run struct {
	*report.Progress
	cfg  Config
	rng  *rand.Rand
	slot time.Duration
	rep  *Report

	net    *faultnet.Network
	d      *devnet.Devnet
	seen   *recorder.Recorder
	users  *workload.Workload
	loads  []*devnet.Load
	faults []returned
}

// returned is an operator that came back from a fault.
type returned struct {
	operator int
	back     time.Time
	set      func(ms float64)
}

// operators is the drill of our own operators.
func (r *run) operators(ctx context.Context) error {
	r.net = faultnet.New()
	defer r.net.Close()
	dc := r.cfg.Devnet
	dc.Separate, dc.ConsensusDial = true, r.net.Link
	r.Say("starting L1, %d operators in processes of their own, batchers", dc.Operators)
	// With the outer context, so that the chains are also compared after a batcher has failed.
	return devnet.Run(ctx, dc, func(_ context.Context, d *devnet.Devnet) error { return r.drill(ctx, d) })
}

func (r *run) drill(ctx context.Context, d *devnet.Devnet) error {
	r.d = d
	if err := r.net.Err(); err != nil {
		return fmt.Errorf("network between the operators: %w", err)
	}
	r.seen = recorder.Start(ctx, recorder.Config{Nodes: recorder.Nodes(r.d)})
	defer r.seen.Stop()
	if err := r.settled(ctx); err != nil {
		return err
	}
	defer r.stopUsers()
	if err := r.startUsers(ctx); err != nil {
		return err
	}
	if err := r.calm(ctx); err != nil {
		return err
	}
	// A failure is reported, and the operators' chains are compared all the same.
	if err := r.allFaults(ctx); err != nil {
		r.Fail("%v", err)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r.Say("traffic ends; reading all operators' chains")
	r.stopUsers()
	r.users.Finish(ctx)
	if err := r.everybodyBack(ctx); err != nil {
		return err
	}
	if err := r.settled(ctx); err != nil {
		return err
	}
	rec, err := r.seen.Record(ctx, r.lastWords(ctx))
	if err != nil {
		return err
	}
	rec.Steady = true
	for _, blocks := range rec.Outcome.Chains[0] {
		for _, b := range blocks {
			r.rep.Transactions += len(b.Txs)
		}
	}
	r.Say("stopping; reading all operators' ledgers")
	// The ledgers are read before the devnet ends, which may remove its directory.
	for _, o := range r.d.Operators() {
		if err := devnet.Within(ctx, pace.Of(stopTime), o.Stop); err != nil {
			r.Fail("%v", err)
		}
		l, err := recorder.Ledger(o.LedgerDir(), r.cfg.Log)
		if err != nil {
			return fmt.Errorf("ledger of operator %d: %w", o.Index(), err)
		}
		rec.Ledgers = append(rec.Ledgers, l)
		r.rep.Slots = max(r.rep.Slots, len(l))
	}
	r.rep.Counts = count(rec.Safety())
	return r.votes(rec.Ledgers)
}

// everybodyBack starts operators that do not run, after a fault that went wrong.
func (r *run) everybodyBack(ctx context.Context) error {
	for _, o := range r.d.Operators() {
		if o.Running() {
			continue
		}
		if err := devnet.Within(ctx, pace.Of(startTime), o.Start); err != nil {
			return err
		}
	}
	return nil
}

// settled waits until all operators vote and are on time.
func (r *run) settled(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, pace.Of(settleTime), fmt.Errorf("it took more than %s", pace.Of(settleTime)))
	defer cancel()
	return devnet.WaitFor(ctx, "all operators to vote and be on time", func(ctx context.Context) (bool, error) {
		if _, err := r.level(ctx, r.d.Operators()...); err != nil {
			return false, err
		}
		return true, r.onTime()
	})
}

// level returns the lowest height of some operators. It fails unless all operators vote, and none is two heights above that.
func (r *run) level(ctx context.Context, some ...*devnet.Operator) (uint64, error) {
	var own, all []uint64
	for _, o := range r.d.Operators() {
		h, err := votes(ctx, o)
		if err != nil {
			return 0, err
		}
		if all = append(all, h); slices.Contains(some, o) {
			own = append(own, h)
		}
	}
	if slices.Min(own)+1 < slices.Max(all) {
		return 0, fmt.Errorf("the operators are at heights %v", all)
	}
	return slices.Min(own), nil
}

// votes returns the height of an operator that takes part in the agreement.
func votes(ctx context.Context, o *devnet.Operator) (uint64, error) {
	if !o.Running() {
		return 0, fmt.Errorf("the process of operator %d has ended", o.Index())
	}
	ctx, cancel := context.WithTimeout(ctx, pace.Of(callTime))
	defer cancel()
	st, err := o.Status(ctx)
	if err != nil {
		return 0, fmt.Errorf("operator %d: %w", o.Index(), err)
	}
	a := st.Agreement
	if a == nil || !a.Running || a.Syncing || a.Height == 0 {
		return 0, fmt.Errorf("operator %d does not vote yet", o.Index())
	}
	return uint64(a.Height), nil
}

// onTime says who has no block of this moment.
func (r *run) onTime() error {
	if late := r.seen.Late(2 * r.slot); len(late) > 0 {
		return errors.New(late[0])
	}
	return nil
}

// calm watches blocks while nothing is wrong.
func (r *run) calm(ctx context.Context) error {
	r.Say("watching %d slots without a fault", r.cfg.Calm)
	everybody := r.but(-1)
	from := map[uint64]uint64{}
	for _, chain := range r.d.Chains() {
		b, _ := last(r.heads(chain, everybody), time.Now())
		from[chain] = b.Number
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(r.cfg.Calm)*r.slot+pace.Of(settleTime))
	defer cancel()
	if err := r.announced(ctx, everybody, from, uint64(r.cfg.Calm)); err != nil {
		return fmt.Errorf("waiting for calm slots: %w", err)
	}
	var gaps, late []time.Duration
	for _, chain := range r.d.Chains() {
		seen := r.heads(chain, everybody)
		for n := from[chain] + 1; n <= from[chain]+uint64(r.cfg.Calm); n++ {
			before, ok := first(seen, n-1)
			if !ok {
				continue
			}
			gap, err := conductor.CommitGap(before.At, n, seen, r.slot)
			if err != nil {
				continue // announced together with the one before
			}
			b, _ := first(seen, n)
			gaps, late = append(gaps, gap), append(late, b.At.Sub(time.Unix(int64(b.Time), 0)))
		}
	}
	r.rep.Calm = Calm{Gap: report.SpreadOf(gaps), Lateness: report.SpreadOf(late), Blocks: len(gaps)}
	r.Say("calm: gap between blocks p50 %.0f ms, max %.0f ms; announced p50 %.0f ms, max %.0f ms after the slot's timestamp",
		r.rep.Calm.Gap.P50, r.rep.Calm.Gap.Max, r.rep.Calm.Lateness.P50, r.rep.Calm.Lateness.Max)
	return nil
}

// heads are those of one chain, for each of some operators.
func (r *run) heads(chain uint64, operators []int) [][]conductor.Head {
	out := make([][]conductor.Head, len(operators))
	for _, h := range r.seen.Heads() {
		if i := slices.Index(operators, h.Node); i >= 0 && h.Chain == chain {
			out[i] = append(out[i], conductor.Head{Number: h.Number, Hash: h.Hash, Time: h.Time, At: h.Seen})
		}
	}
	return out
}

// last is the highest block of a chain that any of the operators had announced by a time.
func last(seen [][]conductor.Head, at time.Time) (out conductor.Head, found bool) {
	for _, b := range slices.Concat(seen...) {
		if !b.At.After(at) && (!found || b.Number > out.Number) {
			out, found = b, true
		}
	}
	return out, found
}

// first is the announcement of a block that came first.
func first(seen [][]conductor.Head, number uint64) (out conductor.Head, found bool) {
	for _, b := range slices.Concat(seen...) {
		if b.Number == number && (!found || b.At.Before(out.At)) {
			out, found = b, true
		}
	}
	return out, found
}

// but are all operators but one.
func (r *run) but(operator int) []int {
	var out []int
	for i := range r.d.Operators() {
		if i != operator {
			out = append(out, i)
		}
	}
	return out
}

// announced waits until any of the operators has announced the block n after the given one, of
// every chain.
func (r *run) announced(ctx context.Context, operators []int, from map[uint64]uint64, n uint64) error {
	_, err := r.seen.Until(ctx, func(history.Heads) bool {
		for _, chain := range r.d.Chains() {
			b, ok := last(r.heads(chain, operators), time.Now())
			if !ok || b.Number < from[chain]+n {
				return false
			}
		}
		return true
	})
	return err
}

// commitGap is the worse of the chains' gaps after a fault, over the next blocks up to the
// one announced last before until; over at least two.
func (r *run) commitGap(at, until time.Time, survivors []int) (time.Duration, error) {
	var worst time.Duration
	for _, chain := range r.d.Chains() {
		seen := r.heads(chain, survivors)
		before, ok := last(seen, at)
		if !ok {
			return 0, fmt.Errorf("chain %d had no block", chain)
		}
		to := before.Number + 2
		if b, ok := last(seen, until); ok {
			to = max(to, b.Number)
		}
		gap, err := conductor.CommitGap(at, to, seen, r.slot)
		if err != nil {
			return 0, fmt.Errorf("chain %d: %w", chain, err)
		}
		worst = max(worst, gap)
	}
	return worst, nil
}

// lateness of the blocks that were announced between two moments.
func (r *run) lateness(from, to time.Time, operators []int) []time.Duration {
	var out []time.Duration
	for _, chain := range r.d.Chains() {
		seen := r.heads(chain, operators)
		a, _ := last(seen, from)
		b, _ := last(seen, to)
		for n := a.Number + 1; n <= b.Number; n++ {
			if h, ok := first(seen, n); ok {
				out = append(out, h.At.Sub(time.Unix(int64(h.Time), 0)))
			}
		}
	}
	return out
}

// conductor measures op-conductor, when the machine is free for it.
func (r *run) conductor(ctx context.Context) error {
	var err error
	if r.rep.Conductor, err = r.measureConductor(ctx, conductor.Upstream()); err != nil {
		return err
	}
	r.rep.Ratio = r.rep.Conductor.Ratio
	r.rep.Tuned, err = r.measureConductor(ctx, conductor.Fast())
	return err
}

func (r *run) measureConductor(ctx context.Context, tuning conductor.Tuning) (*Conductor, error) {
	cc := *r.cfg.Conductor
	cc.Tuning = tuning
	c := &Conductor{Tuning: fmt.Sprintf("raft heartbeat %s, lease %s", tuning.Heartbeat, tuning.Lease)}
	r.Say("measuring op-conductor with %s: %d kills", c.Tuning, cc.Kills)
	res, err := conductor.Measure(ctx, cc)
	c.Distribution, c.Kills, c.Replaced, c.Unforced = distribution(res.Gaps), len(res.Kills), res.Replaced, res.Unforced
	if len(r.rep.Kills) > 0 {
		c.against(r.rep.CommitGap)
	}
	r.Say("op-conductor: gap p50 %.0f ms, max %.0f ms; %d takeovers without a kill", c.P50, c.Max, c.Unforced)
	return c, err
}
