package sim

import (
	"slices"
	"time"

	signing "github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequencer"
)

// fate is what has become of a bundle, as its sender and the decided subblocks have it. Nothing in this file draws from the
// generator, and sets that stay at version 1 have none of it.
type fate struct {
	acceptedBy *operator
	cancels    bool
	resends    bool      // once, when it has failed
	resentTo   *operator // only that one is sure to know of it
	told       bundlepool.State
	toldBy     int
	ranAt      uint64 // height
	listed     bool   // by an honest leader
}

// cancellation is a message between operators.
type cancellation struct {
	bundle    common.Hash
	signature []byte
}

// vary makes some bundles fail at first and succeed later, like one whose price comes back. Others wait, and some of
// those are cancelled about when they may run.
func (t *traffic) vary(b *sentBundle, user int) {
	if t.s.plan.amendment == never || b.bundle.Terms != nil {
		return
	}
	n := len(t.bundles)
	soon := t.s.slot() + sequence.Slot(2+n%2)
	switch n % 5 {
	case 0:
		b.bundle.Terms = &sequence.Terms{Conditions: []sequence.Condition{{Chain: b.bundle.Items[0].Chain, TimeMin: uint64(soon)}}}
	case 1:
		first := &b.bundle.Items[0]
		ops := []enginefake.Op{enginefake.NotBefore(soon)}
		for _, it := range b.bundle.Items[1:min(2, len(b.bundle.Items))] {
			ops = append(ops, enginefake.Send(it.Chain))
		}
		first.Transaction = transaction(user, first.Chain, 0, ops...)
		b.txs[0].hash = enginefake.Hash(first.Transaction)
		b.strays = len(b.bundle.Items) > 1 && t.s.apart(first.Chain, b.bundle.Items[1].Chain)
		b.resends = n%3 > 0
	case 3:
		b.bundle.Terms = &sequence.Terms{First: soon}
		b.cancels = true
	}
}

func (s *sim) slot() sequence.Slot {
	return sequence.Slot(epoch.Unix()) + sequence.Slot(s.now/time.Second)
}

// submit is a sender's request, as the node's RPC serves it.
func (o *operator) submit(b *sentBundle) {
	err := o.take(b)
	if err == nil && b.envelope == nil && o.s.plan.amendment != never {
		o.bundles = o.pool.Snapshot()
		b.acceptedBy = o
	}
	waits, shared := o.pool.Submissions(b.hash)
	if !shared || b.envelope != nil {
		o.broadcast(b)
	} else if len(waits) > 0 {
		o.broadcast(waits[0])
	}
}

// cancel takes a bundle back at an operator.
func (o *operator) cancel(b *sentBundle, user int) {
	signature, err := crypto.Sign(signing.TextHash([]byte(bundlepool.CancelText(b.hash))), accounts()[user].key)
	if err != nil {
		panic(err) // the key is a constant
	}
	if o.pool.Cancel(b.hash, signature) == nil {
		o.bundles = o.pool.Snapshot()
		o.broadcast(cancellation{b.hash, signature})
	}
	o.s.ask(o)
}

// ask has all senders ask an honest operator for their bundles, and notes the first end that each is told.
func (s *sim) ask(o *operator) {
	if o.lies != nil || s.plan.amendment == never {
		return
	}
	for _, b := range s.traffic.bundles {
		if b.told != "" || b.resentTo != nil && b.resentTo != o {
			continue
		}
		st, err := o.lane.Status(b.hash)
		// In a set that begins at version 2, no plain bundle has an end that is only one operator's.
		claimed := st.Final || s.plan.amendment.after == 0 && b.envelope == nil
		if err == nil && claimed && st.State.Final() && st.State != bundlepool.Safe && st.State != bundlepool.Undone {
			s.tell(o, b, st.State)
		}
	}
}

