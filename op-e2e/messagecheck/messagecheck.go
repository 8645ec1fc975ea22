// Package messagecheck has users send valid and invalid cross-chain messages over three rollups, and
// compares what the sequencer did with each of them with upstream's own verification, op-supernode.
//
// At first the operators are honest: each valid message must be executed, each invalid one
// refused, and op-supernode must not invalidate anything. Then one operator, whose power is
// enough to agree alone, forces invalid messages into blocks: the other one must refuse each,
// and op-supernode must invalidate exactly those blocks.
package messagecheck

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
)

// Config says what is done. Start with DefaultConfig.
type Config struct {
	// Devnet is where the messages are sent. Prepare gives it its operators.
	Devnet devnet.Config
	// Duration counts from when the devnet runs. Three fifths of it are with honest operators.
	Duration time.Duration
	// Seed decides what is sent, to which chains, and which messages are forced.
	Seed uint64
	// Forced is how many blocks are forced. 0: as many as fit, and minForced at least.
	Forced int
	// DrawSets adds a fourth chain, and has the seed divide them into dependency sets.
	DrawSets bool
	// Supernode is the path of a stock op-supernode, with which each set's super roots are compared at the end. Empty: they are not.
	Supernode string
	// Out receives a line for each step.
	Out io.Writer
	Log log.Logger
}

// Chains is how many rollups there have to be.
const Chains = 3

const (
	minForced = 3
	loadRate  = 5 // plain transfers a second, to each chain
)

// DefaultConfig is three rollups and two operators, of which the first can agree alone.
func DefaultConfig(out io.Writer, l log.Logger) Config {
	dc := devnet.DefaultConfig(l)
	dc.Chains = []uint64{901, 902, 903}
	return Config{Devnet: Prepare(dc), Duration: 5 * time.Minute, Seed: 1, Out: out, Log: l}
}

// Prepare gives a devnet the operators and settings that Run needs.
func Prepare(dc devnet.Config) devnet.Config {
	// More than two thirds. Turns go by power: neither operator leads the same part of every
	// slot.
	dc.Operators, dc.Powers, dc.NoProposer = operatorsInAll, []uint64{liar: 5, honest: 2}, true
	// Pools take invalid messages, and leaders have to leave them out.
	dc.IngressFilter = false
	// Short, so that messages expire; valid ones are executed within a slot or two.
	dc.MessageExpiry = 30
	// The machine may be busy: a leader that is only slow is given its time.
	dc.Sequencer = func(s *config.SharedSequencer) {
		s.ChainGrace, s.Agreement.TimeoutPropose, s.Agreement.TimeoutVote = pace.Of(s.ChainGrace), pace.Of(time.Second), pace.Of(s.Agreement.TimeoutVote)
	}
	return dc
}

func (c *Config) check() error {
	switch {
	case len(c.Devnet.Chains) != Chains:
		return fmt.Errorf("chains %v: expected %d of them", c.Devnet.Chains, Chains)
	case c.Devnet.Operators != operatorsInAll || c.Devnet.Separate || c.Devnet.MessageExpiry == 0:
		return fmt.Errorf("expected %d operators in this process, and messages that expire", operatorsInAll)
	case c.Duration <= 0 || c.Forced < 0:
		return fmt.Errorf("%v, %d forced blocks: expected more than 0, and 0 or more", c.Duration, c.Forced)
	case c.Out == nil || c.Log == nil:
		return errors.New("no output or no logger")
	}
	return nil
}

// How long things may take. All are many times what they take when nothing is wrong.
const (
	settleTime = 3 * time.Minute // all chains, until they are verified or on time
	stopTime   = time.Minute
)

// Run sends the messages and checks what became of them. The report says whether all is well. An error means that
// there is no report.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	if err := cfg.check(); err != nil {
		return nil, fmt.Errorf("message check: %w", err)
	}
	if cfg.DrawSets {
		drawSets(&cfg.Devnet, cfg.Seed)
	}
	r := &run{
		cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 0)),
		rep: &Report{
			Counts: Counts{Refused: map[string]int{}, Findings: []string{}}, Ways: map[string]int{}, Forgeries: map[string]int{}, Rounds: []Round{},
			Seed: cfg.Seed, Minutes: cfg.Duration.Minutes(), Chains: cfg.Devnet.Chains, Powers: cfg.Devnet.Powers, MessageExpiry: cfg.Devnet.MessageExpiry,
		},
	}
	r.Progress = report.NewProgress(cfg.Out, &r.rep.Errors)
	if err := r.all(ctx); err != nil {
		r.Fail("%v", err)
	}
	return r.rep, nil
}

// run is one call of Run.
type run struct {
	*report.Progress
	cfg Config
	rng *rand.Rand
	rep *Report

	d         *devnet.Devnet
	witnesses [operatorsInAll]*witness
	forger    *forger
	seen      *recorder.Recorder
	traffic   *traffic
	forced    []*forced
}

