package builder

import (
	"cmp"
	"math/big"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/walletqueue"
)

// proposal has what wallets pay in a subblock that is not agreed on yet. It implements walletqueue.Tickets: a transaction in it
// gives its sender a ticket in advance, for one miss, so that a burst needs no second subblock.
type proposal struct {
	book   *credit.Book
	agreed atomic.Bool

	unconfirmed []walletqueue.Attempt           // that are paid only if it is agreed on
	advanced    map[credit.Wallet]*big.Int      // the tips of tickets given in advance
	owed        map[credit.Wallet]time.Duration // by the misses of those tickets
}

func newProposal(book *credit.Book) *proposal {
	return &proposal{book: book, advanced: map[credit.Wallet]*big.Int{}, owed: map[credit.Wallet]time.Duration{}}
}

func (p *proposal) add(included walletqueue.Attempt) {
	p.unconfirmed = append(p.unconfirmed, included)
	p.advanced[included.Tx.Wallet] = included.Tx.Tip
	delete(p.owed, included.Tx.Wallet)
}

func (p *proposal) Ticket(w credit.Wallet) *big.Int {
	if p.owed[w] > 0 {
		return nil
	}
	return cmp.Or(p.advanced[w], p.book.Ticket(w))
}

func (p *proposal) Missed(w credit.Wallet, took time.Duration) {
	if p.advanced[w] != nil {
		p.owed[w] += took
	} else {
		p.book.Missed(w, took)
	}
}

// settle is for the beginning of the leader's next turn. If the round was lost, nobody has paid for its searches, so their
// covers do. ahead are the bundles of a candidate that the new turn builds on. The proposal may be nil.
func (p *proposal) settle(q *walletqueue.Queue, ahead []common.Hash) {
	if p == nil {
		return
	}
	for w, took := range p.owed {
		p.book.Missed(w, took)
	}
	for _, a := range p.unconfirmed {
		if !p.agreed.Load() && !slices.Contains(ahead, a.Tx.Bundle) {
			q.Charge(a, p.book)
		}
	}
}
