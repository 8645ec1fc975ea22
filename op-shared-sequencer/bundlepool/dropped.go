package bundlepool

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A reorg puts the transactions of an undone bundle into mempools, which keep them for ever and pass them to each other, and
// anybody may have read them in the replaced blocks. Yet none of them may run alone, and a wallet hears that its transaction was
// dropped, and cost nothing. The rules here keep those promises.

// wasPublic says that an item's transaction could run alone before its bundle did, as the target of a backrun can. That is no
// reason to run a wallet's, whose sender hears that it was dropped.
func (r *record) wasPublic(item int) bool {
	if IsWalletTx(r.entry.Bundle) {
		return false
	}
	return slices.Contains(r.public, uint64(item)) || item == 0 && r.entry.followsStranger()
}

// followsStranger says that the bundle gives a rebate for another account's transaction, which no mempool here need have had yet.
func (e *Entry) followsStranger() bool {
	if !e.followsItem() {
		return false
	}
	senders := e.withSenders().Senders
	return !slices.Contains(senders[1:], senders[0])
}

// hasLost says that a chain's block of the bundle's last execution was replaced.
func (r *record) hasLost(chain sequence.ChainID) bool { return slices.Contains(r.replacedOn, chain) }

// exposed says that a reorg has published an item's transaction, and that only this pool keeps it from running alone.
func (r *record) exposed(item int) bool {
	tx := r.entry.Transactions[item]
	if tx == nil || mark.Has(tx) {
		return false
	}
	return r.hasLost(r.entry.Bundle.Items[item].Chain) && !r.wasPublic(item)
}

// dropped lists the items whose transactions are given up, and must never run without the others.
func (r *record) dropped() (items []int) {
	if r.state != Undone {
		return nil
	}
	for i := range r.entry.Transactions {
		if r.exposed(i) {
			items = append(items, i)
		}
	}
	return items
}

func (r *record) isDropped() bool { return len(r.dropped()) > 0 }

// outlived says that no leader runs a wallet's transaction again that has lost its blocks: the set has passed its expiry. The
// pool's own slot does not tell, as each operator takes that back at another moment of a reorg.
func (m *memory) outlived(r *record) bool {
	if r.undone == 0 || r.half() {
		return false
	}
	return IsWalletTx(r.entry.Bundle) && r.entry.Bundle.Expiry < m.tally.Highest
}

// othersMayRun says that a wallet's transaction is undone here, and another leader may still run it.
func (m *memory) othersMayRun(r *record) bool {
	outbid := r.replacedBy != common.Hash{}
	isUndone := r.state == Undone && IsWalletTx(r.entry.Bundle)
	return m.shared && isUndone && !outbid && r.entry.Bundle.Expiry >= m.tally.Highest
}

// Dropped lists a chain's transactions of undone bundles, in the order of their hashes, but those that were public before. They are
// among those of Reserved, and a mempool should drop them too.
func (p *Pool) Dropped(chain sequence.ChainID) (out []common.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.reserved.replaced {
		for _, i := range r.dropped() {
			if id := r.entry.chainTx(i); id.Chain == chain {
				out = append(out, id.Tx)
			}
		}
	}
	slices.SortFunc(out, common.Hash.Cmp)
	return slices.Compact(out)
}

func (m *memory) pastRetention(r *record) bool { return r.endedAt+m.cfg.UndoneRetention < m.slot }

// reviewDropped forgets the undone bundles whose retention is over and whose dropped transactions' nonces are used, and keeps the
// others for another retention. Beyond MaxFinished or MaxFinishedSize it also forgets those that this node's mempools lack.
// It takes the lock.
func (p *Pool) reviewDropped() {
	p.mu.Lock()
	due, kept, keptBytes := p.dueForReview()
	p.mu.Unlock()
	if len(due) == 0 {
		return
	}
	var txs []Sent
	for _, d := range due {
		senders := d.entry.withSenders().Senders
		for _, i := range d.items {
			id := d.entry.chainTx(i)
			txs = append(txs, Sent{id.Chain, id.Tx, senders[i]})
		}
	}
	answers := p.cfg.Known(txs)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, d := range due {
		known := answers[:len(d.items)]
		answers = answers[len(d.items):]
		r := p.active[d.entry.Hash]
		if r == nil || !slices.Equal(r.dropped(), d.items) {
			continue
		}
		crowded := kept > p.cfg.MaxFinished || keptBytes > p.cfg.MaxFinishedSize
		if d.mayStillRun(known, crowded) {
			r.endedAt = p.slot
			r.keptLonger = true
			p.touch(r)
			continue
		}
		// After a reorg an engine keeps its old head until it gets another block. That head may have the transaction itself.
		onOldBranch := func(k Known) bool { return k.At <= r.endedAt+p.cfg.UndoneRetention }
		if slices.ContainsFunc(known, onOldBranch) {
			continue
		}
		kept--
		keptBytes -= r.entry.Size
		p.leave(r)
		p.forget(r.entry)
	}
}

// droppedItems are those of one bundle.
type droppedItems struct {
	entry *Entry
	items []int
}

// mayStillRun takes what the chains know of each item.
func (d droppedItems) mayStillRun(known []Known, crowded bool) bool {
	for i, k := range known {
		nonceIsFree := k.Nonce <= d.entry.Transactions[d.items[i]].Nonce()
		answered := k.Balance != nil
		crowdedOut := crowded && answered && !k.Public
		if nonceIsFree && !crowdedOut {
			return true
		}
	}
	return false
}

// dueForReview also counts all bundles with dropped transactions, and their bytes.
func (m *memory) dueForReview() (due []droppedItems, all, size int) {
	asked := 0
	for _, r := range m.reserved.replaced {
		items := r.dropped()
		if len(items) == 0 {
			continue
		}
		all++
		size += r.entry.Size
		if m.pastRetention(r) && asked < maxWeeded {
			due = append(due, droppedItems{r.entry, items})
			asked += len(items)
		}
	}
	return due, all, size
}
