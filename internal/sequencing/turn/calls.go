package turn

import (
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// These steps belong to the rotation's calls, of which there is one at a time.

// Ask is the rotation's request for the draft. The order is Nothing if there is none that builds on what is agreed.
func (t *Turn) Ask() Order {
	drafted := t.Phase == Drafting || t.Phase == DraftFailed
	if !drafted || t.ahead.base != t.Agreed {
		return Order{}
	}
	return Order{Work: AwaitDraft, Job: t.ahead.job}
}

// Adopt proposes a finished draft. The order is Nothing if the draft has been ended meanwhile.
func (t *Turn) Adopt(job uint64, c *Candidate, newOrigins bool) Order {
	if !t.isAt(job) {
		return Order{}
	}
	t.Phase = Idle
	t.Proposed(c, newOrigins)
	return Order{Work: KeepDraft}
}

// Dismiss forgets a failed draft, whose error the rotation has got.
func (t *Turn) Dismiss(job uint64) {
	if t.isAt(job) {
		t.Phase = Idle
	}
}

// Build is the rotation's request for a subblock when there is no draft to adopt.
func (t *Turn) Build() Order {
	t.Phase = Building
	lose := t.takeCandidate()
	return Order{Work: Answer, Lose: lose, Start: t.startAt(t.Agreed)}
}

// Proposed makes this operator's own subblock the candidate.
func (t *Turn) Proposed(c *Candidate, newOrigins bool) {
	t.Candidate = c
	switch {
	case c.Subblock.Index > 0:
	case newOrigins:
		t.newOrigins = c.Hash
	default:
		t.newOrigins = common.Hash{}
	}
}

// Offered makes the block of a chain that is set aside the candidate. That is in sessions of its own, so the work ahead goes on,
// unless it builds on a candidate that has to give way.
func (t *Turn) Offered(c *Candidate) Order {
	var order Order
	if t.Candidate != nil && !t.Candidate.Aside {
		order = t.Clear()
		order.Lose = t.Candidate.Run
	}
	t.Candidate = c
	return order
}

// Check is the rotation's request to verify a subblock. The order is Nothing if that is the candidate already.
func (t *Turn) Check(sub *sequence.Subblock, hash common.Hash) Order {
	if t.isCandidate(hash) {
		return Order{}
	}
	order := Order{Work: Answer}
	if t.Phase == Following && t.Candidate == nil && t.ahead.base == t.Agreed {
		order.Proposal = sub
	}
	t.Phase = Checking
	t.forecast.spent = true
	order.Lose = t.takeCandidate()
	order.Start = t.startAt(t.Agreed)
	return order
}

// Accepted makes another leader's subblock the candidate.
func (t *Turn) Accepted(c *Candidate) {
	t.Candidate = c
	t.refusal = refusal{}
}

// Refused notes why this operator votes against a subblock.
func (t *Turn) Refused(hash common.Hash, why error) { t.refusal = refusal{hash, why} }

// Commit says that the operators have agreed on a subblock. The order is Nothing if the work ahead goes on.
func (t *Turn) Commit(sub *sequence.Subblock, hash common.Hash, voted bool) Order {
	t.Voted = voted
	t.Leads = false
	if t.forecast.base != hash {
		t.forecast.spent = true
	}
	order := Order{Work: Answer}
	if sub.Index == 0 {
		order.Abandon = t.Open.Slot
	}
	if !t.isCandidate(hash) {
		order.Lose = t.takeCandidate()
	} else if order.Abandon == nil && t.outlastsCommit() {
		return Order{}
	}
	t.Phase = Committing
	return order
}

// outlastsCommit says whether the work ahead is still of use when the candidate is agreed on.
func (t *Turn) outlastsCommit() bool {
	c := t.Candidate
	switch {
	case !t.Phase.worksAhead():
		return false
	case c.Aside: // in a set, another operator leads next
		return !t.Voted && t.laneIsIdle(c.Subblock)
	default:
		return t.ahead.base == c.Hash && !c.Subblock.Last()
	}
}

// Committed makes a subblock the newest that is agreed. due is when the next one of its slot is complete, if there is one.
func (t *Turn) Committed(c *Candidate, due time.Time) {
	if c.Aside && t.ahead.base == t.Agreed {
		t.ahead.base = c.Hash
	}
	if t.newOrigins == c.Hash {
		t.newOrigins = common.Hash{}
	}
	t.Agreed = c.Hash
	t.Candidate = nil
	t.Open = Open{}
	if !c.Subblock.Last() {
		t.Open = Open{Slot: c.Slot, Last: c.Subblock, Due: due}
	}
}

// ResetTo makes the ledger's newest subblock the agreed one: at the start, and when a slot could not be written.
func (t *Turn) ResetTo(stored common.Hash) { t.Agreed = stored }

// Answered ends a call, and begins the work ahead that was asked for meanwhile.
func (t *Turn) Answered() Order {
	if !t.Phase.answersCall() {
		return Order{}
	}
	wanted := t.postponed
	t.Phase = Idle
	t.postponed = ahead{}
	if base, ok := t.tip(); wanted.phase == Idle || !ok || base != wanted.base {
		return Order{}
	}
	return t.begin(wanted.phase, wanted.base)
}

// Release gives up the candidate and the open slot at the end of the process. Either may be nil.
func (t *Turn) Release() (*slots.Candidate, *slots.Slot) {
	open := t.Open.Slot
	t.Open = Open{}
	return t.takeCandidate(), open
}

func (t *Turn) takeCandidate() *slots.Candidate {
	c := t.Candidate
	t.Candidate = nil
	if c == nil {
		return nil
	}
	return c.Run
}
