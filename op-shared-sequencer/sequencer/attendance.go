package sequencer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// attendance knows the chains of the set, which of them can be built on, and how long the others
// have been waited for.
type attendance struct {
	chains  []*chains.Chain // ascending by ID
	byID    map[sequence.ChainID]*chains.Chain
	grace   time.Duration
	clock   clock.Clock
	log     log.Logger
	ledger  Ledger
	metrics Metrics
	reunion reunion

	// Guarded by the sequencer's buildMu.
	waitingSince   time.Time // that ready chains wait for one that is not
	lastWaitReason string    // as last logged

	mu              sync.Mutex
	lastCommittedAt time.Time                 // when the last subblock was committed: how long this one takes
	quorum          []sequence.ChainID        // that enough operators said they can build on, with the votes for it; nil if not known
	refused         map[sequence.ChainID]bool // see wasRefused
}

var _ slots.Attendance = (*attendance)(nil)

func newAttendance(all []*chains.Chain, grace time.Duration, clk clock.Clock, l log.Logger, led Ledger, m Metrics) *attendance {
	a := &attendance{chains: all, byID: map[sequence.ChainID]*chains.Chain{}, grace: grace, clock: clk, log: l, ledger: led, metrics: m}
	a.refused = map[sequence.ChainID]bool{}
	slices.SortFunc(all, func(a, b *chains.Chain) int { return cmp.Compare(a.ID, b.ID) })
	for _, c := range all {
		a.byID[c.ID] = c
	}
	return a
}

// begin: from now on chains are waited for.
func (a *attendance) begin() {
	a.committed()
	a.waitingSince = a.clock.Now()
}

// committed notes that a subblock was committed.
func (a *attendance) committed() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lastCommittedAt = a.clock.Now()
}

// heard notes what the operators said they can build on.
func (a *attendance) heard(quorum []sequence.ChainID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.quorum = quorum
}

// lastQuorum is what the operators said last, nil if that is not known or too old.
func (a *attendance) lastQuorum() []sequence.ChainID {
	a.mu.Lock()
	quorum := a.quorum
	a.mu.Unlock()
	return a.fresh(quorum)
}

// hasQuorum and lacksQuorum say what the operators' votes have told of a chain. Both are false if they have told nothing.
func (a *attendance) hasQuorum(id sequence.ChainID) bool { return slices.Contains(a.lastQuorum(), id) }

func (a *attendance) lacksQuorum(id sequence.ChainID) bool {
	quorum := a.lastQuorum()
	return quorum != nil && !slices.Contains(quorum, id)
}

// Chain implements slots.Attendance.
func (a *attendance) Chain(id sequence.ChainID) *chains.Chain { return a.byID[id] }

// l1Source is L1 as some driver has it, nil if none runs.
func (a *attendance) l1Source() sequencing.L1Blocks {
	for _, c := range a.chains {
		if d := c.Driver(); d != nil {
			return d.L1.Blocks()
		}
	}
	return nil
}

// absence is a chain that cannot be built on, or not with others, and why.
type absence struct {
	*chains.Chain
	why  chains.Reason
	next sequence.Slot // of its next block
}

// awaited says whether the ready chains wait for this one. They do not if a setting holds it back, or if it loses
// its quorum again while it catches up: that can go on for hours.
// One that is set aside is waited for only while the others build it in their slots: then this operator passes its turns.
func (c absence) awaited(ready []chains.Position, quorum []sequence.ChainID) bool {
	if c.Aside() {
		return !c.LeftOut.Load() && slices.Contains(quorum, c.ID)
	}
	switch c.why.Cause {
	case chains.SwitchedOff, chains.SafeLag:
		return false
	case chains.FewOperators:
		return !c.LeftOut.Load() && !slots.CatchesUp(c.next, ready)
	}
	return !c.LeftOut.Load()
}

// readyChains looks at all chains of the set: those that can be built on, and why the others
// cannot, or not with others. It waits for nothing.
func (a *attendance) readyChains(quorum []sequence.ChainID) (ready []chains.Position, absent []absence) {
	quorum = a.fresh(quorum)
	for _, c := range a.chains {
		if !c.Member.Load() {
			continue
		}
		at, why := c.JointReadiness(quorum)
		switch {
		case why.Buildable():
			ready = append(ready, at)
		case why.Cause != chains.FewOperators && why.Cause != chains.Slow:
			c.NeedsHelp()
		}
		if !why.Ready() {
			absent = append(absent, absence{c, why, at.Next()})
		}
	}
	return ready, absent
}

// Ready implements slots.Attendance.
func (a *attendance) Ready() []chains.Position {
	ready, _ := a.readyChains(nil)
	return ready
}

// readyPatience is how much longer than a slot what operators said they can build on counts.
const readyPatience = time.Second

