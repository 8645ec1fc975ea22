package builder

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// queue has the bundles that wait for room on one side of the fills. They keep their places, so they must cost those behind
// them next to nothing: a bundle runs once to show its bill, and is judged by that afterwards.
type queue struct {
	members map[common.Hash]bool
	waiting []Tried                   // those of them that have not run
	chains  map[sequence.ChainID]bool // on which one waits
	senders map[sender]bool           // have a bundle that waits, for whatever reason
	nonces  map[sender]uint64         // their next ones, as far as they are read
}

type sender struct {
	chain   sequence.ChainID
	account common.Address
}

func newQueue() queue {
	return queue{members: map[common.Hash]bool{}, chains: map[sequence.ChainID]bool{}, senders: map[sender]bool{}, nonces: map[sender]uint64{}}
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
		q.senders[s] = true
	}
}

// executed notes that a bundle has changed its senders' nonces.
func (q *queue) executed(e *bundlepool.Entry) {
	for s := range firstNonces(e) {
		delete(q.nonces, s)
	}
}

// join notes that a bundle had no room on a chain, or with 0 waits for something else.
func (q *queue) join(e *bundlepool.Entry, chain sequence.ChainID) {
	q.members[e.Hash] = true
	q.chains[chain] = true
	q.holdsUp(e)
}

// heldUp says whether a bundle's nonce has not come, while another bundle of that sender waits.
func (q *queue) heldUp(ctx context.Context, e *bundlepool.Entry, blocks map[sequence.ChainID]*Block) (bool, error) {
	for s, nonce := range firstNonces(e) {
		if _, read := q.nonces[s]; q.senders[s] && !read {
			account, err := blocks[s.chain].Session.Account(ctx, s.account)
			if err != nil {
				return false, &ChainError{s.chain, fmt.Errorf("reading the nonce of %s: %w", s.account, err)}
			}
			q.nonces[s] = account.Nonce
		}
		if q.senders[s] && nonce > q.nonces[s] {
			return true, nil
		}
	}
	return false, nil
}
