package bundlepool

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Add takes a bundle in. It is idempotent: for a bundle that is pending, executed or
// safe already it only returns the hash. A failed or undone bundle starts again. One with a
// replacement ID takes the place of the one that waits under it.
// Errors: *InvalidError, ErrPoolFull, ErrSenderLimit, ErrCancelled, ErrUnderpriced. The bundle
// is not to be changed afterwards.
func (p *Pool) Add(b *sequence.Bundle) (common.Hash, error) {
	return p.AddMeasured(b, p.promised.of(b))
}

// AddMeasured is Add with the measure of a wallet transaction, or nil. A bundle that has a measure already keeps that one.
func (p *Pool) AddMeasured(b *sequence.Bundle, measure *fees.Measure) (common.Hash, error) {
	hash, err := p.add(b, measure, nil)
	if err != nil {
		p.cfg.Metrics.BundleRefused(Reason(err))
	}
	return hash, err
}

// add is called without the lock, and takes it only after what takes long: recovering signatures, and
// asking the chains. height is that of another operator's submission, nil for a sender's.
func (p *Pool) add(b *sequence.Bundle, measure *fees.Measure, height *uint64) (common.Hash, error) {
	e, err := p.Check(b)
	if err != nil {
		return common.Hash{}, err
	}
	p.mu.Lock()
	accepted := p.isAccepted(e.Hash)
	if former := p.find(e.Hash); former != nil {
		e.measure = former.entry.measure
	}
	p.mu.Unlock()
	if accepted {
		p.AttachMeasure(e.Hash, measure)
		return e.Hash, nil
	}
	e.setMeasure(measure)
	found := p.admission.askChains(e)
	e.runnable = e.next && len(found.cheap) == 0
	outbid := p.admission.outbidInMempool(e)

	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkExpiry(b); err != nil { // the slot may have changed meanwhile
		return common.Hash{}, err
	}
	since := p.tally.Height
	if height != nil && p.shared {
		if !p.isNews(e.Hash, *height) {
			return common.Hash{}, ErrNoNews
		}
		since = max(since, *height)
	}
	if p.isAccepted(e.Hash) { // another call was faster
		p.attachMeasure(e.Hash, measure)
		return e.Hash, nil
	}
	r := p.find(e.Hash)
	if _, ok := p.withdrawn[e.Hash]; ok || p.tally.withdrew(e.tag) {
		return common.Hash{}, fmt.Errorf("%w: %s", ErrCancelled, e.Hash)
	}
	// The bundle's own blocks may have used the nonces of one that was undone, and made its transactions public.
	neverRan := r == nil || r.undone == 0
	if found.never != nil && neverRan {
		return common.Hash{}, found.never
	}
	if err := p.checkWhole(e); err != nil {
		return common.Hash{}, err
	}
	if err := p.replace(e); err != nil {
		return common.Hash{}, err
	}
	p.noteCopy(e)
	if r != nil && !r.entry.sendersDeferred { // they are counted as seen, and a contract's answer can change
		e.Senders = r.entry.Senders
	}
	repeated := p.repeatedItems(e, found.cheap, r != nil)
	if err := p.takePlace(e, repeated); err != nil {
		return common.Hash{}, err
	}
	if p.find(e.Hash) == nil { // new, or forgotten to make room
		p.remember(e)
	}
	if r == nil {
		r = new(record)
	}
	if neverRan {
		r.public = found.public
	}
	p.arrivals++
	e.Arrival = p.arrivals
	r.entry, r.repeated, r.outbid = e, repeated, outbid
	r.attempts, r.putOff, r.timeouts, r.failure = 0, 0, 0, nil
	r.since, r.arrivedIn = since, p.slot
	p.setState(r, Pending)
	if p.cfg.Arrived != nil {
		p.cfg.Arrived(e.Hash)
	}
	p.log.Debug("Bundle added", "bundle", e.Hash, "items", len(b.Items), "expiry", b.Expiry, "pending", len(p.waiting.byArrival))
	return e.Hash, nil
}

// isAccepted says whether a bundle need not be sent again.
func (m *memory) isAccepted(hash common.Hash) bool {
	return m.find(hash).accepted() || m.archive.find(hash) != nil
}

// minRaise is by how much more, in percent, a bundle must bid than the one it replaces: what
// every operator passes on and checks has to cost its sender something.
const minRaise = 10

// replace ends the pending bundle whose place another takes, if there is one. Of bundles with the same
// replacement ID, signed by the same account, one waits at a time. The place becomes free even if
// there is no room for the new bundle: its sender no longer wants the old one.
func (m *memory) replace(e *Entry) error {
	n, ok := e.Name()
	if !ok {
		return nil
	}
	executed := func(hash common.Hash, slot sequence.Slot) error {
		return fmt.Errorf("%w: %s was executed in slot %d under the replacement ID %s", ErrUnderpriced, hash, slot, n.ID)
	}
	if s := m.archive.executedWith(nameKey(n)); s != nil {
		return executed(s.Hash, s.Slot)
	}
	old := m.named[n]
	if old == nil {
		return nil
	}
	if old.state != Pending || old.undone > 0 {
		return executed(old.entry.Hash, old.slot)
	}
	if e.Bid.Cmp(raised(old.entry.Bid)) < 0 {
		return fmt.Errorf("%w: it bids %d wei, %s waits under the replacement ID %s with %d wei, expected %d %% more",
			ErrUnderpriced, e.Bid, old.entry.Hash, n.ID, old.entry.Bid, minRaise)
	}
	old.replacedBy = e.Hash
	m.setState(old, Replaced)
	m.log.Debug("Bundle replaced", "bundle", old.entry.Hash, "by", e.Hash)
	return nil
}
