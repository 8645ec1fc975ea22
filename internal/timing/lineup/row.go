package lineup

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// row is what this operator believes of one operator, which may be itself.
type row struct {
	Report
	// listedAt is the time of the newest commit that has brought its list.
	listedAt time.Time
	// unlisted has the chains that its Report does not list. It is empty in the own row, for which chain.absence stands.
	unlisted map[sequence.ChainID]loss
	// strikes has the chains that it has listed, and then not voted for.
	strikes map[sequence.ChainID]strike
	// voteAwaited says that its prevote for the newest agreed subblock was not seen. A late precommit can still lift its strikes.
	voteAwaited bool

	asVoter  voterRecord
	asLeader leaderRecord
}

func newRow() *row {
	return &row{unlisted: map[sequence.ChainID]loss{}, strikes: map[sequence.ChainID]strike{}}
}

// A strike removes a chain from a row, whatever its operator lists.
type strike struct {
	loss loss
	// ofOpening says that the operator has refused a slot's first subblock. A vote for a later one does not refute that.
	ofOpening bool
}

// voterRecord finds an operator that is struck again and again. A liar could otherwise vote for each chain alone, which lifts
// its strikes, and then stall their group for another grace. Each strike that takes effect moves it on:
//
//	trusted → warned → suspect
//
// A minute without one makes it trusted again.
type voterRecord struct {
	// uncounted is the loss of its newest strike, until that takes effect or is lifted.
	uncounted loss
	warned    mark
	// A suspect's row counts only for chains alone, and its strikes have no grace. A suspect is always warned too.
	suspect mark
}

// leaderRecord finds a leader that seems to have another table than this operator. See Table.lenient.
type leaderRecord struct {
	// lostLastTurn counts only rounds in which a slot was due.
	lostLastTurn bool
	// divergent is set by a second lost turn in a row, or by a slot that this operator has accepted only out of leniency. An
	// agreed slot of its own with all chains ends it.
	divergent mark
}

// A mark is a flag that expires. The zero value does not hold.
type mark struct{ until time.Time }

func (t *Table) newMark() mark { return mark{t.now.Add(limits.MarkHolds)} }

func (t *Table) holds(m mark) bool { return t.now.Before(m.until) }

// findSuspects counts the strikes that have taken effect.
func (t *Table) findSuspects() {
	for _, r := range t.rows {
		record := &r.asVoter
		if !t.inEffect(record.uncounted) {
			continue
		}
		if t.holds(record.warned) {
			record.suspect = t.newMark()
		}
		record.warned = t.newMark()
		record.uncounted = loss{}
	}
	others := filter(t.rows, func(r *row) bool { return !r.Gone && !t.holds(r.asVoter.suspect) })
	if !t.isQuorum(power(others)) { // liars are fewer, so the network or this operator is at fault
		for _, r := range t.rows {
			r.asVoter.suspect = mark{}
		}
	}
}

func power(rows []*row) (sum int64) {
	for _, r := range rows {
		sum += r.Power
	}
	return sum
}

func (t *Table) isQuorum(sum int64) bool { return 3*sum > 2*power(t.rows) }
