package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// fewRounds is how far beyond the grace a chain may fall behind: five first rounds that run into all their timeouts.
const fewRounds = 5 * (proposeTimeout + 2*voteTimeout)

// watchTime checks, throughout a run, that a chain which an honest quorum builds alike is at most the grace and a few rounds
// behind. owed is how far each chain fell behind while it had no such quorum, and has not caught up since.
func (s *sim) watchTime(owed map[sequence.ChainID]time.Duration) {
	var grace time.Duration
	for _, o := range s.ops {
		grace = max(grace, o.settings.core.Grace)
	}
	for _, id := range s.honestlyOwned() {
		lag := s.lag(id)
		if !s.promised(id) {
			owed[id] = lag
			continue
		}
		owed[id] = min(owed[id], lag)
		s.count["moments at which a chain had to keep time"]++
		if over := lag - owed[id] - grace; over > fewRounds {
			s.fail("chain %s is late by %v, %v of it with an honest quorum; the grace is %v; %s", id, lag, lag-owed[id], grace, s.state())
		} else if over > 0 {
			s.count[fmt.Sprintf("moments up to %d s beyond the grace", over/time.Second+1)]++
		}
	}
	s.schedule(s.now+100*time.Millisecond, nil, func() { s.watchTime(owed) })
}

// lag is for how long a chain's next block has been overdue, by the agreed blocks that L1 has not taken back.
func (s *sim) lag(id sequence.ChainID) time.Duration {
	head := uint64(epoch.Unix())
	for _, a := range slices.Backward(s.check.slots) {
		if a.subs[0].Result(id).Chain == id && !s.orphaned(a, id) {
			head = uint64(a.subs[0].Slot)
			break
		}
	}
	return max(0, epoch.Add(s.now).Sub(time.Unix(int64(head+s.rollups[id].BlockTime), 0)))
}

// promised says whether honest operators with a quorum reach each other and build a chain alike. It goes by the faults, and asks
// no sequencer. No consensus has a bound while messages are lost.
func (s *sim) promised(id sequence.ChainID) bool {
	height, state := uint64(len(s.check.decided)), s.first
	if newest := s.check.derived[height]; newest != nil {
		state = newest.After
	}
	if s.net.loss+s.net.slow > 0 || s.now < s.net.eclipse.ends || id == s.batcherAway() || !slices.Contains(s.membersAt(height), id) {
		return false
	}
	builds := func(o *operator) bool {
		d := o.drivers[id]
		return d != nil && (o.lies == nil || o.lies.done && o.clock.skew < s.core.MaxSkew) && o.hurt[id]+o.stepped == 0 &&
			!d.resetting && s.now >= d.rested && d.node.Active() &&
			o.view.branch == len(s.l1.branches)-1 && d.head.Time > 0 && s.l1.canonical(d.head.L1Origin) && (d.condition() == usual || d.condition() == recovering)
	}
	return slices.ContainsFunc(s.ops, func(one *operator) bool {
		return builds(one) && s.isQuorum(state, func(o *operator) bool {
			return builds(o) && o.drivers[id].condition() == one.drivers[id].condition() && s.net.island[o.index] == s.net.island[one.index]
		})
	})
}
