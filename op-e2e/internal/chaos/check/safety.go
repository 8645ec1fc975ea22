package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

const (
	// reorgSlack covers the open slot, which no head shows, and the time until a node polls L1.
	reorgSlack = 8 * time.Second
	// endingTime is how long after its last slot a bundle may still be pending.
	endingTime = 20 * time.Second
)

// audit compares what users were told with the chains.
type audit struct {
	*Record
	violations
	places map[history.Tx]position
	has    map[history.Payment]uint64
}

type position struct{ block, index, time uint64 }

// Safety compares what users were told with the chains and the ledgers. It needs no schedule and no control.
func (r *Record) Safety() []Violation {
	a := &audit{Record: r, places: map[history.Tx]position{}, has: map[history.Payment]uint64{}}
	for chain, blocks := range a.chains() {
		for _, b := range blocks {
			for i, hash := range b.Txs {
				tx := history.Tx{Chain: chain, Hash: hash}
				if before, ok := a.places[tx]; ok {
					a.add(Duplicated, "transaction %s of chain %d is in blocks %d and %d", hash, chain, before.block, b.Number)
				}
				a.places[tx] = position{b.Number, uint64(i), b.Time}
			}
		}
	}
	for _, b := range r.Outcome.Balances {
		a.has[b.Payment] = b.Has
	}
	a.blocks()
	a.heads()
	a.ledgers()
	for i := range r.Ours.Requests {
		req := &r.Ours.Requests[i]
		a.answers(req, a.effects(req))
	}
	return a.violations
}

// chains are those of node 0, and none if they could not be read.
func (a *audit) chains() map[uint64][]Block {
	if len(a.Outcome.Chains) == 0 {
		return nil
	}
	return a.Outcome.Chains[0]
}

// block is nil if the outcome does not reach it.
func (a *audit) block(chain, number uint64) *Block {
	if blocks := a.chains()[chain]; len(blocks) > 0 && number-blocks[0].Number < uint64(len(blocks)) {
		return &blocks[number-blocks[0].Number]
	}
	return nil
}

func (a *audit) blocks() {
	for node, chains := range a.Outcome.Chains {
		for chain, blocks := range chains {
			if want := len(a.chains()[chain]); len(blocks) != want {
				a.add(Forked, "chain %d has %d blocks at node 0, and %d at node %d", chain, want, len(blocks), node)
			}
			for i, b := range blocks {
				if i > 0 && b.Parent != blocks[i-1].Hash {
					a.add(Lost, "block %d of chain %d does not follow the one before it, at node %d", b.Number, chain, node)
				}
				if first := a.block(chain, b.Number); first != nil && first.Hash != b.Hash {
					a.add(Forked, "block %d of chain %d is %s at node 0, and %s at node %d", b.Number, chain, first.Hash, b.Hash, node)
				}
			}
		}
	}
}

func (a *audit) heads() {
	named := map[common.Hash]bool{}
	for _, h := range a.Ours.Heads {
		if a.Schedule.Overruled(h.Chain) {
			continue
		}
		orphan := slices.ContainsFunc(a.Reorgs, func(r Reorg) bool { return slices.Contains(r.Removed, h.Origin) })
		if b := a.block(h.Chain, h.Number); b != nil && b.Hash != h.Hash && !orphan && !named[h.Hash] {
			named[h.Hash] = true
			a.add(Replaced, "block %d of chain %d was %s at node %d at %s, and is now %s", h.Number, h.Chain, h.Hash, h.Node, a.clock(h.Seen), b.Hash)
		}
	}
}

// noticed is when a node has left the L1 blocks that a reorg removed.
func (a *audit) noticed(r Reorg, node int) time.Time {
	at := r.At
	orphaned := map[uint64]bool{} // by chain: its head is on a removed block
	for _, h := range a.Ours.Heads {
		if h.Node != node {
			continue
		}
		if orphaned[h.Chain] && h.Seen.After(at) {
			at = h.Seen
		}
		orphaned[h.Chain] = slices.Contains(r.Removed, h.Origin)
	}
	return at.Add(a.Schedule.Paced(reorgSlack))
}

// takenBack says whether a block of that timestamp, of which a node spoke at some time, may have had an L1 origin that is gone.
func (a *audit) takenBack(slot uint64, node int, at time.Time) bool {
	return slices.ContainsFunc(a.Reorgs, func(r Reorg) bool { return slot >= r.Since && at.Before(a.noticed(r, node)) })
}

// exposed says whether a reorg may have removed an execution of the request. Its transactions then return to the
// mempools, and run one by one.
func (a *audit) exposed(req *history.Request) bool {
	first := req.Confirmation()
	if first == nil || len(first.Places) == 0 {
		return slices.ContainsFunc(a.Reorgs, func(r Reorg) bool {
			lastAsked := req.Sent.Add(time.Minute)
			if len(req.Answers) > 0 {
				lastAsked = req.Answers[0].At
			}
			return uint64(lastAsked.Unix()) >= r.Since && req.Sent.Before(a.noticed(r, 0))
		})
	}
	b := a.block(first.Places[0].Chain, first.Places[0].Block)
	return b != nil && a.takenBack(b.Time, first.Node, req.Sent)
}

