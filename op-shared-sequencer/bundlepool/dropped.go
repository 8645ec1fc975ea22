package bundlepool

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A wallet hears that its undone transaction was dropped, and cost nothing. But the reorg has put it into mempools, which keep it
// for ever and pass it to each other, and other operators may not have given it up yet. The rules here keep that promise.

func (r *record) isDropped() bool { return r.state == Undone && IsWalletTx(r.entry.Bundle) }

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
	return m.shared && r.isDropped() && !outbid && r.entry.Bundle.Expiry >= m.tally.Highest
}

// Dropped lists a chain's wallet transactions that are undone, in the order of their hashes. They are among those of Reserved, and
// a mempool should drop them too.
func (p *Pool) Dropped(chain sequence.ChainID) (out []common.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.reserved.replaced {
		if r.isDropped() && r.entry.Bundle.Items[0].Chain == chain {
			out = append(out, r.entry.Transactions[0].Hash())
		}
	}
	slices.SortFunc(out, common.Hash.Cmp)
	return out
}

func (m *memory) pastRetention(r *record) bool { return r.endedAt+m.cfg.UndoneRetention < m.slot }

// reviewDropped forgets the dropped transactions whose retention is over and whose nonces are used, and keeps the others for
// another retention. Beyond MaxFinished or MaxFinishedSize it also forgets those that this node's mempool lacks. It takes the lock.
func (p *Pool) reviewDropped() {
	p.mu.Lock()
	due, kept, keptBytes := p.dueForReview()
	p.mu.Unlock()
	if len(due) == 0 {
		return
	}
	txs := make([]Sent, len(due))
	for i, e := range due {
		own, _ := e.withSenders().questions()
		txs[i] = own[0]
	}
	known := p.cfg.Known(txs)
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, k := range known {
		r := p.active[due[i].Hash]
		if r == nil || !r.isDropped() {
			continue
		}
		nonceIsFree := k.Nonce <= r.entry.Transactions[0].Nonce()
		answered := k.Balance != nil
		crowded := kept > p.cfg.MaxFinished || keptBytes > p.cfg.MaxFinishedSize
		crowdedOut := crowded && answered && !k.Public
		if nonceIsFree && !crowdedOut {
			r.endedAt = p.slot
			p.touch(r)
			continue
		}
		// After a reorg an engine keeps its old head until it gets another block. That head may have the transaction itself.
		if k.At <= r.endedAt+p.cfg.UndoneRetention {
			continue
		}
		kept--
		keptBytes -= r.entry.Size
		p.leave(r)
		p.forget(r.entry)
	}
}

// dueForReview also counts all dropped transactions, and their bytes.
func (m *memory) dueForReview() (due []*Entry, all, bytes int) {
	for _, r := range m.reserved.replaced {
		if !r.isDropped() {
			continue
		}
		all++
		bytes += r.entry.Size
		if m.pastRetention(r) && len(due) < maxWeeded {
			due = append(due, r.entry)
		}
	}
	return due, all, bytes
}
