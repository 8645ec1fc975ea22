package sequencer

import (
	"slices"
	"sync"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/backoff"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Two chains can each have a quorum and none in common: one operator has lost the first one's engine, another the second
// one's. They go on only in separate slots. So a chain that the set has built apart from the others stays apart until a
// leader gets a slot agreed that has it with them. Leaders try that at once, and then with a back-off.

// reunion says when this operator next proposes chains together that are apart.
type reunion struct {
	mu       sync.Mutex
	pause    backoff.Pause[time.Duration] // since 1970
	attempts int                          // that failed. After the first, chains are tried one at a time
}

func (a *attendance) sinceEpoch() time.Duration { return time.Duration(a.clock.Now().UnixNano()) }

// together picks, from the chains that have a block at one timestamp, those that build the next slot.
func (a *attendance) together(due []chains.Position) []chains.Position {
	var apart []sequence.ChainID
	for i := range due {
		if due[i].Apart.Load() {
			apart = append(apart, due[i].ID)
		}
	}
	if len(apart) == len(due) {
		apart = apart[1:] // the others join the first
	}
	r := &a.reunion
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(apart) == 0 || r.attempts == 0 {
		return due
	}
	if !r.pause.Holds(a.sinceEpoch()) {
		joins := r.attempts % len(apart)
		apart = slices.Delete(apart, joins, joins+1)
	}
	return slices.DeleteFunc(due, func(p chains.Position) bool { return slices.Contains(apart, p.ID) })
}

// reunites says whether a subblock opens a chain that is apart together with others.
func (a *attendance) reunites(sub *sequence.Subblock) bool {
	return len(sub.Openings) > 1 && slices.ContainsFunc(sub.Openings, func(o sequence.Opening) bool {
		c := a.byID[o.Chain]
		return c != nil && c.Apart.Load()
	})
}

// postponeReunion notes that an own subblock which reunites chains was not agreed on.
func (a *attendance) postponeReunion() {
	r := &a.reunion
	r.mu.Lock()
	defer r.mu.Unlock()
	r.attempts++
	r.pause.Fail(a.sinceEpoch(), chains.NextBackoff(0), chains.NextBackoff(time.Hour)) // as for a chain on probation
}

// regroup notes which chains an agreed subblock opens together.
func (a *attendance) regroup(sub *sequence.Subblock) {
	if len(sub.Openings) == 1 {
		c := a.byID[sub.Openings[0].Chain]
		alsoDue := func(p chains.Position) bool { return p.Chain != c && p.Next() == sub.Slot }
		if c != nil && slices.ContainsFunc(a.Ready(), alsoDue) && !c.Apart.Swap(true) {
			a.log.Warn("Chain is built apart from others: bundles over them wait until a quorum can build them together", "chain", c.ID)
		}
	}
	if !a.reunites(sub) {
		return
	}
	for i := range sub.Openings {
		if c := a.byID[sub.Openings[i].Chain]; c != nil {
			c.Apart.Store(false)
		}
	}
	r := &a.reunion
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pause = backoff.Pause[time.Duration]{}
	if !slices.ContainsFunc(a.chains, func(c *chains.Chain) bool { return c.Apart.Load() }) {
		r.attempts = 0
	}
}
