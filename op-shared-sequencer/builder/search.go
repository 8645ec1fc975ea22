package builder

import (
	"context"
	"errors"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/walletqueue"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// search is one turn of a wallet's transaction.
type search struct {
	walletTx
	cover        walletqueue.Cover
	began, until time.Time // until is the end of the queue's time; a failed sketch moves both
	kept         []Kept

	doubtsPrice bool      // by its measure it lacks the price, so a miss does not refute that measure
	pricing     bool      // it runs for an auction, and is taken back
	bid         *fees.Bid // that pricing has found; nil if it ran out of time
}

// chains are all that the transaction is known to need, its home first.
func (s *search) chains() []sequence.ChainID {
	chains := append([]sequence.ChainID{s.Home}, s.history.chains...)
	if s.Measure.Bracketed() {
		chains = append(chains, s.Measure.Chains()...)
	}
	return chains
}

// isLate says that its time is over. Like a bundle it gets a fair share, or short subblocks would never hold a heavy one.
func (s *search) isLate(d *draft) bool {
	now, share := d.Clock.Now(), fairShare
	if s.pricing {
		share /= 2
	}
	pressed := d.Pressed != nil && d.Pressed(d.Times.MinFill)
	return now.After(s.until) && (pressed || now.Sub(s.began) > share)
}

func (s *search) run(ctx context.Context, a *attempts, sketches *walletqueue.Sketches) (walletqueue.Result, error) {
	var within limits
	x, o, err := s.trySketch(ctx, a, sketches)
	if err == nil && o == nil {
		x, within = s.begin(a)
		o, err = x.try(ctx, within)
	}
	if err == nil && s.mustRunAlone(x, o) {
		x, within = s.begin(a)
		x.abort = &synccall.Abort{Reason: o.Reason}
		x.mustPay = s.cover == walletqueue.Binding
		o, err = x.try(ctx, within)
	}
	switch {
	case err != nil:
		return walletqueue.Missed, err
	case s.pricing && o.Cause == outcome.Included:
		s.bid = new(fees.BidOf(o.Parts, x.Version))
		return walletqueue.Priced, x.undo(ctx)
	case s.pricing && o.Cause == outcome.NoTime:
		return walletqueue.Priced, nil
	}
	a.report(s.entry, x, o)
	if o.Cause == outcome.Included {
		a.keep(s.entry, x)
		return walletqueue.Included, nil
	}
	s.noteMiss(x, o)
	return walletqueue.Missed, nil
}

func (s *search) begin(a *attempts) (*execution, limits) {
	d := a.draft
	late := func() bool { return s.isLate(d) }
	if s.pricing {
		return a.begin(s.entry, s.kept, Attempt{Metered: true, OutOfTime: late}), limits{}
	}
	metered := s.doubtsPrice || d.needsMeter(s.entry, s.history.needs)
	x := a.begin(s.entry, s.kept, Attempt{Room: d.books, Metered: metered, Metrics: d.Metrics, Enter: d.enter})
	// An interruption would be free for its sender. So only cold state and the ceiling end a search early.
	x.hurried = late
	x.ceiling = func(gas uint64) error {
		if gas > walletqueue.MaxLateSearch && late() {
			return outcome.New(outcome.NoTime, s.Home, "the slot ended before its calls were found")
		}
		return nil
	}
	return x, a.limits(s.entry)
}

// mustRunAlone says whether a second attempt runs the transaction without its remote calls.
func (s *search) mustRunAlone(x *execution, o *outcome.Outcome) bool {
	switch {
	case o.Cause == outcome.Included, len(s.kept) > 0, !runsAlone(s.entry.Bundle, s.signed()):
		return false
	case x.broken: // which is an abort
		return true
	case x.isOperatorsFault():
		return false
	}
	return s.cover == walletqueue.Binding
}

func (s *search) noteMiss(x *execution, o *outcome.Outcome) {
	h := s.history
	h.chains, h.needs = x.work.Chains, o.Needs
	switch {
	case errors.Is(x.Refusal, engine.ErrCold): // the state is on its way
		h.pause.AfterRead(x.Slot)
		return
	case s.doubtsPrice:
		h.priceTried = true
	case !x.stoppedByOperator:
		h.missed = true
	}
	if o.Cause != outcome.NoRoom && o.Cause != outcome.NoChain { // its needs show when these are over
		h.pause.AfterMiss(x.Slot)
	}
}
