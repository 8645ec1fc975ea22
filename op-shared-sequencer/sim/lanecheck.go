package sim

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// laneChecker follows envelopes through the decided subblocks, without the rules of package lane.
type laneChecker struct {
	listed []*listing
	made   map[common.Hash]uint64 // when a value was first seen, by the count of events
	now    sequence.Slot
	key    *lane.Key
}

type listing struct {
	*envelope.Envelope
	id     common.Hash
	height uint64
	until  sequence.Slot
	whole  bool   // every operator has a part of its key
	shared uint64 // when an honest operator first gave a share, by the count of events
	opened bool
	once   bool // no subblock may list it again
	// From protocol version 3 on: the first height at which something else ran on its chains. It must not run after that.
	passed uint64
}

// checkShares: an operator gives shares only of envelopes whose place is decided.
func (s *sim) checkShares(o *operator, v *vote) {
	if len(v.Lane) > o.lane.VoteBytes() {
		s.fail("operator %d: a vote with %d bytes for the lane would be refused", o.index, len(v.Lane))
	}
	var said lane.Vote
	if rlp.DecodeBytes(v.Lane, &said) == nil {
		s.checkPlaced(o, said.Shares, v.height)
	}
}

func (s *sim) checkPlaced(o *operator, shares []sequence.Opened, height uint64) {
	for _, of := range shares {
		i := slices.IndexFunc(s.lane.listed, func(l *listing) bool { return l.id == of.Envelope && l.height < height })
		if i < 0 {
			s.fail("operator %d gives a share of envelope %s at height %d, before it has a place", o.index, of.Envelope, height)
		}
		if l := s.lane.listed[i]; l.shared == 0 && o.lies == nil {
			l.shared = s.order
		}
	}
}

// checkLane: nothing comes before an encrypted bundle that was chosen when a liar could read it. o has just decided the subblock,
// and not yet committed it.
func (s *sim) checkLane(o *operator, d *decision, sub *sequence.Subblock) {
	k, section := &s.lane, cmp.Or(sub.Lane, &sequence.Lane{})
	k.now = max(k.now, sub.Slot)
	holds := sub.Protocol() >= protocol.V3
	if holds {
		s.checkHolds(d.height, sub)
	}
	var places []int // of the subblock's bundles among the envelopes; after them all for others
	for run := range sub.Bundles() {
		i := slices.IndexFunc(k.listed, func(l *listing) bool { return l.Bundle == run[0].Bundle && !l.opened })
		if !holds && i >= 0 && len(places) > 0 && slices.Max(places) > i {
			s.fail("height %d: something runs before encrypted bundle %s", d.height, run[0].Bundle)
		}
		if i < 0 && !slices.ContainsFunc(k.listed, func(l *listing) bool { return l.Bundle == run[0].Bundle }) {
			i = len(k.listed)
		}
		places = append(places, i)
	}
	for _, l := range k.listed {
		l.opened = l.opened || slices.ContainsFunc(section.Opened, func(o sequence.Opened) bool { return o.Envelope == l.id })
		if holds || l.opened || !l.whole || l.until < k.now || d.round >= len(o.part.State().Set.Operators()) {
			continue
		}
		if d.height >= l.height+2 {
			s.fail("height %d round %d: envelope %s of height %d is not opened by %s", d.height, d.round, l.id, l.height, describe(d.value))
		}
		if l.shared == 0 || k.made[d.value.id] <= l.shared {
			continue
		}
		s.count["subblocks made after shares were out"]++
		if slices.ContainsFunc(sub.Steps[sub.Decrypted():], func(st sequence.Step) bool { return slices.Contains(l.Chains, uint64(st.Chain)) }) {
			s.fail("height %d: its steps were chosen when envelope %s could be read", d.height, l.id)
		}
	}
	state := o.lane.State()
	for _, data := range section.Listed {
		e, err := envelope.Decode(data)
		if err != nil {
			s.fail("height %d: %v", d.height, err)
		}
		if holds && slices.ContainsFunc(k.listed, func(l *listing) bool { return l.id == e.ID() && l.once }) {
			s.fail("height %d: envelope %s is listed again", d.height, e.ID())
		}
		whole := state.Newest().Epoch == e.Epoch && len(state.Newest().Holders) == len(s.ops)
		k.listed = append(k.listed, &listing{Envelope: e, id: e.ID(), height: d.height, until: min(sequence.Slot(e.Expiry), k.now+lane.MaxWait), whole: whole, once: holds})
	}
	s.countKey(state.Newest())
	s.missKey(state)
}

// checkHolds: in no round does anything but an earlier envelope run on an envelope's chains between its listing and its bundle.
func (s *sim) checkHolds(height uint64, sub *sequence.Subblock) {
	listed := s.lane.listed
	if open := s.check.open; open != nil && sub.Index == 0 { // it is given up
		for _, l := range listed {
			if l.passed >= height-uint64(len(open.subs)) {
				l.passed = 0
			}
		}
	}
	for w := range sequence.Works(sub.Steps) {
		place := len(listed)
		for i := 0; i < len(listed) && w.First < sub.Decrypted(); i++ {
			if listed[i].Bundle == w.Steps[0].Bundle {
				place = i
			}
		}
		if place < len(listed) {
			if l := listed[place]; l.passed > 0 {
				s.fail("height %d: encrypted bundle %s runs, and height %d ran something before it", height, l.Bundle, l.passed)
			} else if l.height+1 < height {
				s.count["envelopes ran after a hold"]++
			}
		}
		for _, l := range listed[:place] {
			if l.passed == 0 && slices.ContainsFunc(w.Steps, func(st sequence.Step) bool { return slices.Contains(l.Chains, uint64(st.Chain)) }) {
				l.passed = height
			}
		}
	}
}

func (s *sim) countKey(key *lane.Key) {
	switch was := s.lane.key; {
	case key == nil || was != nil && was.ID == key.ID:
	case was == nil:
		s.count["keys: first"]++
	case was.Epoch == key.Epoch:
		s.count["keys: shared anew"]++
	default:
		s.count["keys: new epoch"]++
	}
	s.lane.key = key
}

// checkLaneStates: operators at one height have one state of the lane, whatever they have been through.
func (s *sim) checkLaneStates() {
	states := map[uint64][]byte{}
	for _, o := range s.ops {
		own := o.lane.State().Encode()
		if other, ok := states[o.c.height]; ok && !bytes.Equal(own, other) {
			s.fail("operator %d has another state of the lane than the others before height %d", o.index, o.c.height)
		}
		if states[o.c.height] = own; s.plan.lane.on && s.plan.faults.lies == 0 && own == nil {
			s.fail("operator %d: the lane has not started", o.index)
		}
	}
}
