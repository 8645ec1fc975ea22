package bundlepool

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Slot is the slot that the last Advance named.
func (p *Pool) Slot() sequence.Slot {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.slot
}

// slotSavedEvery is how often the slot alone is a reason to save an idle pool. A restart reads the ledger from the saved slot on.
const slotSavedEvery = 256

// Advance says which slot is built now. Pending bundles whose expiry is before it
// end, half ones later (see the package comment); what ended long ago is forgotten. The slot may go
// back after a reorg, which does not bring bundles back by itself: see Replaced.
func (p *Pool) Advance(slot sequence.Slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slot/slotSavedEvery != p.slot/slotSavedEvery {
		p.version++
	}
	p.slot = slot
	for _, r := range p.active {
		switch {
		case r.state == Pending && p.lastSlot(r) < slot:
			p.expire(r)
		case r.state == Undone && !r.isDropped() && p.pastRetention(r):
			p.leave(r)
			p.forget(r.entry)
		}
	}
	for hash, expiry := range p.withdrawn {
		if expiry < slot {
			delete(p.withdrawn, hash)
			p.outdate(hash)
		}
	}
	p.forgetFinished()
	p.archive.forgetSafe(&p.cfg, slot)
	p.forgetOmitted()
}

// expire ends a bundle whose last slot has passed. If its attempts failed, their reason says more.
func (m *memory) expire(r *record) {
	if r.failure == nil {
		missed := "executed"
		if r.half() {
			missed = "completed; some of its blocks were replaced"
		} else if r.undone > 0 {
			missed = "executed again; its blocks were replaced"
		} else if why := m.waitsFor(r); why != "" {
			missed = "executed: " + why
		} else if hash := r.entry.Bundle.Terms.Followed(); hash != (common.Hash{}) {
			missed = fmt.Sprintf("executed: transaction %s, which it follows, did not come", hash)
		}
		r.failure = &Failure{Item: -1, Reason: fmt.Sprintf("last slot %d passed before it was %s", m.lastSlot(r), missed)}
	}
	m.end(r, Expired)
}

// finishedBundles are those that are neither active nor forgotten: failed, expired, cancelled,
// replaced, and safe.
type finishedBundles struct {
	byHash map[common.Hash]*record
	bytes  int
	// queue has them in the order in which they ended. Its entry of a bundle that was sent again, or whose
	// blocks were replaced, is stale.
	queue []ending
	ends  uint64 // how many bundles have ended
}

type ending struct {
	hash   common.Hash
	number uint64 // record.endNumber, unless the entry is stale
}

func (f *finishedBundles) add(r *record) {
	f.byHash[r.entry.Hash] = r
	f.bytes += r.entry.Size
	f.ends++
	r.endNumber = f.ends
	f.queue = append(f.queue, ending{r.entry.Hash, r.endNumber})
}

func (f *finishedBundles) remove(r *record) {
	if f.byHash[r.entry.Hash] != nil {
		delete(f.byHash, r.entry.Hash)
		f.bytes -= r.entry.Size
	}
}

// ended returns the bundle of a queue's entry, nil if the entry is stale.
func (f *finishedBundles) ended(e ending) *record {
	if r := f.byHash[e.hash]; r != nil && r.endNumber == e.number {
		return r
	}
	return nil
}

// forgetFinished drops finished bundles that are too old or too many.
func (m *memory) forgetFinished() {
	m.forgetOf(&m.finished, m.cfg.MaxFinished, m.cfg.MaxFinishedSize)
	m.forgetOf(&m.endedRepeats, max(m.cfg.MaxFinished/8, 1), m.cfg.MaxFinishedSize/8)
}

func (m *memory) forgetOf(f *finishedBundles, most, mostBytes int) {
	for len(f.queue) > 0 {
		if r := f.ended(f.queue[0]); r != nil {
			if len(f.byHash) <= most && f.bytes <= mostBytes && r.endedAt+m.cfg.Retention >= m.slot {
				break
			}
			f.remove(r)
			m.forget(r.entry)
		}
		f.queue = f.queue[1:]
	}
	// A bundle that is sent and fails over and over leaves a stale entry each time.
	if len(f.queue) > 2*len(f.byHash)+64 {
		f.queue = slices.DeleteFunc(f.queue, func(e ending) bool { return f.ended(e) == nil })
	}
}
