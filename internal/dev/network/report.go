package network

import (
	"cmp"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Report is what a developer may want to know of some slots.
type Report struct {
	Mined []Mined
	// LeftOut has the bundles and remote transactions that have failed, or have to wait, by the bundle's hash.
	LeftOut map[common.Hash]*bundlepool.Outcome
	// Undelivered are the messages of these slots that still wait.
	Undelivered []relay.Log
	// Expired are the messages that have waited until no block can execute them.
	Expired []relay.Log

	first sequence.Slot // 0: none was sealed
}

// Mined is a transaction in a block.
type Mined struct {
	Hash common.Hash
	// Failed: it has reverted, or has run without its remote calls.
	Failed bool
}

// TakeReport returns what has happened since its last call.
func (n *Network) TakeReport() Report {
	r := n.report
	n.report = Report{}
	for _, m := range n.undelivered {
		if r.first != 0 && m.Slot >= r.first {
			r.Undelivered = append(r.Undelivered, m)
		}
	}
	return r
}

func (r *Report) addOrder(order *builder.Order) {
	if r.LeftOut == nil {
		r.LeftOut = map[common.Hash]*bundlepool.Outcome{}
	}
	for _, t := range slices.Concat(order.Waiting, order.Bundles) {
		if t.Outcome.Kind == bundlepool.Execute {
			delete(r.LeftOut, t.Hash)
		} else {
			r.LeftOut[t.Hash] = t.Outcome
		}
	}
}

func (r *Report) addSlot(s *slot) {
	r.first = cmp.Or(r.first, s.time)
	for step, tx := range s.transactions {
		if !step.Carrier {
			r.Mined = append(r.Mined, Mined{Hash: tx.Hash, Failed: !tx.Succeeded() || step.Reason != nil})
		}
	}
}