func (s *sim) tell(o *operator, b *sentBundle, state bundlepool.State) {
	s.trace(o, "calls bundle %s %s", b.hash, state)
	s.count["told "+string(state)]++
	b.told = state
	b.toldBy = o.index
	switch {
	case b.ranAt > 0 && b.envelope == nil:
		s.fail("operator %d calls bundle %s %s, which ran at height %d", o.index, b.hash, state, b.ranAt)
	case state == bundlepool.Cancelled && !b.cancels:
		s.fail("operator %d calls bundle %s cancelled, which its sender has not done", o.index, b.hash)
	case !b.listed && s.lane.now <= b.bundle.Expiry && !s.without.endings:
		s.fail("operator %d calls bundle %s %s before its expiry, and no honest leader has listed it", o.index, b.hash, state)
	case state == bundlepool.Failed && b.resends:
		b.resends = false
		o.after(2*time.Second, func() { o.resend(b) })
	}
}

func (o *operator) resend(b *sentBundle) {
	if o.s.traffic.stopped {
		return
	}
	b.told = ""
	b.resentTo = o
	o.submit(b)
}

// checkEndings: nothing runs after an honest operator has called it ended.
func (s *sim) checkEndings(d *decision, sub *sequence.Subblock) {
	for _, b := range s.traffic.bundles {
		b.listed = b.listed || s.ops[d.value.leader].lies == nil && sub.Lists(b.hash)
		if !slices.ContainsFunc(sub.Steps, func(st sequence.Step) bool { return st.Bundle == b.hash }) {
			continue
		}
		if b.told != "" && b.ranAt == 0 {
			s.fail("height %d: bundle %s runs after operator %d called it %s", d.height, b.hash, b.toldBy, b.told)
		}
		if b.resentTo != nil && b.ranAt == 0 {
			s.count["bundles executed when sent again"]++
		}
		b.ranAt = d.height
	}
}

// checkAccepted: the operator that has accepted a bundle knows its end, whatever it has been through.
func (s *sim) checkAccepted() {
	for _, b := range s.traffic.bundles {
		if b.acceptedBy == nil || b.acceptedBy.lies != nil {
			continue
		}
		st, err := b.acceptedBy.pool.Status(b.hash)
		if err != nil && s.plan.money.on && b.ranAt > 0 { // it was undone, and these runs have a short day
			continue
		}
		if err != nil || st.State == bundlepool.Pending && st.Undone == 0 && b.bundle.Expiry+4 < s.lane.now {
			s.fail("bundle %s, which operator %d has accepted, has no end there: %q, %v", b.hash, b.acceptedBy.index, st.State, err)
		}
	}
}

// listAll has a liar list every bundle as cancelled, in some of its turns. Followers cannot tell, and vote for it.
func (l *liar) listAll(p *proposal) *proposal {
	sub := l.o.decode(p.value)
	if p.height%3 != 0 || sub == nil || sub.Version == 0 || len(l.o.s.traffic.bundles) == 0 {
		return nil
	}
	sub.Endings = nil
	for _, b := range l.o.s.traffic.bundles {
		sub.Endings = append(sub.Endings, sequence.Ending{Tag: sequence.TagOf(b.hash), Kind: sequence.EndCancelled, Why: []byte("rubbish")})
	}
	slices.SortFunc(sub.Endings, func(a, b sequence.Ending) int { return a.Tag.Cmp(b.Tag) })
	return &proposal{p.from, p.height, p.round, -1, newValue(p.value.leader, p.height, sub.Encode()).signedFor(p.value.round)}
}

// bundlesOfCore is the pool as the core gets it.
func (o *operator) bundlesOfCore() sequencer.Bundles {
	if o.s.without.endings {
		return ownEndings{Pool: o.pool}
	}
	return o.pool
}

// ownEndings is a pool that ends bundles by itself, as at version 1.
type ownEndings struct{ *bundlepool.Pool }

func (ownEndings) ShareEndings() {}
