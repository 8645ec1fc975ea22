package sim

import (
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// lanePlan is what a seed does with encrypted bundles.
type lanePlan struct {
	on bool
	// After this height the operators have other powers, so that they need a new key. 0: never.
	change uint64
	leaves bool // instead, the last one leaves the set
	misses bool // an operator is down while the first key is made, so that it is shared anew
	fees   protocol.Fees
}

// drawLane switches the lane on for one seed in four. Their storms are longer: the first key takes a dozen heights.
func (s *sim) drawLane(p *plan) {
	if s.seed%4 != 3 {
		return
	}
	p.lane.on = true
	p.storm += 15 * time.Second / time.Duration(p.subblocks)
	p.lane.misses = p.faults.crashes && p.faults.lies == 0
	if s.chance(40) {
		p.lane.change, p.lane.leaves = uint64(5+s.rng.Intn(15*p.subblocks)), s.chance(30) && 3*p.faults.lies < p.operators-1
	}
}

// missKey has the last operator down for as long as the first key is being made.
func (s *sim) missKey(state *lane.State) {
	switch o := s.ops[len(s.ops)-1]; {
	case !s.plan.lane.misses || state == nil || !s.stormy():
	case state.Newest() != nil:
		s.plan.lane.misses = false
		s.schedule(s.now, nil, o.start)
	case state.Height == 1:
		s.schedule(s.now, nil, o.crash)
	}
}

// leaks says whether a message is lost, so that at some heights only one of four operators votes for the first block. Its shares
// are out then, and the next leader makes another block.
func (s *sim) leaks(to int, m any) bool {
	if !s.plan.lane.on || !s.plan.faults.allAtOne || !s.plan.faults.network || !s.stormy() {
		return false
	}
	switch m := m.(type) {
	case *proposal:
		return m.height%5 == 0 && m.round == 0 && to == int(m.height+1)%len(s.ops)
	case *vote:
		return m.height%5 == 0 && m.round == 0 && m.kind == prevote && m.from == int(m.height+2)%len(s.ops)
	}
	return false
}

// encrypt puts most bundles into envelopes once an operator has a key, and rubbish into some.
func (t *traffic) encrypt(at *operator, b *sentBundle, user int) {
	_, state, err := at.lane.Key()
	if err != nil || b.bundle.Terms != nil {
		return
	}
	content := b.bundle.Encode()
	if t.s.chance(10) {
		content = content[1:]
	}
	b.envelope = lanetest.SealAs(state, lanetest.Header(state, b.bundle), content, accounts()[user].key)
}

// sharing is an encoded lane.Sharing.
type sharing []byte

// share gossips an operator's shares after the commit of a height. A liar keeps them from some.
func (o *operator) share(height uint64) {
	data := o.lane.Shares()
	if data == nil {
		return
	}
	var m lane.Sharing
	if err := rlp.DecodeBytes(data, &m); err != nil {
		o.s.fail("operator %d: %v", o.index, err)
	}
	o.s.checkPlaced(o, m.Shares, height+1)
	for i := range o.s.ops {
		if i != o.index && (o.lies == nil || o.lies.done || o.rng.Intn(2) == 0) {
			o.send(i, sharing(data))
		}
	}
}

// laneVote returns what a liar's vote carries instead of its shares and its message about a key.
func (l *liar) laneVote(data []byte) []byte {
	var v lane.Vote
	if l.done || rlp.DecodeBytes(data, &v) != nil || len(v.Shares) == 0 && l.rng.Intn(8) > 0 {
		return data
	}
	if l.rng.Intn(2) == 0 {
		l.o.s.count["lie: withheld shares"]++
		return nil
	}
	for _, of := range v.Shares {
		l.o.s.count["lie: forged shares"]++
		of.Shares[0][1] ^= 1 // the opposite point
	}
	data, _ = rlp.EncodeToBytes(&v)
	return data
}

// frontRun puts a liar's transaction before all steps.
func frontRun(l *liar, sub *sequence.Subblock) {
	id, user := sub.Results[l.rng.Intn(len(sub.Results))].Chain, lastSender-l.rng.Intn(5)
	b := &sequence.Bundle{Expiry: sub.Slot, Items: []sequence.BundleItem{{Chain: id, Transaction: transaction(user, id, l.o.nonce(id, user, sub))}}}
	sub.Steps = slices.Insert(sub.Steps, 0, sequence.Step{Chain: id, Bundle: b.Hash(), Expiry: b.Expiry, Transactions: [][]byte{b.Items[0].Transaction}})
	sequence.SetKind(sub.Steps[:1], sequence.BundleStep, sub.Protocol())
}

// opens says whether a value opens envelopes.
func (l *liar) opens(v *value) bool {
	sub := l.o.decode(v)
	return sub != nil && sub.Lane != nil && len(sub.Lane.Opened) > 0
}

// opensSeveral says whether more than one decrypted bundle runs in such a value.
func (l *liar) opensSeveral(v *value) bool {
	sub := l.o.decode(v)
	return sub.Decrypted() > 0 && sub.Decrypted() > len(sequence.FirstBundle(sub.Steps))
}

// laneTricks are for subblocks that open envelopes.
var laneTricks = []trick{
	{"front-running", true, func(l *liar, sub *sequence.Subblock) bool {
		frontRun(l, sub)
		return true
	}},
	{"envelope left out", true, func(l *liar, sub *sequence.Subblock) bool {
		sub.Steps, sub.Lane = nil, nil
		frontRun(l, sub)
		return true
	}},
	{"listed again", false, func(l *liar, sub *sequence.Subblock) bool {
		listed := l.o.s.lane.listed
		sub.Lane.Listed = append(sub.Lane.Listed, listed[l.rng.Intn(len(listed))].Encode())
		return sub.Protocol() >= protocol.V3
	}},
	{"wrong decryption", false, func(_ *liar, sub *sequence.Subblock) bool {
		sub.Lane.Opened[0].Shares[0][1] ^= 1
		return true
	}},
	{"wrong verdict", true, func(l *liar, sub *sequence.Subblock) bool {
		sub.Steps = nil
		for i := range sub.Lane.Verdicts {
			sub.Lane.Verdicts[i].Kind = sequence.Failed + sequence.VerdictKind(l.rng.Intn(4))
		}
		frontRun(l, sub)
		return true
	}},
	{"reordered envelopes", true, func(l *liar, sub *sequence.Subblock) bool {
		if sub.Decrypted() == 0 {
			return false
		}
		first := len(sequence.FirstBundle(sub.Steps))
		sub.Steps = slices.Concat(sub.Steps[first:], sub.Steps[:first])
		if l.rng.Intn(2) == 0 {
			slices.Reverse(sub.Lane.Opened)
		}
		return first < len(sub.Steps)
	}},
}