func (a *audit) name(req *history.Request) string {
	hash := req.Bundle
	if hash == (common.Hash{}) && len(req.Txs) > 0 {
		hash = req.Txs[0].Hash
	}
	return fmt.Sprintf("%s %s of chain %d, sent at %s,", req.Kind, hash, req.Chain, a.clock(req.Sent))
}

// effects checks that a request took effect as a whole and once, or not at all. It returns whether any of it did.
func (a *audit) effects(req *history.Request) bool {
	done, slots := 0, map[uint64]bool{}
	for _, tx := range req.Txs {
		if _, ok := a.places[tx]; ok {
			done++
		}
	}
	for _, tx := range req.Known() {
		if p, ok := a.places[tx]; ok {
			slots[p.time] = true
		}
		if slices.Contains(a.Outcome.Reverted, tx) && !a.exposed(req) {
			a.add(Split, "%s has transaction %s on chain %d, which has reverted", a.name(req), tx.Hash, tx.Chain)
		}
	}
	included := done
	for _, p := range req.Payments {
		if a.has[p] > p.Amount { // payees may spend, but never a whole payment
			a.add(Duplicated, "%s has paid %d instead of %d on chain %d", a.name(req), a.has[p], p.Amount, p.Chain)
		}
		if a.has[p] > 0 {
			done++
		}
	}
	parts := len(req.Txs) + len(req.Payments)
	switch {
	case done == 0:
	case req.Kind == history.Message && included == 0:
		a.add(Duplicated, "%s has arrived, and is not on its own chain", a.name(req))
	case req.Kind == history.Message && done < parts:
		a.add(Undelivered, "%s is in block %d, and has not arrived", a.name(req), a.places[req.Txs[0]].block)
	case req.Kind == history.Reverting:
		a.add(Revived, "%s must fail, and %d of its %d effects are on the chains", a.name(req), done, parts)
	case (done < parts || len(slots) > 1) && !a.exposed(req):
		a.add(Split, "%s has %d of its %d effects on the chains, in %d slots", a.name(req), done, parts, len(slots))
	}
	return done > 0
}

// answers reports the first answer that turned out to be wrong.
func (a *audit) answers(req *history.Request, tookEffect bool) {
	for _, answer := range req.Answers {
		said := fmt.Sprintf("%s was %s at node %d at %s", a.name(req), answer.State, answer.Node, a.clock(answer.At))
		switch {
		case answer.Confirms():
			if moved := a.moved(answer); moved != "" {
				a.add(Lost, "%s: %s", said, moved)
				return
			}
		case answer.State == client.Undone && !a.exposed(req):
			a.add(Lost, "%s, and L1 took nothing of it back: %s", said, answer.Reason)
			return
		case (answer.Final || a.Steady && answer.State != client.Pending) && tookEffect && !a.exposed(req):
			a.add(Revived, "%s, finally, and is on the chains: %s", said, answer.Reason)
			return
		}
	}
	if n := len(req.Answers); n > 0 && len(a.Unrecovered) == 0 {
		last := req.Answers[n-1]
		if last.State == client.Pending && last.At.After(a.Ended.Add(a.Schedule.Paced(endingTime))) && last.At.After(time.Unix(int64(last.Expiry), 0).Add(a.Schedule.Paced(endingTime))) {
			a.add(Unrecovered, "%s is still pending at node %d, long after its last slot: %s", a.name(req), last.Node, last.Reason)
		}
	}
}

// moved describes the first transaction that is not where an answer placed it.
func (a *audit) moved(answer history.Answer) string {
	for _, told := range answer.Places {
		b := a.block(told.Chain, told.Block)
		if b == nil && len(a.Unrecovered) == 0 {
			return fmt.Sprintf("%s was in block %d of chain %d, which there is not", told.Hash, told.Block, told.Chain)
		}
		if b == nil || a.takenBack(b.Time, answer.Node, answer.At) {
			continue
		}
		is, ok := a.places[told.Tx]
		switch {
		case !ok:
			return fmt.Sprintf("%s was in block %d of chain %d, and is in none", told.Hash, told.Block, told.Chain)
		case is.block != told.Block:
			return fmt.Sprintf("%s was in block %d of chain %d, and is in block %d", told.Hash, told.Block, told.Chain, is.block)
		case told.Index != nil && is.index != *told.Index:
			return fmt.Sprintf("%s had index %d in block %d of chain %d, and has index %d", told.Hash, *told.Index, told.Block, told.Chain, is.index)
		}
	}
	return ""
}
