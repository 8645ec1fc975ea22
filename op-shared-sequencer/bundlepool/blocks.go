package bundlepool

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// blockIndex finds bundles by the blocks of their last execution, also by those that were replaced.
type blockIndex map[chainBlock]map[*record]bool

type chainBlock struct {
	chain  sequence.ChainID
	number uint64
}

func (x blockIndex) add(r *record) {
	for _, it := range r.items {
		b := chainBlock{it.Chain, it.BlockNumber}
		if x[b] == nil {
			x[b] = map[*record]bool{}
		}
		x[b][r] = true
	}
}

func (x blockIndex) remove(r *record) {
	for _, it := range r.items {
		b := chainBlock{it.Chain, it.BlockNumber}
		if delete(x[b], r); len(x[b]) == 0 {
			delete(x, b)
		}
	}
}

// numbers lists a chain's blocks above a number that have a wanted bundle.
func (x blockIndex) numbers(chain sequence.ChainID, above uint64, wanted func(*record) bool) (out []uint64) {
	for b, records := range x {
		if b.chain != chain || b.number <= above {
			continue
		}
		for r := range records {
			if wanted(r) {
				out = append(out, b.number)
				break
			}
		}
	}
	return out
}

// Latest says that the chain's engine has a block as its head. A block gets there a moment after it
// was agreed on, and when the slot is over if that has several subblocks.
func (p *Pool) Latest(chain sequence.ChainID, number uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.heads[chain] = max(p.heads[chain], number)
	maps.DeleteFunc(p.confirmedAhead, func(b chainBlock, _ bool) bool { return b.chain == chain && b.number <= number })
}

// Settled says that the chain's blocks up to number are settled: safe, or finalized if
// the caller wants to be certain. Bundles settled on all their chains are no longer
// reserved; they are remembered for the retention time and can still be replaced.
func (p *Pool) Settled(chain sequence.ChainID, number uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	have, ok := p.settled[chain]
	if ok && have >= number {
		return
	}
	p.settled[chain] = number
	p.version++
	for _, pg := range p.archive.pagesOn(chain, func(on *span) bool { return on.first <= number && on.last >= have }) {
		p.reportSettled(p.archive.settle(pg, p.settled, p.slot))
	}
	for b, records := range p.byBlock {
		if b.chain != chain || b.number > number {
			continue
		}
		for r := range records {
			if r.state == Executed {
				p.settle(r)
			}
		}
	}
}

// settle makes an executed bundle safe if its blocks are.
func (m *memory) settle(r *record) {
	for _, it := range r.items {
		if n, ok := m.settled[it.Chain]; !ok || n < it.BlockNumber {
			return
		}
	}
	m.setState(r, Safe)
}

// Replaced says that the chain's blocks from number on are no longer its own. Every
// executed bundle with a transaction in them is undone as a whole, over all its chains:
// it is pending again if its expiry has not passed or if it is half, and undone
// otherwise. When the last valid block of a half bundle is replaced, the bundle is
// like the others from then on, and undone if its expiry has passed: so a bundle can be in again
// of one chain's call and in undone of the next one's. After a reorg, call Advance with
// the slot the set goes back to first. The hashes are in order of arrival.
func (p *Pool) Replaced(chain sequence.ChainID, number uint64) (again, undone []common.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.store.pageIn(awaitBusy, func() []*page {
		return p.archive.pagesOn(chain, func(on *span) bool { return on.last >= number })
	})
	p.postponeUndo(chain, number, func(*record) bool { return true })
	p.dropBlocks(chain, number)
	p.beforeReorg = p.arrivals
	var hit []*record
	for _, known := range []map[common.Hash]*record{p.active, p.finished.byHash} {
		for _, r := range known {
			if r.loseBlocks(chain, number) {
				hit = append(hit, r)
			}
		}
	}
	return p.undo(hit, chain, number)
}

// Unsettled lists the chain's blocks that have bundles and are neither settled nor replaced, ascending.
func (p *Pool) Unsettled(chain sequence.ChainID) []uint64 {
	stands := func(r *record) bool { return !slices.Contains(r.replacedOn, chain) }
	return p.blocksWith(chain, 0, func(eth.BlockID) bool { return false }, stands)
}

// Unconfirmed lists the blocks above a number for Confirm: those of Unsettled, and those that were reported as replaced. It leaves
// out archived bundles that were confirmed in a block which is still canonical. That function must not call the pool.
func (p *Pool) Unconfirmed(chain sequence.ChainID, above uint64, canonical func(eth.BlockID) bool) []uint64 {
	return p.blocksWith(chain, above, canonical, func(*record) bool { return true })
}

