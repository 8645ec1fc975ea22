package lane

import (
	"cmp"
	"errors"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
)

// rank is the standing of a waiting envelope: the lowest is listed first, and the highest loses its place to a better one.
// It counts the sender's earlier envelopes too. So they keep their order, and everybody's first goes before anybody's tenth.
type rank struct {
	index     int // in Lane.waiting
	uncovered uint64
	declared  uint64
}

func (r rank) compare(other rank) int {
	return cmp.Or(cmp.Compare(r.uncovered, other.uncovered), cmp.Compare(r.declared, other.declared), cmp.Compare(r.index, other.index))
}

// ranks returns those of the waiting envelopes and of a further one, if it is not nil. In protocol version 1 only arrival counts.
func (l *Lane) ranks(s *State, further *envelope.Envelope) []rank {
	ranks, claimed := make([]rank, 0, len(l.waiting)+1), s.claims().by
	add := func(e *envelope.Envelope) {
		r := rank{index: len(ranks)}
		if l.params.Agreed() {
			r.declared = claimed[e.Sender] + e.Gas
			r.uncovered = s.uncovered(e.Sender, r.declared)
			claimed[e.Sender] = r.declared
		}
		ranks = append(ranks, r)
	}
	for i := range l.waiting {
		add(l.waiting[i].Envelope)
	}
	if further != nil {
		add(further)
	}
	return ranks
}

// ranked returns the waiting envelopes, the best first.
func (l *Lane) ranked(s *State) []*Entry {
	ranks := l.ranks(s, nil)
	slices.SortFunc(ranks, rank.compare)
	entries := make([]*Entry, len(ranks))
	for i, r := range ranks {
		entries[i] = &l.waiting[r.index]
	}
	return entries
}

// worst returns the index of the envelope that ranks last if e waits too: len(l.waiting) for e itself.
func (l *Lane) worst(e *envelope.Envelope) int {
	return slices.MaxFunc(l.ranks(l.state, e), rank.compare).index
}

// wait adds an envelope for which hasPlace holds.
func (l *Lane) wait(e Entry) {
	if len(l.waiting) >= maxWaiting {
		i := l.worst(e.Envelope)
		l.displaced(l.waiting[i])
		l.waiting = slices.Delete(l.waiting, i, i+1)
	}
	l.waiting = append(l.waiting, e)
	l.changed(e.Envelope.Bundle)
}

// listWaiting lists what this operator chooses to, and returns it.
func (l *Lane) listWaiting(st *Step, fits func(*Entry) bool) (listed [][]byte) {
	if l.switchedOff() || st.holds() && l.troubled() {
		return nil
	}
	behind := map[common.Address]bool{} // senders whose later envelopes would overtake one that waits for room
	for _, entry := range l.ranked(st.State) {
		e := entry.Envelope
		if behind[e.Sender] || l.pause(e.Sender) > 0 || l.atRisk(e) != nil {
			continue
		}
		err := errNoRoom
		if l.hasTimeFor(st, e) && l.withinBudget(st, st.Queue, e) == nil {
			err = st.list(entry.ID, e, fits)
		}
		if err == nil {
			listed = append(listed, e.Encode())
		}
		behind[e.Sender] = st.credited() && errors.Is(err, errNoRoom)
	}
	return listed
}

// HasEnvelopes says whether any wait, or were listed for the open slot.
func (l *Lane) HasEnvelopes() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state != nil && len(l.state.Queue)+len(l.waiting) > 0
}
