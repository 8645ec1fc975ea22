package sequencer

import (
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

// keepTime calls tick until the process ends.
func (s *Sequencer) keepTime() {
	for s.rootCtx.Err() == nil {
		timer := s.clock.NewTimer(s.tick())
		select {
		case <-timer.Ch():
		case <-s.woken:
		case <-s.rootCtx.Done():
		}
		timer.Stop()
	}
}

// wake has keepTime call tick at once.
func (s *Sequencer) wake() {
	select {
	case s.woken <- struct{}{}:
	default:
	}
}

// tick does all that time alone makes due, and returns when to call it again. Calls must not overlap.
func (s *Sequencer) tick() (rest time.Duration) {
	if !s.clock.Now().Before(s.nextSample) {
		s.judge()
	}
	rest = s.nextSample.Sub(s.clock.Now())
	if s.sidelines.Any() {
		s.sidelines.Tend()
		rest = min(rest, limits.PollAside)
	}
	if s.view().Phase == turn.Waiting {
		rest = min(rest, s.resume())
	}
	return rest
}

// resume begins the draft of a leader that waits, if its slot can begin. It returns when to look again.
func (s *Sequencer) resume() time.Duration {
	if pause := s.attendance.Next(true).Pause; pause > 0 {
		return min(pause, limits.PollToLead)
	}
	s.step((*turn.Turn).Resume).Begin()
	return limits.PollToLead
}

// judge gives the chains that are set aside their own workers, and tells senders why bundles wait for them.
func (s *Sequencer) judge() {
	if len(s.attendance.Chains()) == 1 || s.patient.Load() { // one chain delays no other
		s.nextSample = s.clock.Now().Add(limits.LongestQuiet)
		return
	}
	changed, next := s.attendance.Judge()
	s.nextSample = next
	for _, c := range changed {
		why := ""
		if c.Aside() {
			why = fmt.Sprintf("it waits for chain %s, which is set aside until its execution client keeps up", c.ID)
			s.sidelines.Add(c)
		} else {
			s.sidelines.Remove(c)
		}
		s.bundles.SetWaiting(c.ID, why)
	}
}