// all starts the devnet, does everything, and stops the devnet.
func (r *run) all(ctx context.Context) error {
	dc := r.cfg.Devnet
	for i := range r.witnesses {
		r.witnesses[i] = newWitness()
	}
	r.forger = newForger(r.witnesses[honest])
	dc.OperatorOptions = func(i int, o *service.Options) {
		o.Machine = r.witnesses[i].wrap
		if i == liar {
			o.Machine, o.Tamper = func(m rotation.Machine) rotation.Machine { return r.forger.wrap(r.witnesses[i].wrap(m)) }, r.forger.tamper
		}
	}
	r.Say("starting L1, %d rollups, %d operators, batchers", len(dc.Chains), dc.Operators)
	return devnet.Run(ctx, dc, func(running context.Context, d *devnet.Devnet) error {
		r.d = d
		r.rep.Sets = d.Genesis().Sets()
		// A failure is reported, and what there is by then is checked all the same.
		if err := r.phases(running); err != nil {
			r.Fail("%v", err)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		r.Say("stopping; reading what op-supernode has invalidated")
		return r.verdict(ctx)
	})
}

// phases runs the traffic, and then forces blocks.
func (r *run) phases(ctx context.Context) (err error) {
	r.seen = recorder.Start(ctx, recorder.Config{Nodes: recorder.Nodes(r.d)})
	defer r.seen.Stop()
	r.traffic = newTraffic(r.d, time.Duration(r.cfg.Devnet.MessageExpiry)*time.Second, r.cfg.Seed, r.cfg.Log)
	if err := r.lockstep(ctx); err != nil {
		return err
	}
	load, err := r.d.StartLoad(loadRate)
	if err != nil {
		return err
	}
	defer func() {
		load.Stop()
		for _, chain := range r.d.Chains() {
			r.rep.Transfers += load.Sent(chain)
		}
	}()
	end := time.Now().Add(r.cfg.Duration)
	if err := r.honestly(ctx, r.cfg.Duration*3/5); err != nil {
		return err
	}
	if err := r.dishonestly(ctx, end); err != nil {
		return err
	}
	r.Say("waiting until op-supernode has verified what is left")
	if _, err := r.verified(ctx); err != nil {
		return err
	}
	if err := r.gone(ctx); err != nil {
		return err
	}
	return r.compareWithStock(ctx)
}

// honestly has users send messages for some time, and counts the results.
func (r *run) honestly(ctx context.Context, d time.Duration) error {
	r.Say("users send valid and invalid messages for %s", d.Round(time.Second))
	sending, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	r.traffic.send(sending)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r.Say("%d tries; waiting until op-supernode has verified all blocks", len(r.traffic.attempts))
	upTo, err := r.verified(ctx)
	if err != nil {
		return err
	}
	if err := r.compare(ctx); err != nil {
		return err
	}
	in, err := r.executedMessages(ctx, upTo)
	if err != nil {
		return err
	}
	c := &r.rep.Counts
	c.countTraffic(r.traffic.attempts, in)
	for _, a := range r.traffic.attempts {
		r.rep.Ways[a.way] += a.messages
		if a.forged != nil {
			r.rep.Forgeries[a.forged.name] += a.messages
		}
	}
	r.Say("%d messages sent: %d executed in the same slot, %d later, %d refused; %d blocks compared, %d replaced",
		c.Sent, c.ExecutedSameSlot, c.ExecutedLater, c.refusals(), r.rep.Blocks, c.Replaced)
	return nil
}

// dishonestly forces invalid messages into blocks, one after the other.
func (r *run) dishonestly(ctx context.Context, end time.Time) error {
	var kinds []*forgery
	for _, f := range forgeries() {
		if f.forcible() {
			kinds = append(kinds, f)
		}
	}
	kinds = append(betweenSets(r.d), shuffled(r.rng, kinds)...)
	chains := slices.Concat(linkedSets(r.d)...)
	r.Say("operator %d forces invalid messages into blocks", liar)
	more := func(n int) bool {
		if r.cfg.Forced > 0 {
			return n < r.cfg.Forced
		}
		return n < minForced || time.Now().Before(end)
	}
	for i := 0; more(i); i++ {
		if err := r.force(ctx, kinds[i%len(kinds)], chains[i%len(chains)]); err != nil {
			return err
		}
	}
	return nil
}

// verdict stops the operators and counts what was refused and invalidated.
func (r *run) verdict(ctx context.Context) error {
	lists := make([][]deniedBlock, len(r.d.Operators()))
	for i, o := range r.d.Operators() {
		if err := devnet.Within(ctx, pace.Of(stopTime), o.Stop); err != nil {
			r.Fail("%v", err)
		}
		for _, chain := range r.d.Chains() {
			l, err := readDenyList(o, chain)
			if err != nil {
				return fmt.Errorf("deny list of chain %d of operator %d: %w", chain, i, err)
			}
			lists[i] = append(lists[i], l...)
		}
	}
	r.rep.countForced(r.forced, lists)
	for _, f := range r.forced {
		r.rep.round(f)
	}
	for i, w := range r.witnesses {
		for _, bad := range w.refused() {
			if !slices.ContainsFunc(r.forced, func(f *forced) bool { return f.tx == bad.Tx }) {
				r.rep.find(&r.rep.Contested, 1, "contested", "operator %d refused a proposal: %v", i, bad)
			}
		}
	}
	return nil
}
