package sequencer

import (
	"math/big"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// SetParams has agreed parameters take the place of Config.Subblocks, Config.Followers, Deps.Refunds and Deps.Limits, and
// from version 3 on of Config.Order, BundleOrder and BundleShare.
// It is called before Start, or after the Commit that seals a slot and before the rotation's next call. Until then the
// sequencer follows protocol version 1.
func (s *Sequencer) SetParams(p protocol.Params) error {
	policy, err := refund.Parse(p.Refunds)
	if err != nil {
		return err
	}
	rules := &slots.Rules{Version: p.Version, Subblocks: int(p.Subblocks), Limits: budget.Agreed(p), Followers: p.Followers, Refunds: policy}
	for _, id := range p.Synchronous() {
		rules.SyncChains = append(rules.SyncChains, sequence.ChainID(id))
	}
	if o := p.Ordering(); p.Version >= protocol.V3 {
		rules.Ordering = &builder.Ordering{Fills: engine.Order(o.Order), Bundles: builder.BundleOrder(o.BundleOrder), Share: o.BundleShare}
	}
	s.next.Store(rules)
	s.lane.SetParams(p)
	if p.Agreed() {
		s.bundles.ShareEndings()
	}
	s.step((*turn.Turn).Clear).Do(s.rootCtx, func() {}) // ends a draft that has begun with the old rules
	return nil
}

// SealAtOnce says whether this operator seals the slot with its next subblock, because something waits for the end of a slot
// that it leads. Otherwise another operator may seal them all.
func (s *Sequencer) SealAtOnce(seal bool) { s.worker.SealAtOnce.Store(seal) }

// Rules returns those of the next slot, which are also those of the slot under construction. Any goroutine may ask.
func (s *Sequencer) Rules() slots.Rules { return *s.next.Load() }

// Refunds returns a policy that is always the one in force.
func (s *Sequencer) Refunds() refund.Policy { return refundsInForce{s} }

type refundsInForce struct{ s *Sequencer }

func (r refundsInForce) Rebate(t *sequence.Terms) (uint64, error) {
	return r.s.Rules().Refunds.Rebate(t)
}

func (r refundsInForce) Settle(rebate uint64, paid *big.Int) error {
	return r.s.Rules().Refunds.Settle(rebate, paid)
}

// plan has the times of the next slot.
func (s *Sequencer) plan() plan.Config {
	c := s.slots.Plan
	c.Subblocks = s.Rules().Subblocks
	return c
}
