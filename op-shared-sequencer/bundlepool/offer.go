package bundlepool

import (
	"cmp"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Pending lists the bundles that may be executed in the slot, in the order to try them:
// those that were put off less often first, and of the same number of times those that
// arrived first. Only attempts since the last execution count, so one whose blocks were
// replaced has its old place again. A half bundle is listed past its expiry. The entries
// are shared and not to be changed.
func (p *Pool) Pending(slot sequence.Slot) []*Entry {
	p.mu.Lock()
	defer p.mu.Unlock()
	candidates := make([]*record, 0, len(p.waiting.byArrival))
	for _, r := range p.waiting.byArrival {
		if p.admission.stillAllows(r.entry.Bundle) && r.entry.Bundle.First() <= slot && p.lastSlot(r) >= slot {
			candidates = append(candidates, r)
		}
	}
	slices.SortStableFunc(candidates, func(a, b *record) int { return cmp.Compare(a.putOff, b.putOff) })
	return inNonceOrder(candidates)
}

// lastSlot is the last one in which a pending bundle may be executed.
func (m *memory) lastSlot(r *record) sequence.Slot {
	if !r.half() {
		return r.entry.Bundle.Expiry
	}
	return max(r.entry.Bundle.Expiry, r.undoneAt+m.cfg.UndoneRetention)
}

// Changed is closed when a bundle becomes pending. Take it before Pending, so that none is missed.
func (p *Pool) Changed() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.changed
}
