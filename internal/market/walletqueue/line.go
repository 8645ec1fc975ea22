package walletqueue

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Line has the transactions of one pass, in their order.
type Line struct {
	queue       *Queue
	tickets     Tickets
	byArrival   bool
	byBidsAlone bool
	ready       map[sequence.ChainID]*ready
	behind      map[place][]*Tx // by the place of their predecessor
}

// ready has a chain's transactions that may be next. Each list has the best first.
type ready struct{ light, others []*Tx }

func (r *ready) listOf(tx *Tx) *[]*Tx {
	if tx.light {
		return &r.light
	}
	return &r.others
}

type place struct {
	credit.Wallet
	nonce uint64
}

// Line orders transactions. With byArrival, tips count only on chains whose queue is full.
func (q *Queue) Line(txs []*Tx, tickets Tickets, byArrival bool) *Line {
	l := &Line{queue: q, tickets: tickets, byArrival: byArrival, ready: map[sequence.ChainID]*ready{}, behind: map[place][]*Tx{}}
	taken := map[place]bool{}
	for _, tx := range txs {
		taken[place{tx.Wallet, tx.Nonce}] = true
	}
	for _, tx := range txs {
		switch before := (place{tx.Wallet, tx.Nonce - 1}); {
		case tx.Nonce > 0 && taken[before]:
			l.behind[before] = append(l.behind[before], tx)
		case !tx.Paused:
			l.offer(tx, tx.Tip)
		}
	}
	return l
}

func (l *Line) offer(tx *Tx, rank *big.Int) {
	tx.rank, tx.light = rank, tx.isLight()
	if l.ready[tx.Home] == nil {
		l.ready[tx.Home] = new(ready)
	}
	list := l.ready[tx.Home].listOf(tx)
	at, _ := slices.BinarySearchFunc(*list, tx, l.compare)
	*list = slices.Insert(*list, at, tx)
}

// compare orders two transactions of one chain, the better one first.
func (l *Line) compare(a, b *Tx) int {
	byTip := !l.byArrival || l.queue.home(a.Home).isFull()
	if order := b.rank.Cmp(a.rank); byTip && order != 0 {
		return order
	}
	return cmp.Compare(a.Arrival, b.Arrival)
}

// Next takes the next transaction out, and says who would answer for its search. It returns nil if none is left, or no time.
func (l *Line) Next(timeLeft time.Duration) (*Tx, Cover) {
	if timeLeft <= 0 {
		return nil, Uncovered
	}
	for tx := l.first(); tx != nil; tx = l.first() {
		r := l.ready[tx.Home]
		tx.passes = len(r.others) > 0 && l.compare(r.others[0], tx) < 0
		list := r.listOf(tx)
		*list = (*list)[1:]
		paid := l.tickets.Ticket(tx.Wallet)
		cover := l.cover(tx, paid)
		if cover != Uncovered || paid == nil {
			return tx, cover
		}
		l.offer(tx, paid) // a bid that may end unpaid counts only as far as it was paid before
	}
	return nil, Uncovered
}

// first is the next transaction of the chain that has used the least time.
func (l *Line) first() (tx *Tx) {
	for id := range l.ready {
		next := l.firstOf(id)
		if next != nil && (tx == nil || l.chainGoesFirst(next, tx)) {
			tx = next
		}
	}
	return tx
}

// firstOf is a chain's best transaction, unless its light ones are due. It is nil if there is none.
func (l *Line) firstOf(id sequence.ChainID) *Tx {
	r := l.ready[id]
	switch {
	case len(r.light)+len(r.others) == 0:
		return nil
	case len(r.light) == 0:
		return r.others[0]
	case len(r.others) == 0, l.compare(r.light[0], r.others[0]) <= 0, l.mayPass(r.light[0], r.others[0]):
		return r.light[0]
	}
	return r.others[0]
}

// lightAdvantage is how many times as much another transaction must bid to keep a light one out of its share. A tip is for each
// gas that a transaction pays for, which says nothing about its search: one that aborts may take so many times as long, and pay less.
const lightAdvantage = 10

func (l *Line) mayPass(light, other *Tx) bool {
	if l.byBidsAlone || !l.queue.home(light.Home).owesLightOnes() {
		return false
	}
	return fees.For(lightAdvantage, light.rank).Cmp(other.rank) >= 0
}

// ForAuction lets no transaction pass a better one, as the line is only for pricing the best.
func (l *Line) ForAuction() *Line {
	l.byBidsAlone = true
	return l
}

func (l *Line) chainGoesFirst(a, b *Tx) bool {
	byTime := cmp.Compare(l.queue.home(a.Home).used, l.queue.home(b.Home).used)
	return cmp.Or(byTime, cmp.Compare(a.Arrival, b.Arrival)) < 0
}

// cover is the first that applies. paid is the tip of the sender's ticket, or nil.
func (l *Line) cover(tx *Tx, paid *big.Int) Cover {
	switch {
	case paid != nil && paid.Cmp(tx.rank) >= 0:
		return Ticket
	case l.queue.HasAllowance():
		return Allowance
	case tx.mayBind() && l.queue.letsBind(tx):
		return Binding
	}
	return Uncovered
}

// Unbind puts back a transaction that lacks the margin to bind, if a ticket for a lower tip can cover it instead.
func (l *Line) Unbind(tx *Tx) {
	tx.noMargin = true
	if l.tickets.Ticket(tx.Wallet) != nil {
		l.offer(tx, tx.rank)
	}
}

// Included offers the transactions that have waited for this one.
func (l *Line) Included(tx *Tx) {
	at := place{tx.Wallet, tx.Nonce}
	for _, next := range l.behind[at] {
		next.Runnable = true
		l.offer(next, next.Tip)
	}
	delete(l.behind, at)
}

// LeftOut returns the transactions that would have a cover, if there were time.
func (l *Line) LeftOut() (txs []*Tx) {
	for _, id := range slices.Sorted(maps.Keys(l.ready)) {
		for _, tx := range slices.Concat(l.ready[id].light, l.ready[id].others) {
			if l.tickets.Ticket(tx.Wallet) != nil || l.cover(tx, nil) != Uncovered {
				txs = append(txs, tx)
			}
		}
	}
	return txs
}