// fresh is what a quorum said it can build on, nil when that is not known any more: it came
// with the votes for the subblock committed last. If too little was ready then, nothing may
// be proposed, and so nothing voted for; what has become ready since is not to wait for
// that for ever.
func (a *attendance) fresh(quorum []sequence.ChainID) []sequence.ChainID {
	longest := uint64(0)
	for _, c := range a.chains {
		longest = max(longest, c.Rollup.BlockTime)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.clock.Now().Sub(a.lastCommittedAt) > time.Duration(longest)*time.Second+readyPatience {
		return nil
	}
	return quorum
}

// awaitChains is readyChains for whoever is about to propose. wait is set while chains that are not
// ready are waited for; those that were waited for long enough are left out from here on. The caller holds buildMu.
func (a *attendance) awaitChains(quorum []sequence.ChainID) (ready []chains.Position, wait bool) {
	ready, absent := a.readyChains(quorum)
	for _, m := range ready {
		if !m.OnProbation() {
			m.LeftOut.Store(false)
		}
	}
	var reasons []string
	for _, c := range absent {
		reasons = append(reasons, fmt.Sprintf("%s: %s", c.ID, c.why))
	}
	absent = slices.DeleteFunc(absent, func(c absence) bool { return !c.awaited(ready, a.fresh(quorum)) })
	if len(absent) == 0 || len(ready) == 0 {
		a.waitingSince = a.clock.Now() // nobody waits
	}
	wait = len(absent) > 0 && a.clock.Now().Sub(a.waitingSince) < a.grace
	why := strings.Join(reasons, "; ")
	a.logWait(why)
	if !wait {
		for _, c := range absent {
			c.LeftOut.Store(true)
			a.metrics.ChainLeftOut(c.ID, string(c.why.Cause))
			a.log.Warn("Going on without a chain that is not ready; it catches up when it is", "chain", c.ID, "waited", a.grace, "why", why)
		}
	}
	return ready, wait
}

func (a *attendance) logWait(why string) {
	if why == a.lastWaitReason {
		return
	}
	if why == "" {
		a.log.Info("All chains are ready")
	} else {
		a.log.Info("Chains are not ready", "why", why)
	}
	a.lastWaitReason = why
}

// GraceOver says whether a chain that is not ready has been waited for long enough.
func (a *attendance) GraceOver(c *chains.Chain) bool {
	if d := c.Driver(); d != nil && !d.Active() {
		return true // by an operator's will
	}
	return c.Aside() || a.stalled()
}

// stalled says whether nothing was agreed on for the grace time.
func (a *attendance) stalled() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.clock.Now().Sub(a.lastCommittedAt) >= a.grace
}

// Stored notes that a slot was agreed on and stored. No leader waits for the chains again that the operators have gone on
// without, also one that could build on them.
func (a *attendance) Stored(sl *slots.Slot) {
	if sl.Beside() {
		sl.Chains()[0].Succeeded()
		return
	}
	a.waitingSince = a.clock.Now()
	for _, c := range sl.Chains() {
		c.LeftOut.Store(false)
		c.Succeeded()
	}
	for _, c := range a.chains {
		if sl.Has(c.ID) || !c.Member.Load() {
			continue
		}
		if _, newest, ok := a.ledger.Head(c.ID); ok && sequence.Slot(newest+c.Rollup.BlockTime) <= sl.Time {
			c.LeftOut.Store(true)
		}
	}
}

// reason is why a chain is not built on, as planning has it, with the operators' last word. That
// its last block is being delivered is none, as long as the others wait for it.
func (a *attendance) reason(c *chains.Chain) chains.Reason {
	_, why := c.JointReadiness(a.lastQuorum())
	if why == (chains.Reason{Cause: chains.CatchingUp}) && c.LeasedFor() < slots.DeliveryPatience {
		return chains.Reason{}
	}
	return why
}

// Status says how each chain is doing, ascending by chain. It waits for nothing.
func (s *Sequencer) Status() []chains.Status {
	var out []chains.Status
	for _, c := range s.attendance.chains {
		out = append(out, c.Status(s.attendance.reason(c)))
	}
	return out
}

// SetChains names the chains that take part from the next slot on.
func (s *Sequencer) SetChains(members []sequence.ChainID) error {
	for _, c := range s.attendance.chains {
		is := slices.Contains(members, c.ID)
		if c.Member.Swap(is) != is {
			s.log.Info("Chain of the set", "chain", c.ID, "member", is)
		}
	}
	for _, id := range members {
		if s.attendance.Chain(id) == nil {
			return fmt.Errorf("chain %s takes part in the set, and this operator is not configured for it: "+
				"it cannot verify the chain's blocks until it is", id)
		}
	}
	return nil
}

// LastSlot is the slot that was agreed last, 0 if there was none.
func (s *Sequencer) LastSlot() sequence.Slot {
	slot, _, _ := s.ledger.Last()
	return slot
}

// SafeSlot is the newest slot whose blocks are cross-safe on every chain of the set: what
// was agreed up to it can be made again from L1. False while a chain's driver has not said
// which of its blocks are.
func (s *Sequencer) SafeSlot() (slot sequence.Slot, ok bool) {
	for _, c := range s.attendance.chains {
		if !c.Member.Load() {
			continue
		}
		d := c.Driver()
		if d == nil {
			return 0, false
		}
		safe := d.Safe()
		if safe == (eth.L2BlockRef{}) {
			return 0, false
		}
		if !ok || sequence.Slot(safe.Time) < slot {
			slot, ok = sequence.Slot(safe.Time), true
		}
	}
	return slot, ok
}
