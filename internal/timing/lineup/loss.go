package lineup

import (
	"slices"
	"time"
)

// A loss says that a row lacks a chain. It has three states:
//
//	none       the zero value: the row has the chain
//	in grace   until effective: leaders still count on the row, so the other chains wait
//	in effect  from then on: the row no longer counts for the chain
type loss struct{ effective time.Time }

func (l loss) exists() bool { return !l.effective.IsZero() }

func (t *Table) inEffect(l loss) bool { return l.exists() && !t.now.Before(l.effective) }

func (t *Table) lossWithoutGrace() loss { return loss{t.now} }

func (t *Table) lossWithFullGrace() loss { return loss{t.now.Add(t.grace)} }

// newLoss returns a loss that is learned now.
func (t *Table) newLoss(c *chain) loss {
	leftBehind := c.headKnown && slices.ContainsFunc(t.chains, func(other *chain) bool { return other.Ready && t.lateBeside(c, other) })
	downAtStart := c.EngineDown && !c.headKnown
	switch {
	case t.ahead(c), leftBehind: // it would not share the next slot anyway
		return t.lossWithoutGrace()
	case downAtStart && t.anyWaits(): // it has had as long as another chain took to start, and may have been down for much longer
		return t.lossWithoutGrace()
	case c.Busy: // no fault: package slowness limits that wait
		return t.lossWithFullGrace()
	}
	// The grace counts from when the chain was due, so a flapping one cannot renew it.
	waited := max(0, t.now.Sub(c.due))
	return loss{t.now.Add(t.grace - waited)}
}
