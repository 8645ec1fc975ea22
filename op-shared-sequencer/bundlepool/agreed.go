package bundlepool

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/abortreason"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Ran is the result of a transaction.
type Ran struct {
	GasUsed uint64
	Status  uint64 // as in a receipt
}

// Agreed takes from the subblocks of a slot, in order and from the first on, which
// bundles were executed in it, and returns those that were not recorded as executed yet.
// A bundle that this operator never received is learned from its steps, so that every
// operator can say what became of it, and run it again when its blocks are replaced.
//
// It is for slots that other operators led, and for a restart: what the operator last saved is
// older than what it had agreed on, and without this an executed bundle would be run
// again and reported as failed. After Load, call it for the agreed slots whose blocks
// are still valid, from Pool.Slot on, in order. ran has the results of transactions, by hash; those
// that are not in it have used 0 gas, and succeeded, in the status.
func (p *Pool) Agreed(subblocks []*sequence.Subblock, ran map[common.Hash]Ran) []common.Hash {
	numbers := map[sequence.ChainID]uint64{} // of the slot's blocks
	for _, sub := range subblocks {
		for _, o := range sub.Openings {
			numbers[o.Chain] = o.ParentNumber + 1
		}
	}
	bundles := executedBundles(subblocks)
	depth := withoutLimits
	if ran == nil { // as at a start, which may pass hours of slots
		depth = withoutSenders
	}
	p.decodeUnknown(bundles, depth)
	var added []common.Hash
	for _, b := range bundles {
		for i := range b.txs {
			tx := &b.txs[i]
			tx.BlockNumber, tx.Status = numbers[tx.Chain], 1
			if result, ok := ran[tx.TxHash]; ok {
				tx.GasUsed, tx.Status = result.GasUsed, result.Status
			}
		}
		if p.recordAgreed(b) {
			added = append(added, b.hash)
		}
	}
	return added
}

// Results fills in the gas and status of transactions that Agreed was given no results for.
func (p *Pool) Results(ran map[common.Hash]Ran) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.store.pageIn(awaitBusy, func() []*page { return p.archive.pagesAwaiting(ran) })
	if p.archive.broken() != nil {
		kept := maps.Clone(ran) // the slot goes on adding to its own
		p.archive.postpone(func(records []*record) { p.fillResults(slices.Values(records), kept) })
	}
	p.fillResults(maps.Values(p.active), ran)
}

func (m *memory) fillResults(records iter.Seq[*record], ran map[common.Hash]Ran) {
	for r := range records {
		if r.state != Executed {
			continue
		}
		for i, it := range r.items {
			if result, ok := ran[it.TxHash]; ok && it.GasUsed == 0 {
				r.items = slices.Clone(r.items) // statuses and the pool's file share them
				r.items[i].GasUsed = result.GasUsed
				r.items[i].Status = result.Status
				r.explain(&r.items[i])
				m.touch(r)
			}
		}
	}
}

// executedBundle is a bundle as a slot's steps have it.
type executedBundle struct {
	hash  common.Hash
	slot  sequence.Slot
	steps []sequence.Step
	txs   []ItemResult  // without their items
	entry func() *Entry // see decodeSteps; it decodes only once
}

// executedBundles lists the bundles of a slot in the order in which they begin.
func executedBundles(subblocks []*sequence.Subblock) []*executedBundle {
	var out []*executedBundle
	byHash := map[common.Hash]*executedBundle{}
	for _, sub := range subblocks {
		for i, step := range sub.Steps {
			if step.Bundle == (common.Hash{}) {
				continue
			}
			b := byHash[step.Bundle]
			if b == nil {
				b = &executedBundle{hash: step.Bundle, slot: sub.Slot}
				byHash[step.Bundle] = b
				out = append(out, b)
			}
			b.steps = append(b.steps, step)
			if len(b.steps) == 1 {
				if _, led := sequence.Own(sequence.FirstBundle(sub.Steps[i:])); led {
					continue // it is not the bundle's
				}
			}
			for _, raw := range step.Transactions {
				b.txs = append(b.txs, ItemResult{Chain: step.Chain, TxHash: crypto.Keccak256Hash(raw)})
			}
		}
	}
	return out
}

// recordAgreed makes a bundle executed, and says whether that is new. It takes the lock.
func (p *Pool) recordAgreed(b *executedBundle) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.archive.find(b.hash); s != nil && s.Slot == b.slot && s.page.unreadable == nil && p.archiveHas(b) {
		return false
	}
	r, unreadable := p.store.findToChange(b.hash)
	if unreadable != nil {
		unreadable.postpone(func(r *record) { p.recordSteps(r, b) })
		return false
	}
	if r != nil {
		return p.recordSteps(r, b)
	}
	r = p.learn(b)
	if r == nil || !p.recordSteps(r, b) {
		return false
	}
	p.remember(r.entry)
	return true
}

// archiveHas says whether an archived bundle's execution is the given one of the same slot. Only the operator's transactions can differ.
func (p *Pool) archiveHas(b *executedBundle) bool {
	if !slices.ContainsFunc(b.steps, func(st sequence.Step) bool { return st.Relay }) {
		return true
	}
	r, err := p.store.findToRead(b.hash)
	p.store.logUnreadable(err)
	return r != nil && r.has(b)
}

// has says whether an execution is the record's last. After a reorg, a slot may be agreed on again with another leader's relays.
func (r *record) has(b *executedBundle) bool {
	lacks := func(tx ItemResult) bool {
		return !slices.ContainsFunc(r.items, func(it ItemResult) bool { return it.TxHash == tx.TxHash })
	}
	return r.inBlocks() && r.slot == b.slot && !slices.ContainsFunc(b.txs, lacks)
}

