package turns

import (
	"maps"
	"sync"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

// Outcome says how a turn has ended.
type Outcome int

const (
	Lost   Outcome = iota // a later round has begun
	Agreed                // on a subblock that does not seal its slot
	Sealed                // the slot, whose blocks are delivered
)

// Turn is a leader's round.
type Turn[Leader comparable] struct {
	Leader    Leader
	Round     int
	Operators int // of the set
}

// Accounts are those that one operator keeps of all leaders. The zero value knows no debts. Safe for concurrent use.
type Accounts[Leader comparable] struct {
	mu    sync.Mutex
	due   time.Time // the next subblock
	ended time.Time // the last turn
	debts map[Leader]time.Duration
}

// Start notes that this operator takes part. Only the first call counts. After a restart, the next subblock may be long overdue.
func (a *Accounts[Leader]) Start(now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ended.IsZero() {
		a.ended = now
	}
}

// Due notes when the next subblock is.
func (a *Accounts[Leader]) Due(at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.due = at
}

// Began is when the present round did. Its deadline counts from there.
func (a *Accounts[Leader]) Began() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return later(a.ended, a.due)
}

// End charges a turn. Half of its share lies before the due time, and half after. So a punctual turn is not charged for the time
// that the one before it has left idle.
func (a *Accounts[Leader]) End(t Turn[Leader], o Outcome, now time.Time, p Pace) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ended.IsZero() { // it was agreed on before this operator took part
		return
	}
	share := p.share(o)
	took := max(0, now.Sub(later(a.ended, a.due.Add(-share/2))))
	// A turn that is skipped here must repay something. Between distant operators its votes alone can outlast a share, and
	// if only this operator sees the debt, the others go on with full blocks.
	if a.skips(t, p) {
		took = min(took, share/2)
	}
	if a.debts == nil {
		a.debts = map[Leader]time.Duration{}
	}
	a.debts[t.Leader] = min(a.debts[t.Leader]+took-share, limits.MostOwed*p.Block)
	maps.DeleteFunc(a.debts, func(_ Leader, debt time.Duration) bool { return debt <= 0 })
	a.ended = now
}

// Debt is what a leader owes.
func (a *Accounts[Leader]) Debt(leader Leader) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.debts[leader]
}

// Skips says whether a turn gets no vote. Later rounds are never skipped, so no debts can halt a set.
func (a *Accounts[Leader]) Skips(t Turn[Leader], p Pace) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.skips(t, p)
}

func (a *Accounts[Leader]) skips(t Turn[Leader], p Pace) bool {
	return t.Round < t.Operators/2 && a.debts[t.Leader] > p.Block
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
