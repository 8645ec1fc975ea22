package service

import (
	"context"
	"time"
)

// closeTime is the part of a stop that is kept for ending the sequencer and closing files.
const closeTime = 3 * time.Second

// stopLimit bounds Stop. The default delay fits into stopTime, as Docker kills a process after ten seconds.
func stopLimit(delay time.Duration) time.Duration { return max(stopTime, delay+2*closeTime) }

// drainLimit is for how long blocks are still built for the calls that wait.
func drainLimit(delay time.Duration) time.Duration {
	return min(drainTime, stopLimit(delay)-delay-closeTime)
}

// leaveBalancers fails /readyz, and serves as usual until load balancers have seen that. A node that has failed does not wait.
func (s *Service) leaveBalancers(ctx context.Context) {
	s.mu.Lock()
	sh, ok := s.sequencer.(*shared)
	serving := ok && s.sharedURL != ""
	s.mu.Unlock()
	delay := s.cfg.Access.StopDelay
	if !serving || delay == 0 {
		return
	}
	sh.drivers.stopping.Store(true)
	s.log.Info("Failing /readyz before the stop", "delay", delay)
	select {
	case <-time.After(delay):
	case <-s.failed.Done():
	case <-ctx.Done():
	}
}
