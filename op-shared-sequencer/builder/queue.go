package builder

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// queue has the bundles that wait for room on one side of the fills. They keep their places, so they must cost those behind
// them next to nothing: a bundle runs once to show its bill, and is judged by that afterwards.
type queue struct {
	crowded map[common.Hash]bool
	waiting []Tried                   // those of them that have not run
	chains  map[sequence.ChainID]bool // on which one waits
	// senders have a bundle that waits, for whatever reason. The value is their next nonce, nil until it is read.
	senders map[sender]*uint64
}

type sender struct {
	chain   sequence.ChainID
	account common.Address
}

// openQueue forgets who had no room, so that they are tried again in their order.
func (r *run) openQueue() {
	for hash := range r.queue.crowded {
		delete(r.tried, hash)
		if !r.tookOvertime {
			r.leastUntil = time.Time{} // a late slot still has time for what the fills leave
		}
	}
	r.queue = queue{crowded: map[common.Hash]bool{}, chains: map[sequence.ChainID]bool{}, senders: map[sender]*uint64{}}
	r.books = books{}
}

// firstNonces yields the senders of a bundle, each with its first nonce.
func firstNonces(e *bundlepool.Entry) iter.Seq2[sender, uint64] {
	return func(yield func(sender, uint64) bool) {
		var seen []sender
		for i, tx := range e.Transactions {
			if s := (sender{e.Bundle.Items[i].Chain, e.Senders[i]}); tx != nil && !slices.Contains(seen, s) {
				if seen = append(seen, s); !yield(s, tx.Nonce()) {
					return
				}
			}
		}
	}
}

// holdsUp notes that a bundle waits, and with it those that have its senders' later nonces.
func (q *queue) holdsUp(e *bundlepool.Entry) {
	for s := range firstNonces(e) {
		if _, ok := q.senders[s]; !ok {
			q.senders[s] = nil
		}
	}
}

// executed notes that a bundle has changed its senders' nonces.
func (q *queue) executed(e *bundlepool.Entry) {
	for s := range firstNonces(e) {
		if q.senders[s] != nil {
			q.senders[s] = nil
		}
	}
}

// join notes that a bundle had no room on a chain, or with 0 waits for something else.
func (q *queue) join(e *bundlepool.Entry, chain sequence.ChainID) {
	q.crowded[e.Hash] = true
	q.chains[chain] = true
	q.holdsUp(e)
}

// heldUp says whether a bundle's nonce has not come, while another bundle of that sender waits.
func (r *run) heldUp(ctx context.Context, e *bundlepool.Entry) (bool, error) {
	for s, nonce := range firstNonces(e) {
		next, waits := r.queue.senders[s]
		if waits && next == nil {
			account, err := r.blocks[s.chain].Session.Account(ctx, s.account)
			if err != nil {
				return false, &ChainError{s.chain, fmt.Errorf("reading the nonce of %s: %w", s.account, err)}
			}
			next = &account.Nonce
			r.queue.senders[s] = next
		}
		if waits && nonce > *next {
			return true, nil
		}
	}
	return false, nil
}

// queues says whether a bundle waits without an attempt, and notes why.
func (r *run) queues(ctx context.Context, e *bundlepool.Entry) (bool, error) {
	why := r.inVain(e)
	if why == nil {
		if held, err := r.heldUp(ctx, e); !held {
			return false, err
		}
		why = blameless(bundlepool.Failure{Item: -1, Reason: "its nonce is too high, while an earlier bundle of its sender waits"})
	}
	outcome := why.outcome(r.Slot, nil)
	outcome.Kind = bundlepool.Wait
	r.queue.join(e, why.Chain)
	r.queue.waiting = append(r.queue.waiting, Tried{e.Hash, outcome})
	return true, nil
}

// inVain says why an attempt would find no room. A bundle may use less gas than it declares, and pay more than its tips. The first in
// the queue always gets to show that, and the others while little is wasted.
func (r *run) inVain(e *bundlepool.Entry) *failure {
	if known := r.bills[e.Hash]; known != nil {
		return known.crowdedOut(r.books)
	}
	most, least := r.declared(e)
	if least.outgrows(r.books) {
		return nil
	}
	if why := most.crowdedOut(r.books); why == nil || r.queue.chains[why.Chain] && !r.allowance.Spares(e.Declared().Total()) {
		return why
	}
	return least.crowdedOut(r.books)
}

// forgetBills drops those of bundles that do not wait any more.
func (r *run) forgetBills() {
	if len(r.bills) == 0 {
		return
	}
	kept := map[common.Hash]*bill{}
	for _, e := range r.Bundles.Pending(r.Slot) {
		if b := r.bills[e.Hash]; b != nil {
			kept[e.Hash] = b
		}
	}
	r.bills = kept
}
