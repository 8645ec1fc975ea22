package walletqueue

import (
	"cmp"
	"math/big"
	"slices"
	"sync"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Cover says who answers for a search that ends without inclusion.
type Cover uint8

const (
	Uncovered Cover = iota // nobody, so the transaction is not searched
	Ticket                 // the sender's last payment; the transaction waits
	Allowance              // the leader; the transaction waits
	Binding                // the transaction itself, which runs alone and pays
)

const (
	// The allowance gets one of unpaidShare parts of a leader's time, and holds maxUnpaid. So do binding searches that end unpaid.
	unpaidShare = 8
	maxUnpaid   = 250 * time.Millisecond
	// Overruns are repaid with one of overrunShare parts of each turn. From a debt of maxOverrun the queue rests.
	overrunShare = 4
	maxOverrun   = 250 * time.Millisecond
	// leastRepaid is what any search may take without a debt. Late turns have next to no length: with only their part, one search
	// that has waited for a busy client would stop the queue for dozens of them.
	leastRepaid = 150 * time.Millisecond
)

// Queue is what a leader keeps from one turn to the next. The zero value is ready. Only GoingTip may be called concurrently.
type Queue struct {
	Sketches Sketches

	missed   time.Duration // that the allowance has paid for, and not got back yet
	escaped  time.Duration // likewise, of binding searches that have ended unpaid, through cold state or a lost round
	overrun  time.Duration // that paid searches have taken beyond the queue's time, and not repaid yet
	refilled time.Time

	homes map[sequence.ChainID]*home
	going sync.Map // a goingTip for each home chain
}

// home is one chain's part of the queue. Chains take turns, because a chain's owner gets its own tips back.
type home struct {
	// These halve with each turn.
	used                  time.Duration
	paidLight, paidOthers time.Duration // the parts of it that their senders answer for

	all flood
	// others is the flood as transactions meet it that are not light. While it lasts, a tip that has passed them would not get one in.
	others flood
}

func (h *home) isFull() bool { return h.all.isFull() }

// endTurn takes the chain's transactions that were left out. It returns the going tip, or nil.
func (h *home) endTurn(now time.Time, leftOut []*Tx) *big.Int {
	othersAreLeftOut := slices.ContainsFunc(leftOut, func(tx *Tx) bool { return !tx.isLight() })
	forOthers := h.others.endTurn(now, othersAreLeftOut)
	forAll := h.all.endTurn(now, len(leftOut) > 0)
	return cmp.Or(forOthers, forAll)
}

// owesLightOnes says that light transactions have had less of a full queue's time than the others.
func (h *home) owesLightOnes() bool { return h.isFull() && h.paidLight < h.paidOthers }

func (h *home) notePaid(a Attempt) {
	if a.Tx.light {
		h.paidLight += a.Took
	} else {
		h.paidOthers += a.Took
	}
	h.all.notePayment(a.Ended, a.Tx.rank)
	if !a.Tx.passes {
		h.others.notePayment(a.Ended, a.Tx.rank)
	}
}

func (q *Queue) home(id sequence.ChainID) *home {
	if q.homes == nil {
		q.homes = map[sequence.ChainID]*home{}
	}
	if q.homes[id] == nil {
		q.homes[id] = new(home)
	}
	return q.homes[id]
}

// BeginTurn adds the shares of a turn. Turns that overlap, as when a subblock is built again, count once.
func (q *Queue) BeginTurn(now time.Time, length time.Duration) {
	passed := max(0, now.Sub(q.refilled))
	length = max(0, min(length, passed))
	q.refilled = now
	q.missed = max(0, q.missed-length/unpaidShare)
	q.escaped = max(0, q.escaped-length/unpaidShare)
	repaid := max(length/overrunShare, min(leastRepaid, passed))
	q.overrun = max(0, q.overrun-repaid)
	q.Sketches.repay(length / sketchShare)
}

// EndTurn takes the chains that had a block in a turn, and the transactions that were left out for lack of time.
func (q *Queue) EndTurn(now time.Time, chains []sequence.ChainID, leftOut []*Tx) {
	for _, id := range chains {
		h := q.home(id)
		h.used /= 2
		h.paidLight /= 2
		h.paidOthers /= 2
		ofChain := slices.DeleteFunc(slices.Clone(leftOut), func(tx *Tx) bool { return tx.Home != id })
		q.going.Store(id, goingTip{h.endTurn(now, ofChain), now})
	}
}

// Rests says that no search begins, because earlier ones have ended too late.
func (q *Queue) Rests() bool { return q.overrun >= maxOverrun }

// HasAllowance says whether the leader would answer for a miss.
func (q *Queue) HasAllowance() bool { return q.missed < maxUnpaid }

// letsBind says whether another binding search may begin. A read of an account that finds a gap costs its sender nothing. So
// transactions that may have one leave half of the time to the others.
func (q *Queue) letsBind(tx *Tx) bool {
	limit := maxUnpaid
	if !tx.Runnable {
		limit /= 2
	}
	return q.escaped < limit
}

// Result is how far a transaction has come in its turn.
type Result uint8

const (
	Waited   Result = iota // for a known need, without a call to an engine
	Read                   // its account has shown that it cannot run
	Priced                 // for an auction; its cover is charged later, unless it is included
	Missed                 // or has failed
	Included               // with its remote calls, or alone
)

// Attempt is a transaction's turn.
type Attempt struct {
	Tx     *Tx
	Cover  Cover
	Result Result
	Ended  time.Time
	Took   time.Duration
	Late   time.Duration // the part of Took that counts as an overrun
}

// Tickets has those of the senders.
type Tickets interface {
	// Ticket returns the highest tip that a wallet's ticket covers, or nil if it has none left.
	Ticket(w credit.Wallet) *big.Int
	// Missed takes time from a wallet's ticket.
	Missed(w credit.Wallet, took time.Duration)
}

// Count takes an attempt that has ended.
func (q *Queue) Count(a Attempt, tickets Tickets) {
	h := q.home(a.Tx.Home)
	h.used += a.Took
	if a.Result == Read || a.Result == Missed {
		q.Charge(a, tickets)
	}
	// The overrun of a free miss is not the queue's: else junk would stop those who pay.
	if a.Result == Included || a.Result == Missed && a.Cover == Ticket {
		q.overrun += a.Late
		h.notePaid(a)
	}
}

// Charge has an attempt's cover answer for its time. Count does that itself, so this is for one that turns out unpaid later.
func (q *Queue) Charge(a Attempt, tickets Tickets) {
	switch a.Cover {
	case Ticket:
		tickets.Missed(a.Tx.Wallet, a.Took)
	case Allowance:
		q.missed += a.Took
	case Binding:
		q.escaped += a.Took
	}
}
