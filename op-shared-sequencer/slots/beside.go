package slots

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fullpool"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/planner"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var errAside = errors.New("its client is slow, and it is set aside")

// Beside returns what the slots of one chain that is set aside are made with, while other slots are. Such a slot has one
// subblock, with plain transactions only. Lead and Check make it without a place in the agreed order, and Place gives it one.
// Nothing that paces the other chains learns of it.
func (e *Env) Beside() *Env {
	beside := *e
	beside.main = e
	beside.Forecasts = nil
	beside.Planner = planner.New(e.Plan.FillLead - e.Plan.SealLead)
	beside.Pacer = budget.NewPacer(e.rules().Limits, 1)
	beside.DryRuns = dryrun.NewRunner(e.Executor, nil, e.Refunds.Policy)
	beside.Lane = lane.New(lane.Config{Log: e.Log})
	beside.Bundles = timeless{e.pool()}
	beside.Endings = nil
	beside.Balances = false
	beside.Rules = func() Rules {
		rules := e.rules()
		rules.Subblocks = 1
		return rules
	}
	cfg := e.Builder.Config
	beside.Builder = builder.New(builder.Config{
		Bundles: nonePending{fullpool.ForBuilder(cfg.Bundles)}, Refunds: cfg.Refunds, Fills: cfg.Fills, Credit: cfg.Credit, Failsafe: cfg.Failsafe,
		Clock: cfg.Clock, Metrics: cfg.Metrics, Log: cfg.Log,
	})
	return &beside
}

// timeless is a bundle pool that a chain which is behind does not take back in time.
type timeless struct{ fullpool.Slots }

func (timeless) Advance(sequence.Slot) {}

// nonePending is a bundle pool whose bundles all wait.
type nonePending struct{ fullpool.Builder }

func (nonePending) Pending(sequence.Slot) []*bundlepool.Entry { return nil }

// Beside says whether the slot is made beside those of the other chains.
func (sl *Slot) Beside() bool { return sl.env.main != nil }

// Beside says whether the candidate was made beside the other chains' slots.
func (c *Candidate) Beside() bool { return c.slot.Beside() }

// Content is a slot's only subblock without all that depends on its place in the agreed order.
func Content(sub *sequence.Subblock) *sequence.Subblock {
	content := *sub
	content.Parent = common.Hash{}
	content.Lane = nil
	content.Endings = nil
	return &content
}

// Stale says whether a candidate that was made beside cannot be placed any more: its chain or the rules have changed.
func (c *Candidate) Stale() bool {
	sl, b := c.slot, c.slot.blocks[0]
	at, _ := b.Readiness(nil)
	rules := sl.env.rules()
	sameDriver := at.Driver != nil && at.Driver == b.Driver && at.Driver.Resets() == b.resets
	sameRules := rules.Version == sl.rules.Version && rules.Limits == sl.rules.Limits
	return !sameDriver || at.Head.Hash != b.Head.Hash || !sameRules
}

// Omits says whether a slot of the candidate's chain alone would pass over chains that have a block at its timestamp.
//
// Deprecated: the choice of an offer applies that rule itself.
func (c *Candidate) Omits() bool { return c.slot.checkOmissions(c.slot.env.lineup()) != nil }

// Offer gives a candidate that was made beside its place after an agreed subblock, with this operator as its leader.
func (c *Candidate) Offer(ctx context.Context, parent common.Hash) (*Candidate, error) {
	sub := Content(c.Subblock)
	sub.Parent = parent
	placed, err := c.place(ctx, sub, func(f *front) error {
		if err := f.lead(ctx); err != nil {
			return err
		}
		if len(sub.Steps) > 0 && slices.Contains(f.closed, c.slot.blocks[0].ID) {
			return fmt.Errorf("%w: an envelope holds chain %s", ErrNotReady, c.slot.blocks[0].ID)
		}
		f.list(f.Candidate, nil)
		if sub.Lane == nil {
			return nil
		}
		_, err := f.lane.Check(sub)
		return err
	})
	if err == nil {
		placed.Hash = sub.Hash()
	}
	return placed, err
}

// Accept gives it the place of another leader's subblock, which has the same Content.
func (c *Candidate) Accept(ctx context.Context, sub *sequence.Subblock, hash common.Hash) (*Candidate, error) {
	placed, err := c.place(ctx, sub, func(f *front) error { return f.check(ctx) })
	if err == nil {
		placed.Hash = hash
	}
	return placed, err
}