// recordSteps is recordAgreed for a bundle that has a record.
func (m *memory) recordSteps(r *record, b *executedBundle) bool {
	// One that was saved as executed may have been undone since, and agreed on again.
	if r.has(b) {
		return false
	}
	if r.slot == b.slot {
		r.recallResults(b.txs)
	}
	r.aborts = aborts(b.steps)
	for i := range b.txs {
		r.explain(&b.txs[i])
	}
	if err := m.recordExecution(r, &BundleResult{Slot: b.slot, Items: r.assignItems(b.txs, bracketed(b.steps))}); err != nil {
		m.log.Error("Agreed bundle is not what its hash says", "bundle", b.hash, "slot", b.slot, "err", err)
		return false
	}
	return true
}

// aborts returns the reasons that steps name, by transaction.
func aborts(steps []sequence.Step) (out map[common.Hash]string) {
	for _, st := range steps {
		if st.Reason == nil {
			continue
		}
		if out == nil {
			out = map[common.Hash]string{}
		}
		out[crypto.Keccak256Hash(st.Transactions[0])] = abortreason.Recorded(st.Reason).Explain(RevertReason)
	}
	return out
}

// explain gives a transaction that has failed alone the reason that its leader reports.
func (r *record) explain(it *ItemResult) {
	if it.Status == 0 {
		it.RevertReason = cmp.Or(r.aborts[it.TxHash], it.RevertReason)
	}
}

// recallResults gives transactions without a result the one that they had in the same block before a restart.
func (r *record) recallResults(txs []ItemResult) {
	for i := range txs {
		tx := &txs[i]
		for _, it := range r.items {
			if tx.GasUsed == 0 && it.TxHash == tx.TxHash && it.BlockNumber == tx.BlockNumber {
				tx.GasUsed = it.GasUsed
				tx.Status = it.Status
			}
		}
	}
}

// decodeUnknown prepares what learn will need, so that nobody waits for the lock meanwhile. A follower knows no bundle
// beforehand, and neither does a node after a snapshot. It takes the lock.
func (p *Pool) decodeUnknown(bundles []*executedBundle, depth checks) {
	var unknown []*executedBundle
	p.mu.Lock()
	for _, b := range bundles {
		b.entry = sync.OnceValue(func() *Entry { return p.decodeSteps(b, depth) })
		if p.find(b.hash) == nil && p.archive.find(b.hash) == nil {
			unknown = append(unknown, b)
		}
	}
	p.mu.Unlock()
	mapOnAllCores(unknown, func(b *executedBundle) *Entry { return b.entry() })
}

// decodeSteps returns nil if the steps are not all of the bundle, or if nobody could have sent such a bundle. It needs no lock.
func (p *Pool) decodeSteps(executed *executedBundle, depth checks) *Entry {
	b := sequence.BundleOf(executed.steps)
	if b.Hash() != executed.hash {
		return nil
	}
	e, err := p.admission.decode(b, len(b.Encode()), depth)
	if err != nil {
		p.log.Warn("Agreed bundle is not one that would be taken in", "bundle", executed.hash, "err", err)
		return nil
	}
	return e
}

// learn makes the record of a bundle that is only known from the steps that executed it, or returns nil.
func (m *memory) learn(executed *executedBundle) *record {
	e := executed.entry()
	if e == nil {
		return nil
	}
	m.arrivals++
	e.Arrival = m.arrivals
	return &record{entry: e}
}

// bracketed returns the transaction that each carrier of a bracket is for.
func bracketed(run []sequence.Step) map[common.Hash]common.Hash {
	out := map[common.Hash]common.Hash{}
	for _, steps := range sequence.Executions(run) {
		for _, st := range steps {
			if st.Carrier && len(steps) > sequence.BracketUser {
				out[crypto.Keccak256Hash(st.Transactions[0])] = crypto.Keccak256Hash(steps[sequence.BracketUser].Transactions[0])
			}
		}
	}
	return out
}

// assignItems finds the item of each transaction: its own, or the relay step that made
// it. Items that did not run are still valid in the blocks of an earlier slot: see Replaced.
func (r *record) assignItems(txs []ItemResult, carried map[common.Hash]common.Hash) []ItemResult {
	next, ran := 0, map[int]bool{}
	for i := range txs {
		tx := &txs[i]
		tx.Item = r.itemOf(&ItemResult{Chain: tx.Chain, TxHash: cmp.Or(carried[tx.TxHash], tx.TxHash)}, next)
		next = max(next, tx.Item)
		ran[tx.Item] = true
	}
	for _, it := range r.items {
		if !ran[it.Item] {
			txs = append(txs, it)
		}
	}
	slices.SortStableFunc(txs, func(a, b ItemResult) int { return cmp.Compare(a.Item, b.Item) })
	return txs
}

// itemOf finds the item of a transaction from an item on, -1 if there is none.
func (r *record) itemOf(tx *ItemResult, from int) int {
	for i := from; i < len(r.entry.Transactions); i++ {
		if own := r.entry.Transactions[i]; own != nil && own.Hash() == tx.TxHash {
			return i
		}
	}
	for i := from; i < len(r.entry.Transactions); i++ {
		if it := &r.entry.Bundle.Items[i]; it.Relay() && it.Chain == tx.Chain {
			return i
		}
	}
	return -1
}
