package sim

import (
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// What holds for the neighbours of a chain whose owner posts anything (owner.go).
const (
	// neighbourLag allows for the rounds that are lost because operators see a batch at different times. It has no grace.
	neighbourLag = 2500 * time.Millisecond
	// depositTime is how long after its timestamp an L1 block is a chain's origin. That takes two blocks of 2 s. A chain
	// with an old origin adds two in which it shows that it catches up, and three in which it closes the gap.
	depositTime = 14 * time.Second
	// probeLife is the life of a bundle over the neighbours, in seconds.
	probeLife = 5
	prober    = firstPlain - 1
)

// honestlyOwned are the chains whose batchers post the agreed blocks.
func (s *sim) honestlyOwned() []sequence.ChainID {
	return slices.DeleteFunc(slices.Clone(s.ids), func(id sequence.ChainID) bool { return id == s.plan.owner.chain })
}

// watchNeighbours checks their blocks and deposits throughout a run.
func (s *sim) watchNeighbours() {
	for _, id := range s.honestlyOwned() {
		if lag := s.lag(id); lag > neighbourLag {
			s.fail("chain %s is late by %v because of its neighbour; %s", id, lag, s.state())
		}
		next := s.l1.at(0, s.ops[0].drivers[id].head.L1Origin.Number+1)
		if waited := epoch.Add(s.now).Sub(time.Unix(int64(next.InfoTime), 0)); waited > depositTime {
			s.fail("deposits of chain %s have waited for %v because of its neighbour; %s", id, waited, s.state())
		}
	}
	s.schedule(s.now+100*time.Millisecond, nil, s.watchNeighbours)
}

// probeNeighbours sends one short-lived bundle over them after the other. Each has to run.
func (s *sim) probeNeighbours(nonce uint64) {
	b := &sequence.Bundle{Expiry: s.slot() + probeLife}
	for _, id := range s.honestlyOwned() {
		b.Items = append(b.Items, sequence.BundleItem{Chain: id, Transaction: transaction(prober, id, nonce)})
	}
	o := pick(s, s.ops...)
	s.schedule(s.now, o, func() { o.submit(&sentBundle{bundle: b, hash: b.Hash()}) })
	s.schedule(s.now+probeLife*time.Second+neighbourLag, nil, func() {
		for _, it := range b.Items {
			if _, ok := o.engines[it.Chain].Includes(o.drivers[it.Chain].head.Hash, enginefake.Hash(it.Transaction)); !ok {
				s.fail("bundle %s has not run on chain %s because of its neighbour; %s", b.Hash(), it.Chain, s.state())
			}
		}
		s.probeNeighbours(nonce + 1)
	})
}

// checkOwnedChain: it has gone on from its owner's blocks, or operators say why it has not.
func (s *sim) checkOwnedChain() {
	id := s.plan.owner.chain
	if id == 0 {
		return
	}
	stranded := false
	for _, o := range s.ops {
		d, status := o.drivers[id], o.seq.Status()[slices.Index(s.ids, id)]
		stranded = stranded || d.stranded
		if d.stranded != (status.Reason.Cause == chains.Contradicted) {
			s.fail("operator %d says %q of chain %s; that it cannot follow L1 is %t", o.index, status.Reason, id, d.stranded)
		}
		if d.safe.Time > uint64(s.slot())+2 && !status.Ahead {
			s.fail("operator %d does not say that chain %s is ahead", o.index, id)
		}
	}
	if !stranded {
		s.checkHeads(id, s.ops, 2)
	}
}
