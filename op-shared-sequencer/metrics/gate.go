package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	opmetrics "github.com/ethereum-optimism/optimism/op-service/metrics"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
)

// gate has the metrics of the gate before the public RPC.
type gate struct {
	refused *prometheus.CounterVec
	seats   *prometheus.GaugeVec
}

func newGate(f opmetrics.Factory) gate {
	return gate{
		refused: f.NewCounterVec(prometheus.CounterOpts{Namespace: Namespace, Name: "gate_refused_total",
			Help: "Requests that were refused so that blocks stay on time. A lane is a chain, or sharedseq. The classes are simulation, read, public-check, send and paid."}, []string{"lane", "class"}),
		seats: f.NewGaugeVec(prometheus.GaugeOpts{Namespace: Namespace, Name: "gate_seats",
			Help: "How many requests of a lane may work at a time. It falls while they would make blocks late."}, []string{"lane"}),
	}
}

// Gate returns what the gate reports to.
func (m *Metrics) Gate() overload.Observer { return m.gate }

func (g gate) Refused(lane string, of overload.Class) {
	g.refused.WithLabelValues(lane, of.String()).Inc()
}

func (g gate) Budget(lane string, seats float64) { g.seats.WithLabelValues(lane).Set(seats) }
