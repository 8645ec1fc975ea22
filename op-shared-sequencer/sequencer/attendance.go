package sequencer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/lineup"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// attendance knows the chains of the set. It shows them to the rule of package lineup, and reports what that decides.
type attendance struct {
	chains  []*chains.Chain // ascending by ID
	byID    map[sequence.ChainID]*chains.Chain
	clock   clock.Clock
	log     log.Logger
	ledger  Ledger
	metrics Metrics

	mu      sync.Mutex
	table   *lineup.Table
	ready   []chains.Position // as the table has last seen them
	why     map[sequence.ChainID]chains.Reason
	told    bool   // the rotation reports each operator's votes
	waitFor string // as last logged
}

var _ slots.Lineup = (*attendance)(nil)

func newAttendance(all []*chains.Chain, cfg *Config, clk clock.Clock, l log.Logger, led Ledger, m Metrics) *attendance {
	a := &attendance{
		chains: all, byID: map[sequence.ChainID]*chains.Chain{}, clock: clk, log: l, ledger: led, metrics: m,
		table: lineup.New(clk.Now(), cfg.Grace, cfg.FillLead), why: map[sequence.ChainID]chains.Reason{},
	}
	slices.SortFunc(all, func(a, b *chains.Chain) int { return cmp.Compare(a.ID, b.ID) })
	for _, c := range all {
		a.byID[c.ID] = c
	}
	return a
}

// lasting are the causes that no chain waits for.
var lasting = []chains.Cause{chains.SwitchedOff, chains.SafeLag, chains.Contradicted}

// look locks the table and brings it up to date. It waits for no client.
func (a *attendance) look() (unlock func()) {
	a.mu.Lock()
	members := make([]lineup.Chain, 0, len(a.chains))
	a.ready = nil
	for _, c := range a.chains {
		at, why := c.JointReadiness(nil)
		a.why[c.ID] = why
		if why.Cause == chains.NotMember {
			continue
		}
		_, logged, _ := a.ledger.Head(c.ID)
		m := lineup.Chain{ID: c.ID, Head: at.Head.Time, Agreed: logged, BlockTime: c.Rollup.BlockTime, Ready: why.Ready()}
		if m.Ready {
			a.ready = append(a.ready, at)
		} else {
			m.Deriving = why.Cause == chains.Deriving
			if !m.Deriving {
				m.Head = cmp.Or(logged, m.Head, c.Rollup.Genesis.L2Time)
			}
			m.Off = c.Aside() || slices.Contains(lasting, why.Cause)
			m.EngineDown = !c.EngineReason().Ready()
			m.Busy = why == chains.Reason{Cause: chains.CatchingUp}
		}
		members = append(members, m)
	}
	a.table.Observe(a.clock.Now(), members)
	return a.mu.Unlock
}

// Hear implements lineup.Listener, as does Ended.
func (a *attendance) Hear(reports []lineup.Report) {
	defer a.look()()
	a.told = true
	a.table.Hear(reports)
}

func (a *attendance) Ended(r lineup.Round) (excused bool) {
	defer a.look()()
	return a.table.Ended(r)
}

// heard is Hear for a rotation that reports only a quorum's chains, nil if it knows none. They make one row.
func (a *attendance) heard(quorum []sequence.ChainID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.told {
		a.table.Hear([]lineup.Report{{Power: 1, Self: quorum == nil, Chains: quorum, Known: quorum != nil, Fresh: true}})
	}
}

// repeats says whether the rule still picks the chains of an own subblock that was not agreed on.
func (a *attendance) repeats(sub *sequence.Subblock) bool {
	defer a.look()()
	if !a.told {
		a.table.Ended(lineup.Round{Lost: sub, Own: true})
	}
	same := func(id sequence.ChainID, o sequence.Opening) bool { return id == o.Chain }
	return sub.Index > 0 || slices.EqualFunc(a.table.Choose(true).Chains, sub.Openings, same)
}

// tries says whether an own subblock only tests a chain. To lose it is no reason to hold anything else back.
func (a *attendance) tries(sub *sequence.Subblock) bool {
	return len(sub.Openings) == 1 && len(sub.Steps) == 0 && sub.Lane == nil && a.Bare(sub.Openings[0].Chain)
}

// agreed takes in a committed subblock. refusal is why this operator has voted against it, if it has.
func (a *attendance) agreed(sub *sequence.Subblock, refusal error) {
	defer a.look()()
	a.table.Agreed(sub)
	if e, ok := errors.AsType[*builder.ChainError](refusal); ok && errors.Is(e.Err, slots.ErrAttributes) {
		a.table.Outvoted(e.Chain)
	}
	if sub.Index == 0 {
		a.reportApart(sub)
	}
	a.reportLeftOut()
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

// buildable returns the chains that this operator's votes list. It also has the other chains mended.
func (a *attendance) buildable() (ready []chains.Position) {
	for _, c := range a.chains {
		switch at, why := c.JointReadiness(nil); {
		case why.Ready():
			ready = append(ready, at)
		case why.Cause != chains.NotMember && why.Cause != chains.Slow:
			c.NeedsHelp()
		}
	}
	return ready
}

// Ready implements slots.Lineup, as do the next ones. Slots go by these chains for the time and for L1 origins, so it leaves out
// those that are ahead of the clock.
func (a *attendance) Ready() []chains.Position {
	return slices.DeleteFunc(a.buildable(), func(p chains.Position) bool { return p.Ahead() })
}

func (a *attendance) GraceOver(c *chains.Chain) bool {
	defer a.look()()
	return a.why[c.ID].Cause == chains.SwitchedOff || c.Aside() || a.table.Stalled()
}

func (a *attendance) Omitted(slot sequence.Slot, group []sequence.ChainID) (sequence.ChainID, bool) {
	defer a.look()()
	return a.table.Omitted(slot, group)
}

func (a *attendance) Together(group []sequence.ChainID) bool {
	defer a.look()()
	return a.table.Together(group)
}

func (a *attendance) Failed(id sequence.ChainID, certain bool) {
	defer a.look()()
	a.table.Failed(id, certain)
}

func (a *attendance) Bare(id sequence.ChainID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.table.Standing(id).Bare
}

func (*attendance) Stored(sl *slots.Slot) {
	for _, c := range sl.Chains() {
		c.Succeeded()
	}
}

func (a *attendance) standing(id sequence.ChainID) lineup.Standing {
	defer a.look()()
	return a.table.Standing(id)
}

func (a *attendance) goingOn(sl *slots.Slot) (going []sequence.ChainID, seal bool) {
	defer a.look()()
	going, seal = a.table.Continue(sl.IDs())
	return append([]sequence.ChainID{}, going...), seal // nil would stand for all
}

// nextSlot is the rule's choice.
type nextSlot struct {
	lineup.Choice
	at      []chains.Position // of its chains
	newest  sequence.Slot     // that any chain builds next, unless it is ahead of the clock
	waitFor string            // the chains that are not ready, for people
}

func (a *attendance) choose(leads bool) nextSlot {
	unlock := a.look()
	next := nextSlot{Choice: a.table.Choose(leads), waitFor: a.reportLeftOut()}
	for _, p := range a.ready {
		if !p.Ahead() {
			next.newest = max(next.newest, p.Next())
		}
		if slices.Contains(next.Chains, p.ID) {
			next.at = append(next.at, p)
		}
	}
	amiss := len(a.ready) < len(a.chains)
	if unlock(); amiss {
		a.buildable() // has them mended
	}
	return next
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
