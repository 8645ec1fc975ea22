package sim

import (
	"bytes"
	"fmt"
	"math/rand"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// liar makes an operator lie in its turns and in its votes. The operator's core is an honest one.
type liar struct {
	o      *operator
	rng    *rand.Rand
	votes  bool // lies in votes too
	done   bool // lies no more
	tricks []trick
	// withEnvelopes are its tricks for subblocks that open some.
	withEnvelopes []trick
}

// trick changes a subblock before it is proposed. do returns false if there is nothing to change.
type trick struct {
	name  string
	again bool // run it after the change, so that its results and seals are right
	do    func(l *liar, sub *sequence.Subblock) bool
}

func newLiar(o *operator) *liar {
	l := &liar{o: o, rng: o.rng, votes: o.s.chance(50), tricks: tricks, withEnvelopes: laneTricks}
	if o.s.chance(30) { // a specialist
		l.tricks = []trick{tricks[o.s.rng.Intn(len(tricks))]}
	}
	if o.s.setOf != nil { // these runs are few, so their liars keep to what a draw among all tricks seldom gives
		l.tricks = only(tricks, "invalid message")
		l.withEnvelopes = only(laneTricks, "listed again")
	}
	if o.s.chance(20) {
		o.clock.skew = o.s.between(1500, 4000) // so that its slots are too early
	}
	return l
}

func only(among []trick, name string) []trick {
	return slices.DeleteFunc(slices.Clone(among), func(t trick) bool { return t.name != name })
}

var tricks = []trick{
	{"wrong result", false, func(l *liar, sub *sequence.Subblock) bool {
		r := &sub.Results[l.rng.Intn(len(sub.Results))]
		switch l.rng.Intn(3) {
		case 0:
			r.GasUsed++
		case 1:
			r.ReceiptsRoot[3]++
		default:
			r.Transactions++
		}
		return true
	}},
	{"wrong seal", false, func(l *liar, sub *sequence.Subblock) bool {
		if !sub.Last() {
			return false
		}
		seal := &sub.Seals[l.rng.Intn(len(sub.Seals))]
		switch l.rng.Intn(4) {
		case 0:
			seal.BlockHash[7]++
		case 1:
			seal.Number++
		case 2:
			seal.StateRoot[7]++
		default:
			*seal = sequence.Seal{Chain: seal.Chain, Number: seal.Number}
		}
		return true
	}},
	{"wrong attributes", true, func(l *liar, sub *sequence.Subblock) bool {
		if sub.Index > 0 {
			return false
		}
		o := &sub.Openings[l.rng.Intn(len(sub.Openings))]
		switch l.rng.Intn(8) {
		case 0:
			o.GasLimit /= 2
		case 1:
			o.FeeRecipient[1]++
		case 2:
			o.PrevRandao[1]++
		case 3:
			o.ParentBeaconRoot[1]++
		case 4:
			o.MinBaseFee = []uint64{77}
		case 5:
			o.Deposits = nil
		case 6:
			o.NoTxPool = !o.NoTxPool
		default:
			o.L1Origin = eth.BlockID{Hash: common.Hash{9}, Number: o.L1Origin.Number + 1}
		}
		return true
	}},
	{"other parent", true, func(l *liar, sub *sequence.Subblock) bool {
		if sub.Index > 0 {
			return false
		}
		o := &sub.Openings[l.rng.Intn(len(sub.Openings))]
		b, err := l.o.engines[o.Chain].BlockByHash(bg, o.ParentHash)
		if err != nil || b.Number == 0 {
			return false
		}
		o.ParentHash, o.ParentNumber = b.ParentHash, b.Number-1
		return true
	}},
	{"invalid message", true, func(l *liar, sub *sequence.Subblock) bool {
		to := sub.Results[l.rng.Intn(len(sub.Results))].Chain
		from := l.o.s.ids[l.rng.Intn(len(l.o.s.ids))]
		m := messages.Message{
			Identifier:  messages.Identifier{Origin: common.Address{1}, BlockNumber: 1, LogIndex: uint32(l.rng.Intn(3)), Timestamp: uint64(epoch.Unix()) + 1, ChainID: from.ID()},
			PayloadHash: common.Hash{byte(l.rng.Intn(5))},
		}
		if foreign, found := l.o.foreignMessage(to); found {
			l.o.s.count["lie: message between sets"]++
			m = foreign
		}
		user := lastSender - l.rng.Intn(5)
		raw := transaction(user, to, l.o.nonce(to, user, sub), enginefake.Execute(m))
		sub.Steps = append(sub.Steps, sequence.Step{Chain: to, Transactions: [][]byte{raw}})
		return true
	}},
	{"half bundle", true, func(l *liar, sub *sequence.Subblock) bool {
		for i := len(sub.Steps) - 1; i > 0; i-- {
			if b := sub.Steps[i].Bundle; b != (common.Hash{}) && sub.Steps[i-1].Bundle == b {
				sub.Steps = slices.Delete(sub.Steps, i, i+1)
				return true
			}
		}
		return false
	}},
	{"unbundled", true, func(l *liar, sub *sequence.Subblock) bool {
		for w := range sequence.Works(sub.Steps) {
			if first := w.Steps[0]; w.First >= sub.Decrypted() && len(w.Steps) > 1 && mark.In(first.Transactions[0]) {
				first.Terms = nil
				first.Bundle = sequence.BundleOf([]sequence.Step{first}).Hash()
				if l.rng.Intn(2) == 0 {
					first = sequence.Step{Chain: first.Chain, Transactions: first.Transactions}
				}
				sub.Steps = append(sub.Steps[:w.First], first)
				return true
			}
		}
		return false
	}},
	{"reordered bundle", true, func(l *liar, sub *sequence.Subblock) bool {
		for i := len(sub.Steps) - 1; i > 0; i-- {
			if b := sub.Steps[i].Bundle; b != (common.Hash{}) && sub.Steps[i-1].Bundle == b {
				sub.Steps[i], sub.Steps[i-1] = sub.Steps[i-1], sub.Steps[i]
				return true
			}
		}
		return false
	}},
	{"reordered steps", true, func(l *liar, sub *sequence.Subblock) bool {
		l.rng.Shuffle(len(sub.Steps), func(i, j int) { sub.Steps[i], sub.Steps[j] = sub.Steps[j], sub.Steps[i] })
		return len(sub.Steps) > 1
	}},
	{"missing steps", true, func(l *liar, sub *sequence.Subblock) bool {
		if len(sub.Steps) == 0 {
			return false
		}
		sub.Steps = sub.Steps[:l.rng.Intn(len(sub.Steps))]
		return true
	}},
	{"renamed bundle", true, func(l *liar, sub *sequence.Subblock) bool {
		for i := range sub.Steps {
			if sub.Steps[i].Bundle != (common.Hash{}) {
				sub.Steps[i].Bundle[2]++
				return true
			}
		}
		return false
	}},
	{"late bundle", true, func(l *liar, sub *sequence.Subblock) bool {
		for run := range sub.Bundles() {
			for i := range run {
				run[i].Expiry += 100
			}
			return true
		}
		return false
	}},
	{"omission", true, func(l *liar, sub *sequence.Subblock) bool {
		if sub.Index > 0 || len(sub.Openings) < 2 {
			return false
		}
		id := sub.Openings[l.rng.Intn(len(sub.Openings))].Chain
		sub.Openings = slices.DeleteFunc(sub.Openings, func(o sequence.Opening) bool { return o.Chain == id })
		sub.Results = slices.DeleteFunc(sub.Results, func(r sequence.Result) bool { return r.Chain == id })
		sub.Seals = slices.DeleteFunc(sub.Seals, func(s sequence.Seal) bool { return s.Chain == id })
		sub.Steps = slices.DeleteFunc(sub.Steps, func(s sequence.Step) bool { return s.Chain == id })
		return true
	}},
	{"left unsealed", false, func(l *liar, sub *sequence.Subblock) bool {
		if !sub.Last() || sub.Index == 0 {
			return false
		}
		seal := &sub.Seals[l.rng.Intn(len(sub.Seals))]
		*seal = sequence.Seal{Chain: seal.Chain, Number: seal.Number}
		return true
	}},
	{"other slot", true, func(l *liar, sub *sequence.Subblock) bool {
		sub.Slot += sequence.Slot(1 + l.rng.Intn(20))
		return true
	}},
	{"out of place", false, func(l *liar, sub *sequence.Subblock) bool {
		sub.Parent[5]++
		return true
	}},
}

// propose sends something else instead of p. lied is false if p is to be sent after all. own is the proposal that this
// operator itself votes on, nil for none.
func (l *liar) propose(c *consensus, p *proposal) (lied bool, own *proposal) {
	if l.done || len(p.value.raw) == 0 || p.valid >= 0 || l.rng.Intn(100) < 30 {
		return false, nil
	}
	s := l.o.s
	say := func(name string) {
		s.count["lie: "+name]++
		s.trace(l.o, "height %d round %d: lies: %s", c.height, c.round(), name)
	}
	if listing := l.listAll(p); listing != nil {
		say("false endings")
		l.o.broadcast(listing)
		return true, listing
	}
	kind, among := l.rng.Intn(8), l.tricks
	if l.opens(p.value) {
		kind, among = -1, l.withEnvelopes
	}
	switch kind {
	case 0:
		say("silence")
		return true, nil
	case 1:
		say("garbage")
		raw := slices.Clone(p.value.raw[:l.rng.Intn(len(p.value.raw))])
		l.o.broadcast(&proposal{p.from, p.height, p.round, -1, newValue(p.from, p.height, raw)})
		return true, nil
	case 2:
		return l.proposeTwo(p, say)
	}
	name := among[l.rng.Intn(len(among))].name
	if kind >= 0 && bytes.Contains(p.value.raw, mark.Address[:]) { // too rare to leave to chance
		name = "unbundled"
	} else if kind < 0 && l.opensSeveral(p.value) { // likewise
		name = "reordered envelopes"
	}
	v := l.lie(p.value, name)
	if v == nil {
		return false, nil
	}
	say(name)
	l.o.broadcast(&proposal{p.from, p.height, p.round, -1, v})
	if l.rng.Intn(2) == 0 {
		own = &proposal{p.from, p.height, p.round, -1, v}
	}
	return true, own
}

// proposeTwo sends each of the others either p or a lie made from it.
func (l *liar) proposeTwo(p *proposal, say func(name string)) (lied bool, own *proposal) {
	for _, t := range []string{"missing steps", "reordered steps", "wrong result"} {
		other := l.lie(p.value, t)
		if other == nil {
			continue
		}
		say("two proposals")
		for i := range l.o.s.ops {
			if i == l.o.index {
				continue
			}
			v := p.value
			if l.rng.Intn(2) == 0 {
				v = other
			}
			l.o.send(i, &proposal{p.from, p.height, p.round, -1, v})
		}
		return true, p
	}
	return false, nil
}

// lie makes another value from one with a trick. It is nil if the trick does not apply.
func (l *liar) lie(v *value, name string) *value {
	all := slices.Concat(tricks, laneTricks)
	t := all[slices.IndexFunc(all, func(t trick) bool { return t.name == name })]
	sub := l.o.decode(v)
	if sub == nil || !t.do(l, sub) {
		return nil
	}
	if t.again && l.rng.Intn(10) > 0 && !l.o.execute(sub) {
		return nil
	}
	return newValue(v.leader, v.height, sub.Encode()).signedFor(v.round)
}

// execute runs a subblock, and puts its results and seals into it.
func (o *operator) execute(sub *sequence.Subblock) bool {
	before := o.slotSoFar(sub)
	if before == nil {
		return false
	}
	var results []sequence.Result
	var seals []sequence.Seal
	for i := range before[0].Openings {
		op := &before[0].Openings[i]
		session, err := o.engines[op.Chain].Open(bg, op.Parent(), op.Attributes(sub.Slot))
		if err != nil {
			return false
		}
		for _, b := range before {
			if _, err := session.Execute(bg, b.Transactions(op.Chain), false); err != nil {
				return false
			}
		}
		r, err := session.Result(bg)
		if err != nil {
			return false
		}
		results = append(results, r)
		if sub.Last() {
			env, err := session.Seal(bg)
			if err != nil {
				return false
			}
			seals = append(seals, sequence.Seal{Chain: op.Chain, BlockHash: env.ExecutionPayload.BlockHash, Number: op.ParentNumber + 1})
		} else {
			_ = session.Discard(bg)
		}
	}
	sub.Results, sub.Seals = results, seals
	return true
}

// slotSoFar are the subblocks of a subblock's slot up to it.
func (o *operator) slotSoFar(sub *sequence.Subblock) []*sequence.Subblock {
	out := []*sequence.Subblock{sub}
	for i := len(o.disk.decided) - 1; out[0].Index > 0; i-- {
		if i < 0 {
			return nil
		}
		before := o.decode(o.disk.decided[i].value)
		if before == nil || before.Index != out[0].Index-1 {
			return nil
		}
		out = append([]*sequence.Subblock{before}, out...)
	}
	return out
}

// nonce is a user's next nonce in the block that a subblock is part of.
func (o *operator) nonce(id sequence.ChainID, user int, sub *sequence.Subblock) uint64 {
	n := uint64(0)
	before := o.slotSoFar(sub)
	if before == nil {
		return 0
	}
	for _, op := range before[0].Openings {
		if op.Chain != id {
			continue
		}
		session, err := o.engines[id].Open(bg, op.Parent(), op.Attributes(sub.Slot))
		if err != nil {
			return 0
		}
		for _, b := range before {
			_, _ = session.Execute(bg, b.Transactions(id), false)
		}
		if a, err := session.Account(bg, accounts()[user].addr); err == nil {
			n = a.Nonce
		}
		_ = session.Discard(bg)
	}
	return n
}

// vote sends other votes instead of v. It returns false if v is to be sent after all.
func (l *liar) vote(c *consensus, v *vote) bool {
	if l.done || !l.votes || l.rng.Intn(100) < 40 {
		return false
	}
	l.o.s.count[fmt.Sprintf("lie: %s", v.kind)]++
	ids := []common.Hash{{}, v.id, v.id}
	for _, r := range []int{c.round(), c.round() - 1} {
		if p := c.proposals[r]; p != nil {
			ids = append(ids, p.value.id)
		}
	}
	for i := range l.o.s.ops {
		if i == l.o.index {
			continue
		}
		for range 1 + l.rng.Intn(2) {
			w := *v
			w.id = ids[l.rng.Intn(len(ids))]
			if w.kind == precommit && l.rng.Intn(2) == 0 {
				w.Ready = nil
			}
			l.o.send(i, &w)
		}
	}
	return true
}
