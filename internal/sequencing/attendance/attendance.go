// Package attendance connects the pure rules of package pace to the chains. It looks at them, shows the rules what it sees, and
// reports what they decide in the log, the metrics and the status.
package attendance

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/lineup"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/turns"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// Config has what an Attendance works with.
type Config struct {
	Chains []*chains.Chain
	Grace  time.Duration
	// Times returns those of the next slot.
	Times func() plan.Config
	// Finished returns the timestamp of a block that a chain which is set aside can offer, 0 if it has none.
	Finished func(sequence.ChainID) sequence.Slot
	Ledger   interface {
		Head(chain sequence.ChainID) (head eth.BlockID, time uint64, ok bool)
	}
	Metrics interface {
		ChainLeftOut(chain sequence.ChainID, reason string)
	}
	Troubles *trouble.Book
	Clock    clock.Clock
	Log      log.Logger
}

// Attendance knows the chains of the set. Any goroutine may call it, and no call waits for a client.
type Attendance struct {
	cfg    Config
	chains []*chains.Chain // ascending by ID
	byID   map[sequence.ChainID]*chains.Chain
	watch  *pace.Watch // only Judge uses it
	looks  atomic.Uint64

	// mu is held over the rules and the reports. The chains are looked at without it, as that reads deny lists from the disk.
	mu       sync.Mutex
	table    *lineup.Table
	seen     sighting // the newest that the table has taken in
	told     bool     // the rotation reports each operator's votes
	notReady string   // as last logged
}

// sighting is how the chains were at one look.
type sighting struct {
	number  uint64
	members []lineup.Chain
	ready   []chains.Position
	why     map[sequence.ChainID]chains.Reason
}

var _ slots.Lineup = (*Attendance)(nil)

// New makes the attendance of an operator that has just started.
func New(cfg Config) *Attendance {
	now := cfg.Clock.Now()
	a := &Attendance{
		cfg: cfg, chains: cfg.Chains, byID: map[sequence.ChainID]*chains.Chain{}, watch: pace.NewWatch(len(cfg.Chains), now),
		table: lineup.New(now, cfg.Grace, cfg.Times().FillLead),
	}
	slices.SortFunc(a.chains, func(a, b *chains.Chain) int { return cmp.Compare(a.ID, b.ID) })
	for _, c := range a.chains {
		a.byID[c.ID] = c
	}
	return a
}

// Chains are all that this operator is configured for, ascending.
func (a *Attendance) Chains() []*chains.Chain { return a.chains }

// look brings the table up to date, and leaves it locked.
func (a *Attendance) look() (unlock func()) {
	seen := a.sight()
	a.mu.Lock()
	if seen.number > a.seen.number { // else a look that began later has come first
		a.seen = seen
		a.table.SetSubblocks(a.cfg.Times().Subblocks)
		a.table.Observe(a.cfg.Clock.Now(), seen.members)
	}
	return a.mu.Unlock
}

// lasting are the causes that no chain waits for.
var lasting = []chains.Cause{chains.SwitchedOff, chains.SafeLag, chains.Contradicted}

func (a *Attendance) sight() sighting {
	seen := sighting{number: a.looks.Add(1), why: map[sequence.ChainID]chains.Reason{}}
	for _, c := range a.chains {
		at, why := c.JointReadiness(nil)
		seen.why[c.ID] = why
		if why.Cause == chains.NotMember {
			continue
		}
		_, logged, _ := a.cfg.Ledger.Head(c.ID)
		m := lineup.Chain{ID: c.ID, Head: at.Head.Time, Agreed: logged, BlockTime: c.Rollup.BlockTime, Ready: why.Ready()}
		if m.Ready {
			seen.ready = append(seen.ready, at)
		} else {
			m.Deriving = why.Cause == chains.Deriving
			if !m.Deriving {
				m.Head = cmp.Or(logged, m.Head, c.Rollup.Genesis.L2Time)
			}
			m.Off = c.Aside() || slices.Contains(lasting, why.Cause)
			m.EngineDown = !c.EngineReason().Ready()
			m.Finished = uint64(a.cfg.Finished(c.ID))
			m.Busy = why == chains.Reason{Cause: chains.CatchingUp}
		}
		seen.members = append(seen.members, m)
	}
	return seen
}

// Hear implements lineup.Listener, as does Ended.
func (a *Attendance) Hear(reports []lineup.Report) {
	defer a.look()()
	a.told = true
	a.table.Hear(reports)
}

func (a *Attendance) Ended(r lineup.Round) (excused bool) {
	defer a.look()()
	return a.table.Ended(r)
}

// Heard is Hear for a rotation that reports only a quorum's chains, nil if it knows none. They make one row.
func (a *Attendance) Heard(quorum []sequence.ChainID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.told {
		a.table.Hear([]lineup.Report{{Power: 1, Self: quorum == nil, Chains: quorum, Known: quorum != nil, Fresh: true}})
	}
}

