package bundlepool

import (
	"errors"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// ErrNoNews says that the pool has a submission already, or that it may have ended.
var ErrNoNews = errors.New("the bundle is known, or may have ended")

// Submissions returns what to pass on of the given bundles, or of all that wait here if none is given. shared is false
// at protocol version 1, which has no submissions.
func (p *Pool) Submissions(hashes ...common.Hash) (out []sequence.Submission, shared bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.shared {
		return nil, false
	}
	records := p.waiting.byArrival
	if len(hashes) > 0 {
		records = nil
		for _, hash := range hashes {
			r := p.find(hash)
			if r == nil {
				continue
			}
			failureUnagreed := r.state == Failed && r.standing.awaited()
			if r.state == Pending || failureUnagreed {
				records = append(records, r)
			}
		}
	}
	for _, r := range records {
		out = append(out, sequence.Submission{Height: max(r.since, p.tally.Height), Bundle: r.entry.Bundle})
	}
	return out, true
}

// Take is Add for a bundle from another operator. Errors: ErrNoNews, and those of Add.
func (p *Pool) Take(s sequence.Submission) error {
	return p.TakeMeasured(s, p.promised.of(s.Bundle))
}

// TakeMeasured is Take with the measure of a wallet transaction, or nil.
func (p *Pool) TakeMeasured(s sequence.Submission, measure *fees.Measure) error {
	hash := s.Bundle.Hash()
	p.mu.Lock()
	news := p.isNews(hash, s.Height)
	p.mu.Unlock()
	if !news { // before the signatures are recovered
		return ErrNoNews
	}
	_, err := p.add(s.Bundle, measure, &s.Height)
	if err != nil && !errors.Is(err, ErrNoNews) {
		p.cfg.Metrics.BundleRefused(Reason(err))
	}
	return err
}

// isNews says whether another operator's submission is to be taken in. A bundle that waits already takes on its height.
func (m *memory) isNews(hash common.Hash, height uint64) bool {
	r := m.find(hash)
	switch {
	case m.archive.find(hash) != nil:
		return false
	case !m.shared: // if a bundle that has failed here was sent again to another operator, that one executes it
		return r == nil
	case r != nil && r.state == Pending && height > max(r.since, m.tally.Height):
		r.since = height
		m.touch(r)
		return false
	case m.tally.endedAfter(sequence.TagOf(hash), height):
		return false
	case r == nil:
		return true
	case r.state != Failed:
		return false
	case r.standing == agreed:
		return height >= r.since
	}
	// The other operator is ahead, and may have seen it end and be sent again.
	return r.standing.awaited() && height > max(r.since, m.tally.Height)
}
