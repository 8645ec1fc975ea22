package metrics

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Throttle is a batcher's limits, in estimated bytes on L1. 0 is no limit.
type Throttle struct {
	Tx, Block uint64
	// Lapsed is nil for the limits of this node's own batcher, which hold until it sets others.
	Lapsed func() bool
}

// throttling has the newest limits of each chain and source.
type throttling struct {
	limit, lapsed *prometheus.GaugeVec

	mu     sync.Mutex
	newest map[throttled]Throttle
}

type throttled struct{ chain, source string }

func newThrottling(gauges makeGauges) *throttling {
	return &throttling{
		limit: gauges("throttle_limit_bytes", "The batcher's limit in force for a tx or a block, 0 if none. Its source is a follower, or a batcher that calls this op-node. "+
			"Limits that a batcher sets directly at op-geth are not seen.", chainLabel, "source", "limit"),
		lapsed: gauges("throttle_lapsed", "1 if a follower has passed on the batcher's limits since this node started, and none does any more.", chainLabel),
		newest: map[throttled]Throttle{},
	}
}

// Throttled reports the limits that a chain's engine has taken.
func (m *Metrics) Throttled(chain sequence.ChainID, limits Throttle) {
	t, source := m.state.throttling, "batcher"
	if limits.Lapsed != nil {
		source = "follower"
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.newest[throttled{chain.String(), source}] = limits
}

func (t *throttling) read() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for at, limits := range t.newest {
		if limits.Lapsed != nil {
			lapsed := limits.Lapsed()
			t.lapsed.WithLabelValues(at.chain).Set(number(lapsed))
			if lapsed {
				limits = Throttle{}
			}
		}
		t.limit.WithLabelValues(at.chain, at.source, "tx").Set(float64(limits.Tx))
		t.limit.WithLabelValues(at.chain, at.source, "block").Set(float64(limits.Block))
	}
}