// Repeats says whether the rule still picks the chains of an own subblock that was not agreed on.
func (a *Attendance) Repeats(sub *sequence.Subblock) bool {
	defer a.look()()
	if !a.told {
		a.table.Ended(lineup.Round{Lost: sub, Own: true})
	}
	same := func(id sequence.ChainID, o sequence.Opening) bool { return id == o.Chain }
	return sub.Index > 0 || slices.EqualFunc(a.table.Choose(true).Chains, sub.Openings, same)
}

// Tries says whether an own subblock only tests a chain. To lose it is no reason to hold anything else back.
func (a *Attendance) Tries(sub *sequence.Subblock) bool {
	return len(sub.Openings) == 1 && len(sub.Steps) == 0 && sub.Lane == nil && a.Bare(sub.Openings[0].Chain)
}

// Agreed takes in a committed subblock. refusal is why this operator has voted against it, if it has.
func (a *Attendance) Agreed(sub *sequence.Subblock, refusal error) {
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
func (a *Attendance) Chain(id sequence.ChainID) *chains.Chain { return a.byID[id] }

// L1Source is L1 as some driver has it, nil if none runs.
func (a *Attendance) L1Source() sequencing.L1Blocks {
	for _, c := range a.chains {
		if d := c.Driver(); d != nil {
			return d.L1.Blocks()
		}
	}
	return nil
}

// Buildable returns the chains that this operator's votes list. It also has the other chains mended.
func (a *Attendance) Buildable() (ready []chains.Position) {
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
func (a *Attendance) Ready() []chains.Position {
	return slices.DeleteFunc(a.Buildable(), func(p chains.Position) bool { return p.Ahead() })
}

func (a *Attendance) GraceOver(c *chains.Chain) bool {
	defer a.look()()
	return a.seen.why[c.ID].Cause == chains.SwitchedOff || c.Aside() || a.table.Stalled()
}

func (a *Attendance) Omitted(slot sequence.Slot, group []sequence.ChainID) (sequence.ChainID, bool) {
	defer a.look()()
	return a.table.Omitted(slot, group)
}

func (a *Attendance) Together(group []sequence.ChainID) bool {
	defer a.look()()
	return a.table.Together(group)
}

func (a *Attendance) Failed(id sequence.ChainID, certain bool) {
	defer a.look()()
	a.table.Failed(id, certain)
}

func (a *Attendance) Bare(id sequence.ChainID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.table.Standing(id).Bare
}

func (*Attendance) Stored(sl *slots.Slot) {
	for _, c := range sl.Chains() {
		c.Succeeded()
	}
}

// Offered notes that a chain which is set aside has had a turn.
func (a *Attendance) Offered(id sequence.ChainID) {
	defer a.look()()
	a.table.Offered(id)
}

// Standing says how a chain is doing in the set.
func (a *Attendance) Standing(id sequence.ChainID) lineup.Standing {
	defer a.look()()
	return a.table.Standing(id)
}

// Continue returns the chains that go on while a slot is open, and whether the subblock with an index has to seal it.
func (a *Attendance) Continue(sl *slots.Slot, index uint64) (going []sequence.ChainID, seal bool) {
	defer a.look()()
	going, seal = a.table.Continue(sl.IDs())
	if secondToLast := int(index)+2 == a.cfg.Times().Subblocks; secondToLast && a.table.EndsEarly(sl.IDs()) {
		seal = true
	}
	return append([]sequence.ChainID{}, going...), seal // nil would stand for all
}

// Slot is the next slot, and where its chains are.
type Slot struct {
	pace.Scheduled
	At       []chains.Position // of its chains
	Newest   sequence.Slot     // that any chain builds next, unless it is ahead of the clock
	NotReady string            // why chains are not built on, for people
}

// Next returns the next slot. leads says whether this operator would propose it.
func (a *Attendance) Next(leads bool) Slot {
	unlock := a.look()
	next := Slot{Scheduled: pace.Schedule(a.cfg.Clock.Now(), a.table.Choose(leads), a.cfg.Times()), NotReady: a.reportLeftOut()}
	ready := a.seen.ready
	unlock()
	for _, p := range ready {
		if !p.Ahead() {
			next.Newest = max(next.Newest, p.Next())
		}
		if slices.Contains(next.Chains, p.ID) {
			next.At = append(next.At, p)
		}
	}
	if len(ready) < len(a.chains) {
		a.Buildable() // has them mended
	}
	return next
}

// Pace goes by the chains that build the set's slots, if any does. The planner fills those for their own block time.
func (a *Attendance) Pace() turns.Pace {
	building := slices.DeleteFunc(slices.Clone(a.chains), func(c *chains.Chain) bool { return !c.Member.Load() || c.LeftOut.Load() })
	if len(building) == 0 {
		building = a.chains
	}
	fastest := slices.MinFunc(building, func(a, b *chains.Chain) int { return cmp.Compare(a.Rollup.BlockTime, b.Rollup.BlockTime) })
	return turns.Pace{Block: time.Duration(fastest.Rollup.BlockTime) * time.Second, Subblocks: a.cfg.Times().Subblocks}
}
