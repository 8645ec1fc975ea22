package sequencer

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// rules are those of the next slot. Any goroutine may ask, also one that holds mu.
func (s *Sequencer) rules() slots.Rules {
	return slots.Rules{Version: 1, Subblocks: s.cfg.Subblocks, Limits: s.limits, Followers: s.slots.Followers, Refunds: s.slots.Refunds.Policy}
}

// plan has the times of the next slot.
func (s *Sequencer) plan() *plan.Config {
	c := s.slots.Plan
	c.Subblocks = s.rules().Subblocks
	return &c
}
