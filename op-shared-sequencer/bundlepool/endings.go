package bundlepool

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// standing says how far the set is from agreeing with the end that a bundle has come to in this pool. The numbers are stored.
type standing uint8

const (
	// unshared: the bundle has not ended, was executed once, or ended at protocol version 1.
	unshared standing = iota
	// aside: this operator does not run it, and has nothing against it. It gave way to another, or expired by the clock.
	aside
	// proposed: this operator lists it when it leads.
	proposed
	// agreed: no honest operator runs it any more.
	agreed
)

// awaited says whether other operators may still run a bundle that has ended here.
func (s standing) awaited() bool { return s == aside || s == proposed }

var endingKinds = map[State]sequence.EndingKind{Failed: sequence.EndFailed, Cancelled: sequence.EndCancelled, Replaced: sequence.EndReplaced}

// standingOf is that of a bundle that comes to a state by this operator's own judgement.
func (m *memory) standingOf(s State) standing {
	switch {
	case !m.shared:
	case s == Expired:
		return aside
	case endingKinds[s] != 0:
		return proposed
	}
	return unshared
}

// setAside takes a pending bundle out of this pool alone.
func (m *memory) setAside(r *record, reason string) {
	r.failure = &Failure{Item: -1, Reason: reason}
	m.end(r, Failed)
	if r.standing == proposed {
		r.standing = aside
	}
}

// ShareEndings says that the set is at protocol version 2 or later. From now on a bundle that ends here stays pending
// for its sender until the set agrees.
func (p *Pool) ShareEndings() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shared = true
}

// Listing describes the subblock that a leader lists endings in.
type Listing struct {
	// Failed has the bundles that failed while it was built.
	Failed map[common.Hash]*Failure
	// Omit says that a bundle is not to be listed in it.
	Omit func(bundle common.Hash) bool
	// Most and Bytes bound the endings, beside the protocol's limits.
	Most, Bytes int
}

// endingBytes is the most that an ending takes beside its reason.
const endingBytes = 26

// Endings returns what this operator lists in a subblock that it leads. The oldest bundles get the room first.
func (p *Pool) Endings(in Listing) (out []sequence.Ending) {
	due := p.dueEndings(in)
	due = due[:min(len(due), in.Most, sequence.MaxEndings, in.Bytes/endingBytes)]
	room := min(in.Bytes-len(due)*endingBytes, sequence.MaxWhyBytes)
	for i := range due {
		r := &due[i]
		e := sequence.Ending{Tag: r.entry.tag, Kind: endingKinds[r.state]}
		if sealed := sealWhy(r.entry.Hash, r.failure, r.replacedBy); len(sealed) <= room {
			e.Why = sealed
			room -= len(sealed)
		}
		out = append(out, e)
	}
	slices.SortFunc(out, func(a, b sequence.Ending) int { return a.Tag.Cmp(b.Tag) })
	return out
}

// dueEndings returns copies of the records to list, by arrival. It takes the lock.
func (p *Pool) dueEndings(in Listing) (due []record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.shared {
		return nil
	}
	for hash, r := range p.awaited {
		counts := r.listedAt > 0 && r.listedAt+tallyHeights > p.tally.Height
		if r.standing == proposed && !counts && !in.Omit(hash) {
			due = append(due, *r)
		}
	}
	for hash, failure := range in.Failed {
		if r := p.active[hash]; r != nil && r.awaitsFirstExecution() && !in.Omit(hash) {
			due = append(due, record{entry: r.entry, state: Failed, failure: failure})
		}
	}
	slices.SortFunc(due, func(a, b record) int { return cmp.Compare(a.entry.Arrival, b.entry.Arrival) })
	return due
}

// Turn says how a subblock was agreed on. An operator that is alone leaves all but Own and Failed zero.
type Turn struct {
	Height       uint64
	Leader       common.Address
	Power, Total uint64 // of the leader, and of the set
	Own          bool   // this operator led
	// Failed has the bundles that failed while this operator built it.
	Failed map[common.Hash]*Failure
}

// Count takes every agreed subblock, in order, before its bundles' outcomes. It ends the bundles that enough leaders
// have listed, and those whose expiry the set has passed. If it returns true, the pool has to be saved before the subblock's
// slot is stored; Announce then lets senders see the endings. Heights may be repeated after a restart.
func (p *Pool) Count(sub *sequence.Subblock, by Turn) (save bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if by.Height == 0 {
		by = Turn{Height: p.tally.Height + 1, Power: 1, Total: 1, Own: by.Own, Failed: by.Failed}
	}
	if !p.shared || by.Height <= p.tally.Height {
		return len(p.unannounced) > 0
	}
	p.tally.moveTo(by.Height)
	p.tally.Highest = max(p.tally.Highest, sub.Slot)
	if len(sub.Endings) > 0 {
		p.countEndings(sub.Endings, by)
	}
	p.expireAgreed()
	return len(sub.Endings) > 0 || len(p.unannounced) > 0
}