// place checks all that may have changed since the block was made, and calls no client for that. runLane sees the chain as
// one that cannot be worked on.
func (c *Candidate) place(ctx context.Context, sub *sequence.Subblock, runLane func(*front) error) (*Candidate, error) {
	env := *c.slot.env
	env.Lane = env.main.Lane
	made := c.slot.blocks[0]
	b := &block{
		Position: made.Position, resets: made.resets, origin: made.origin, opening: made.opening, attrs: made.attrs,
		session: made.session, held: made.held, envelope: made.envelope, overruled: made.overruled, ref: made.ref,
	}
	sl := &Slot{
		Time: c.slot.Time, env: &env, clock: env.Clock, rules: c.slot.rules, plan: c.slot.plan, blocks: []*block{b}, report: c.slot.report,
		ran: c.slot.ran, spans: slices.Clone(c.slot.spans),
	}
	if _, why := b.Readiness(nil); !why.Buildable() || c.Stale() {
		return nil, fmt.Errorf("%w: chain %s: %w", ErrNotReady, b.ID, errMoved)
	}
	if why := sl.Void(ctx); why != "" {
		return nil, fmt.Errorf("%w: %s", ErrNotReady, why)
	}
	if err := errors.Join(env.checking(sub).mayOpen(sl), sl.checkOmissions(env.lineup())); err != nil {
		return nil, err
	}
	if err := sl.reindex(c); err != nil {
		return nil, err
	}
	placed := &Candidate{Subblock: sub, slot: sl, order: c.order, results: c.results, ran: c.ran, ranAt: env.Clock.Now()}
	placed.costs = c.costs
	placed.costs.proposed = placed.ranAt
	b.err = errAside
	if err := runLane(env.running().front(placed)); err != nil {
		return nil, err
	}
	b.err = nil
	return placed, errors.Join(sub.Check(), placed.checkSize(), placed.checkPlaces())
}

// reindex checks the messages of a candidate's only block again: other chains may have lost blocks since.
func (sl *Slot) reindex(c *Candidate) error {
	sl.env.opening().begin(sl)
	b := sl.blocks[0]
	forced, err := builder.Checked(b.session.Forced())
	if err == nil {
		err = sl.logs.Apply(b.ID, forced)
	}
	txs := make([][]executor.Tx, len(c.results))
	for i := 0; i < len(txs) && err == nil; i++ {
		txs[i], err = builder.Checked(c.results[i])
	}
	for w := range sequence.Works(c.Subblock.Steps) {
		if err == nil {
			err = builder.CheckMessages(sl.logs, w.Steps, txs[w.First:])
		}
	}
	return err
}

// Follow has a draft of a slot's first subblock follow another subblock than it was built on, one that was made beside. It
// says whether that is possible.
func (c *Candidate) Follow(parent common.Hash) bool {
	if c.Subblock.Index > 0 || c.Subblock.Lane != nil {
		return false
	}
	c.Subblock.Parent = parent
	c.Hash = c.Subblock.Hash()
	return true
}

// unmarked is a session that has only its forced transactions when its first savepoint is taken. That one costs no call,
// and a slow client needs no more calls for a block than under upstream's sequencer. A rollback to it opens another session.
type unmarked struct {
	engine.Session
	reopen  func(ctx context.Context) (engine.Session, error)
	changed bool
}

const start = ^engine.Savepoint(0)

func (s *unmarked) Savepoint(ctx context.Context) (engine.Savepoint, error) {
	if s.changed {
		return s.Session.Savepoint(ctx)
	}
	s.changed = true
	return start, nil
}

func (s *unmarked) Rollback(ctx context.Context, p engine.Savepoint) error {
	if p != start {
		return s.Session.Rollback(ctx, p)
	}
	_ = s.Discard(ctx) // what is left of it expires in the engine
	fresh, err := s.reopen(ctx)
	if err != nil {
		return err
	}
	s.Session = fresh
	s.changed = false
	return nil
}

// LeadBeside makes the next block of a chain that is set aside.
func LeadBeside(ctx context.Context, env *Env, at chains.Position) (*Candidate, error) {
	sl := New(env, []chains.Position{at})
	sl.blocks[0].onlyFilled = true
	return sl.Lead(ctx, Lead{Seal: true})
}
