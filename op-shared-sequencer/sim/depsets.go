package sim

import (
	"io"
	"time"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// smuggler sends plain transactions that execute messages of other dependency sets.
const smuggler = prober - 1

func newSetsSim(seed int64, trace io.Writer) *sim {
	v := drawVariety(seed)
	v.sets = true
	return drawSim(seed, trace, v)
}

// drawSets comes before the chains are made. It leaves one of three chains alone, or all.
func (s *sim) drawSets() {
	s.count["runs with several dependency sets"]++
	s.plan.chains = 3
	s.setOf = pick(s, map[sequence.ChainID]int{901: 1}, map[sequence.ChainID]int{902: 1}, map[sequence.ChainID]int{903: 1}, map[sequence.ChainID]int{902: 1, 903: 2})
	s.plan.faults.lies = 1
	if s.chance(60) { // drawLane gives none of these seeds envelopes
		s.plan.lane.on = true
		s.plan.storm += 15 * time.Second / time.Duration(s.plan.subblocks)
	}
	s.schedule(4*time.Second, nil, s.traffic.smuggle)
}

// apart does not ask the executor, so that checks are independent of it.
func (s *sim) apart(a, b sequence.ChainID) bool { return s.setOf[a] != s.setOf[b] }

func (s *sim) dependencySet(chain sequence.ChainID) depset.DependencySet {
	members := map[eth.ChainID]*depset.StaticConfigDependency{}
	for _, id := range s.ids {
		if !s.apart(chain, id) {
			members[id.ID()] = &depset.StaticConfigDependency{}
		}
	}
	set, err := depset.NewStaticConfigDependencySet(members)
	if err != nil {
		panic(err) // made here
	}
	return set
}

// foreignMessage finds a log that a chain could execute if it were not of another set.
func (o *operator) foreignMessage(to sequence.ChainID) (none messages.Message, found bool) {
	for _, from := range o.s.ids {
		if !o.up || !o.s.apart(from, to) {
			continue
		}
		head := o.drivers[from].head
		receipts, _ := o.engines[from].Receipts(bg, head.Hash) // an engine that is down has none
		for _, r := range receipts {
			if len(r.Logs) > 0 {
				l := r.Logs[0]
				id := messages.Identifier{Origin: l.Address, BlockNumber: head.Number, LogIndex: uint32(l.Index), Timestamp: head.Time, ChainID: from.ID()}
				return messages.Message{Identifier: id, PayloadHash: payloadHash(l)}, true
			}
		}
	}
	return none, false
}

func (t *traffic) smuggle() {
	if t.stopped {
		return
	}
	to := t.chain()
	if m, found := pick(t.s, t.s.ops...).foreignMessage(to); found {
		t.s.count["messages between sets in mempools"]++
		raw := transaction(smuggler, to, 0, enginefake.Execute(m))
		for _, o := range t.s.ops {
			o.engines[to].AddToPool(raw)
		}
	}
	t.s.schedule(t.s.now+t.s.between(500, 2500), nil, t.smuggle)
}