func (m *memory) countEndings(endings []sequence.Ending, by Turn) {
	m.version++
	l := &list{Height: by.Height, Leader: by.Leader, Power: by.Power}
	for _, e := range endings {
		if _, known := m.tags[e.Tag]; !known {
			e.Why = nil
		}
		l.Entries = append(l.Entries, listed{e, m.tally.suffices(e.Tag, by)})
	}
	m.tally.add(l)
	for _, e := range l.Entries {
		r := m.find(m.tags[e.Ending.Tag])
		if r == nil || r.since >= by.Height || !r.mayEndByList() {
			continue
		}
		if by.Own {
			r.listedAt = by.Height
		}
		if e.Final {
			m.endAsListed(r, by.Failed[r.entry.Hash])
		} else if r.state == Pending && m.tally.incomplete() {
			m.setAside(r, skipped)
		}
	}
}

// mayEndByList says whether leaders' lists count for a bundle. What was executed once is left alone: it may have to be completed.
func (r *record) mayEndByList() bool {
	return r.undone == 0 && (r.state == Pending || r.standing.awaited())
}

const skipped = "this operator has skipped subblocks that may have ended it, and leaves it to the others"

// endAsListed ends a bundle that enough leaders have listed. What this operator has found itself counts more than their word.
// own is the failure of its attempt in the subblock, if there was one.
func (m *memory) endAsListed(r *record, own *Failure) {
	if r.standing == proposed {
		m.conclude(r, r.state)
		return
	}
	failure := own.Shortened()
	var replacedBy common.Hash
	for _, l := range slices.Backward(m.tally.byTag[r.entry.tag]) {
		f, by := openWhy(r.entry, l.Ending.Why)
		failure = cmp.Or(failure, f)
		replacedBy = cmp.Or(replacedBy, by)
	}
	r.failure = failure
	switch m.tally.kind(r.entry.tag) {
	case sequence.EndCancelled:
		m.conclude(r, Cancelled)
	case sequence.EndReplaced:
		r.replacedBy = replacedBy
		m.conclude(r, Replaced)
	default:
		r.attempts++
		r.failure = cmp.Or(failure, &Failure{Item: -1, Reason: "other operators have ended it, and have the reason"})
		m.conclude(r, Failed)
	}
}

// expireAgreed ends the bundles whose last slot is below an agreed one. An L1 reorg may bring that slot back, but not them.
func (m *memory) expireAgreed() {
	passed := func(r *record) bool { return r.undone == 0 && r.entry.Bundle.Expiry < m.tally.Highest }
	var due []*record
	for _, r := range slices.AppendSeq(slices.Clone(m.waiting.byArrival), maps.Values(m.awaited)) {
		if passed(r) {
			due = append(due, r)
		} else if r.state == Pending && m.outlived(r) {
			m.expire(r)
		}
	}
	slices.SortFunc(due, func(a, b *record) int { return cmp.Compare(a.entry.Arrival, b.entry.Arrival) })
	for _, r := range due {
		if r.state == Pending {
			m.expire(r)
		}
		state := r.state
		if r.standing == aside {
			state = Expired
		}
		m.conclude(r, state)
	}
}

// conclude records an agreed ending.
func (m *memory) conclude(r *record, s State) {
	if m.find(r.entry.Hash) != r { // forgotten, to make room for another that has ended
		return
	}
	if r.state != s {
		m.cfg.Metrics.BundleBecame(s)
	}
	m.leave(r)
	r.standing = agreed
	r.since = m.tally.Height
	m.unannounced[r.entry.Hash] = true
	m.enter(r, s)
}

// Announce lets senders see the endings that Count has found. They are on disk by now, so that no restart takes them back.
func (p *Pool) Announce() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cfg.Watcher != nil {
		for hash := range p.unannounced {
			p.cfg.Watcher.BundleChanged(hash)
		}
	}
	clear(p.unannounced)
}

// Recall takes the ledger's newest subblocks after Load. Endings in them that the pool has not counted mean that the ledger
// is from a snapshot, or that the pool's file was lost. The pool then runs nothing that they may have ended.
func (p *Pool) Recall(subblocks []*sequence.Subblock) { p.RecallAt(0, subblocks) }

// RecallAt is Recall with the height of the last subblock in the pool's set, 0 if it has none. Its slot alone does not tell
// whether a subblock was counted: slots go back after an L1 reorg, and for a chain that catches up.
func (p *Pool) RecallAt(end uint64, subblocks []*sequence.Subblock) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, sub := range subblocks {
		if sub.Version == 0 {
			continue
		}
		p.tally.Highest = max(p.tally.Highest, sub.Slot)
		later := uint64(len(subblocks) - 1 - i)
		if len(sub.Endings) == 0 || sub.Slot <= p.loaded && end <= p.tally.Height+later {
			continue
		}
		p.version++
		p.tally.Gap = unknownHeight
		for _, r := range slices.Clone(p.waiting.byArrival) {
			if r.undone == 0 {
				p.setAside(r, skipped)
			}
		}
	}
	p.expireAgreed()
}

// Earliest is the lowest expiry that a new bundle may have. After an L1 reorg it can be above Slot.
func (p *Pool) Earliest() sequence.Slot {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.earliest()
}

func (m *memory) earliest() sequence.Slot { return max(m.slot, m.tally.Highest) }

// undecided says whether a bundle has ended here, and is still pending for its sender.
func (m *memory) undecided(r *record) bool {
	return m.shared && (r.standing.awaited() || m.unannounced[r.entry.Hash])
}
