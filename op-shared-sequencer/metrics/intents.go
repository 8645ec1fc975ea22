package metrics

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Kinds of work that make synchronous calls.
const (
	syncIntent      = "intent"
	syncTransaction = "transaction"
)

var attemptOutcomes = map[bundlepool.OutcomeKind]string{bundlepool.Execute: "executed", bundlepool.Fail: "failed", bundlepool.Retry: "put_off"}

// Intents returns a listener that counts intents, and transactions that call other chains. get finds a bundle in the pool.
func (m *Metrics) Intents(get func(common.Hash) (*bundlepool.Entry, bool)) slots.Listener {
	for _, kind := range []string{syncIntent, syncTransaction} {
		m.syncExecuted.WithLabelValues(kind)
		for _, outcome := range attemptOutcomes {
			m.syncAttempts.WithLabelValues(kind, outcome)
		}
	}
	return intents{m.syncExecuted, m.syncAttempts, get}
}

type intents struct {
	executed, attempts *prometheus.CounterVec
	get                func(common.Hash) (*bundlepool.Entry, bool)
}

func (n intents) SubblockCommitted(c slots.Committed) {
	for _, step := range c.Subblock.Steps {
		if step.Intent() != nil {
			n.executed.WithLabelValues(syncIntent).Inc()
		} else if step.Sync {
			n.executed.WithLabelValues(syncTransaction).Inc()
		}
	}
	for _, t := range c.Tried {
		outcome, ran := attemptOutcomes[t.Outcome.Kind]
		e, known := n.get(t.Hash)
		switch {
		case !ran || !known:
		case e.Bundle.Intent() != nil:
			n.attempts.WithLabelValues(syncIntent, outcome).Inc()
		case e.Bundle.Syncs():
			n.attempts.WithLabelValues(syncTransaction, outcome).Inc()
		}
	}
}