// blocksWith takes the lock. It calls canonical without it, as the answer may have to wait for the ledger's disk.
func (p *Pool) blocksWith(chain sequence.ChainID, above uint64, canonical func(eth.BlockID) bool, wanted func(*record) bool) []uint64 {
	p.mu.Lock()
	above = max(above, p.settled[chain])
	pages := p.archive.pagesOn(chain, func(on *span) bool { return on.last > above })
	out := p.byBlock.numbers(chain, above, wanted)
	p.mu.Unlock()

	for _, pg := range pages {
		on := pg.spans[chain] // spans never change
		if on.confirmedIn != (eth.BlockID{}) && canonical(on.confirmedIn) {
			continue
		}
		for _, n := range on.blocks {
			if n > above {
				out = append(out, n)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// ConfirmedIn says that Confirm has taken all unconfirmed blocks of the branch that ends in head.
func (p *Pool) ConfirmedIn(chain sequence.ChainID, head eth.BlockID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.confirmedIn[chain] = head
}

// unconfirm is for a new execution. If its blocks have numbers that are confirmed already, it is on another branch.
func (m *memory) unconfirm(items []ItemResult) {
	for _, it := range items {
		delete(m.confirmedAhead, chainBlock{it.Chain, it.BlockNumber})
		if it.BlockNumber <= m.confirmedIn[it.Chain].Number {
			delete(m.confirmedIn, it.Chain)
		}
	}
}

// Confirm takes the status of each transaction in the chain's canonical block of a number. A bundle that was executed at
// that number and is not in this block was executed on another branch: it is undone as by Replaced. The others are
// latest on this chain, even if older blocks are still to be confirmed. That includes those which Replaced has undone: an operator
// may hear that a bundle has run again before its own chain has left the old branch.
func (p *Pool) Confirm(chain sequence.ChainID, number uint64, statuses map[common.Hash]uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	contradicted := func(r *record) bool {
		return slices.ContainsFunc(r.items, func(it ItemResult) bool {
			if it.Chain != chain || it.BlockNumber != number {
				return false
			}
			status, ok := statuses[it.TxHash]
			return !ok || (status != types.ReceiptStatusSuccessful && !r.entry.Bundle.Items[it.Item].MayRevert)
		})
	}
	p.store.pageInContradicted(chain, number, contradicted)
	p.postponeUndo(chain, number, func(r *record) bool { return r.state != Safe && contradicted(r) })
	p.confirmedAhead[chainBlock{chain, number}] = true
	var hit, found []*record
	for r := range p.byBlock[chainBlock{chain, number}] {
		switch {
		case !contradicted(r):
			found = append(found, r)
		case r.loseBlocks(chain, number):
			hit = append(hit, r)
		}
	}
	p.undo(hit, chain, number)
	slices.SortFunc(found, func(a, b *record) int { return cmp.Compare(a.entry.Arrival, b.entry.Arrival) })
	for _, r := range found {
		p.regainBlock(r, chain)
	}
}

// regainBlock notes that a chain has its part of a bundle's last execution, which may have counted as replaced. Only
// all parts together count: a leader could put an unmarked one back alone, to run the marked ones as the rest of a half.
func (m *memory) regainBlock(r *record, chain sequence.ChainID) {
	if !slices.Contains(r.replacedOn, chain) || slices.Contains(r.foundOn, chain) {
		return
	}
	r.foundOn = append(r.foundOn, chain)
	if len(r.foundOn) < len(r.replacedOn) {
		return
	}
	r.replacedOn, r.foundOn = nil, nil
	r.failure, r.undoneAt, r.replacedBy = nil, 0, common.Hash{}
	m.setState(r, Executed)
	m.settle(r)
}

// postponeUndo has some bundles of the unreadable pages lose a chain's blocks from a number on.
func (m *memory) postponeUndo(chain sequence.ChainID, number uint64, concerns func(*record) bool) {
	m.archive.postpone(func(records []*record) {
		var hit []*record
		for _, r := range records {
			if concerns(r) && r.loseBlocks(chain, number) {
				hit = append(hit, r)
			}
		}
		m.undo(hit, chain, number)
	})
}

// undo takes back the executions of bundles that have lost a block of the chain.
func (m *memory) undo(hit []*record, chain sequence.ChainID, number uint64) (again, undone []common.Hash) {
	slices.SortFunc(hit, func(a, b *record) int { return cmp.Compare(a.entry.Arrival, b.entry.Arrival) })
	m.recoverSenders(hit)
	for _, r := range hit {
		m.touch(r)
		if r.inBlocks() {
			r.keepRelays()
			r.undone++
			r.undoneAt = m.slot
		}
		switch {
		case r.state == Undone:
		case m.lastSlot(r) < m.slot, m.outlived(r):
			r.failure = &Failure{Item: -1, Chain: chain, Reason: fmt.Sprintf(
				"block %d of chain %s was replaced after the last slot %d had passed", number, chain, r.entry.Bundle.Expiry)}
			m.end(r, Undone)
			undone = append(undone, r.entry.Hash)
		case r.state != Pending:
			m.setState(r, Pending)
			again = append(again, r.entry.Hash)
		}
	}
	if len(again)+len(undone) > 0 {
		m.log.Warn("Blocks with bundles were replaced", "chain", chain, "from", number, "again", len(again), "undone", len(undone))
	}
	return again, undone
}

// dropBlocks forgets that a chain's blocks from a number on were settled, and that its engine has them.
func (m *memory) dropBlocks(chain sequence.ChainID, from uint64) {
	maps.DeleteFunc(m.confirmedAhead, func(b chainBlock, _ bool) bool { return b.chain == chain && b.number >= from })
	if have, ok := m.settled[chain]; ok && have >= from {
		if from == 0 {
			delete(m.settled, chain)
		} else {
			m.settled[chain] = from - 1
		}
		m.version++
	}
	if head, ok := m.heads[chain]; ok && head >= from {
		m.heads[chain] = max(from, 1) - 1
	}
}
