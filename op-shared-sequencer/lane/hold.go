package lane

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// From protocol version 3 on a listed envelope counts as read, and holds its chains until it is settled. Plain users pay for
// that, so these limits keep holds short and rare. They are part of the rules. Times are in seconds.
const (
	minHold = 3
	// maxTurns ends a hold also while chains catch up, when Now stands still.
	maxTurns = 100

	minPause      = 4
	maxPause      = 1024
	pauseHalfLife = 600

	// Beyond manySpent, only envelopes that expire within shortLife are listed. That bounds State.Spent.
	manySpent = 1024
	shortLife = 60
)

// holds says whether the subblock's rules know holds.
func (st *Step) holds() bool { return st.sub.Protocol() >= protocol.V3 }

// holdUntil is the last slot of a hold that begins now.
func (s *State) holdUntil(e *envelope.Envelope) sequence.Slot {
	return min(sequence.Slot(e.Expiry), s.Now+max(minHold, 2*s.Pace))
}

// held returns the chains of the unsettled entries that meet a condition, ascending.
func (s *State) held(by func(*Entry) bool) (chains []sequence.ChainID) {
	for i := range s.Queue {
		if e := &s.Queue[i]; !e.settled && by(e) {
			for _, c := range e.Envelope.Chains {
				chains = append(chains, sequence.ChainID(c))
			}
		}
	}
	slices.Sort(chains)
	return slices.Compact(chains)
}

// Holds says whether an envelope keeps all else off a chain.
func (l *Lane) Holds(chain sequence.ChainID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.holds() && l.state.held(func(e *Entry) bool { return e.on(chain) }) != nil
}

// holds says whether the next subblock's rules know holds. The caller holds mu.
func (l *Lane) holds() bool { return l.state != nil && l.params.Version >= protocol.V3 }

// hold applies the verdict of an entry that waits. after are the steps behind its place.
func (st *Step) hold(e *Entry, v sequence.Verdict, after []sequence.Step) error {
	if len(v.Relays) > 0 {
		return fmt.Errorf("bundle %s waits, and has relays", e.Envelope.Bundle)
	}
	if e.touchedBy(after) {
		return fmt.Errorf("bundle %s holds its chains, and something runs before it", e.Envelope.Bundle)
	}
	if !st.hasBlocks(e.Envelope) {
		return nil
	}
	e.Turns++
	if e.Turns <= st.dishonest() {
		e.Until = st.holdUntil(e.Envelope)
	}
	return nil
}

// dishonest is how many leaders in a row may leave an entry waiting on purpose.
func (s *State) dishonest() uint64 { return uint64(len(s.Members) / 3) }

func (st *Step) hasBlocks(e *envelope.Envelope) bool {
	return !slices.ContainsFunc(e.Chains, func(c uint64) bool { return st.sub.Result(sequence.ChainID(c)).Chain == 0 })
}

// pause stops listing after a hold that honest leaders could not end. Only time makes the next pause shorter: whoever can make one
// envelope too slow for a turn can make others run.
func (st *Step) pause() {
	if st.Now >= st.Resume {
		st.Pause = min(max(2*st.Pause, minPause), maxPause)
		st.Resume = st.Now + st.Pause
	}
}

// forget lets the pause and the spent envelopes fade, after Now has risen by Pace.
func (st *Step) forget() {
	st.Pause >>= st.Now/pauseHalfLife - (st.Now-st.Pace)/pauseHalfLife
	if st.Resume <= st.Now {
		st.Resume = 0
	}
	over := func(s Spent) bool { return s.Expiry < st.Now }
	if !slices.ContainsFunc(st.Spent, over) {
		return
	}
	st.Spent = slices.DeleteFunc(slices.Clone(st.Spent), over)
	if len(st.Spent) == 0 {
		st.Spent = nil // RLP would not omit an empty list
	}
}

// Spent is an envelope that was listed. To list it again, a leader could put a transaction before a bundle that it has read.
type Spent struct {
	Tag    uint64 // the first bytes of its ID
	Expiry sequence.Slot
}

func tagOf(id common.Hash) uint64 { return binary.BigEndian.Uint64(id[:]) }

// spent says whether an envelope was listed, and its place in Spent.
func (s *State) spent(id common.Hash) (int, bool) {
	return slices.BinarySearchFunc(s.Spent, tagOf(id), func(s Spent, tag uint64) int { return cmp.Compare(s.Tag, tag) })
}

// mayHold says why an envelope cannot begin a hold now.
func (st *Step) mayHold(id common.Hash, e *envelope.Envelope) error {
	_, again := st.spent(id)
	switch life := sequence.Slot(e.Expiry) - st.Now; {
	case again:
		return errors.New("it was listed before")
	case st.Now < st.Resume:
		return fmt.Errorf("listing is paused until slot %d", st.Resume)
	case st.debtOn(e) > debtOfWait*st.dishonest():
		return fmt.Errorf("%w: holds owe other transactions %d subblocks", errNoRoom, st.debtOn(e))
	case slices.ContainsFunc(st.Queue, func(o Entry) bool { return !o.settled && o.Height < st.Height && o.meets(e) }):
		return fmt.Errorf("%w: one of its chains is held", errNoRoom)
	case life > MaxAhead:
		return fmt.Errorf("it expires in more than %d s", MaxAhead)
	case life > shortLife && len(st.Spent) >= manySpent:
		return fmt.Errorf("%w: %d envelopes are remembered, so it waits for its last %d s", errNoRoom, len(st.Spent), shortLife)
	}
	return nil
}

// beginHold changes an entry that is being listed.
func (st *Step) beginHold(e *Entry) {
	e.Until, e.Way.Shared = st.holdUntil(e.Envelope), e.Way.Listed
	i, _ := st.spent(e.ID)
	st.Spent = slices.Insert(slices.Clip(st.Spent), i, Spent{tagOf(e.ID), sequence.Slot(e.Envelope.Expiry)}) // earlier states share it
}
