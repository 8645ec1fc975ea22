package lineup

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

// Hear implements Listener.
func (t *Table) Hear(reports []Report) {
	rows := make([]*row, len(reports))
	for i, report := range reports {
		r := t.rowOf(report.Voter)
		if !report.Self {
			t.compareList(r, &report)
		}
		r.Report = report
		if r.Fresh {
			r.listedAt = t.lastCommit
		}
		if r.Fresh && r.voteAwaited {
			t.liftStrikes(r)
		}
		rows[i] = r
	}
	t.rows = rows
}

// rowOf returns a new row for an operator that has none.
func (t *Table) rowOf(voter Voter) *row {
	at := slices.IndexFunc(t.rows, func(r *row) bool { return r.Voter == voter })
	if at < 0 {
		return newRow()
	}
	return t.rows[at]
}

// compareList notes which chains a new report adds to a row, and which it drops.
func (t *Table) compareList(r *row, report *Report) {
	for _, c := range t.chains {
		_, wasUnlisted := r.unlisted[c.ID]
		isListed := report.lists(c.ID)
		switch {
		case wasUnlisted && isListed:
			delete(r.unlisted, c.ID)
			c.tries.rest = min(c.tries.rest, limits.FirstRest)
		case !wasUnlisted && !isListed:
			t.unlist(r, c)
		}
	}
}

func (t *Table) unlist(r *row, c *chain) {
	// After a split the set has waited already. And what an operator's first list lacks may have been lost long ago.
	if t.lastSlotSplit || !r.Known {
		r.unlisted[c.ID] = t.lossWithoutGrace()
	} else {
		r.unlisted[c.ID] = t.newLoss(c)
	}
	// A refusal strikes all chains of the proposal. This one explains it, so the operator has not lied about the others.
	if _, struck := r.strikes[c.ID]; struck {
		clear(r.strikes)
		r.asVoter.uncounted = loss{}
	}
}
