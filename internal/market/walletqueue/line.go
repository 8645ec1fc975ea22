package walletqueue

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Line has the transactions of one pass, in their order.
type Line struct {
	queue     *Queue
	tickets   Tickets
	byArrival bool
	ready     map[sequence.ChainID][]*Tx // the best first
	behind    map[place][]*Tx            // by the place of their predecessor
}

type place struct {
	credit.Wallet
	nonce uint64
}

// Line orders transactions. With byArrival, tips count only on chains whose queue is full.
func (q *Queue) Line(txs []*Tx, tickets Tickets, byArrival bool) *Line {
	l := &Line{queue: q, tickets: tickets, byArrival: byArrival, ready: map[sequence.ChainID][]*Tx{}, behind: map[place][]*Tx{}}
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
	tx.rank = rank
	byTip := !l.byArrival || l.queue.home(tx.Home).isFull()
	at, _ := slices.BinarySearchFunc(l.ready[tx.Home], tx, func(a, b *Tx) int {
		if order := b.rank.Cmp(a.rank); byTip && order != 0 {
			return order
		}
		return cmp.Compare(a.Arrival, b.Arrival)
	})
	l.ready[tx.Home] = slices.Insert(l.ready[tx.Home], at, tx)
}

// Next takes the next transaction out, and says who would answer for its search. It returns nil if none is left, or no time.
func (l *Line) Next(timeLeft time.Duration) (*Tx, Cover) {
	if timeLeft <= 0 {
		return nil, Uncovered
	}
	for tx := l.first(); tx != nil; tx = l.first() {
		l.ready[tx.Home] = l.ready[tx.Home][1:]
		paid := l.tickets.Ticket(tx.Wallet)
		cover := l.cover(tx, paid)
		if cover != Uncovered || paid == nil {
			return tx, cover
		}
		l.offer(tx, paid) // a bid that may end unpaid counts only as far as it was paid before
	}
	return nil, Uncovered
}

// first is the best transaction of the chain that has used the least time.
func (l *Line) first() (tx *Tx) {
	for _, ready := range l.ready {
		if len(ready) > 0 && (tx == nil || l.chainGoesFirst(ready[0], tx)) {
			tx = ready[0]
		}
	}
	return tx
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
		for _, tx := range l.ready[id] {
			if l.tickets.Ticket(tx.Wallet) != nil || l.cover(tx, nil) != Uncovered {
				txs = append(txs, tx)
			}
		}
	}
	return txs
}
