package cometbft

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	opmetrics "github.com/ethereum-optimism/optimism/op-service/metrics"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
)

// Metrics receives what happens. Its methods must not block.
type Metrics interface {
	// Committed reports that a height was agreed on in a round, 0 being the first leader's, and how
	// long its commit took.
	Committed(height uint64, round int32, took time.Duration)
	// Rejected reports that a proposal was rejected, for one of the reasons Reject….
	Rejected(reason string)
	// Passed reports that this operator had its turn and could not propose.
	Passed()
	// Gossip reports the outcome of a message, one of Gossip….
	Gossip(outcome string)
	// Peers reports how many peers are connected, without followers.
	Peers(n int)
	// Shortened reports how many operators have shortened turns.
	Shortened(n int)
	// Votes reports the votes for a height.
	Votes(v Votes)
	// TurnMissed reports that an operator had its turn, and that another's subblock was agreed on.
	TurnMissed(operator string)
	// VoteRefused reports that an operator's vote was not well formed.
	VoteRefused()
	// ChangeWithoutEffect reports that an agreed change does not fit the set any more.
	ChangeWithoutEffect()
	// ConnectionRefused reports that a node that is not among the peers wanted to connect.
	ConnectionRefused()
}

// Votes are the votes for a height that this node had when it committed the height.
type Votes struct {
	Leader       string
	Voted, Power uint64 // power that voted for it, and power of all
	Missing      []string
	// Own says whether this operator has voted; true if it has no vote in the set.
	Own bool
	// Offsets says how far each voter's clock was from the median of all.
	Offsets map[string]time.Duration
}

// Reasons for the rejection of a proposal.
const (
	RejectPass      = "pass"                 // the leader passed: no fault
	RejectMalformed = agreed.RejectMalformed // not a signed subblock within the limits
	RejectHeight    = agreed.RejectHeight    // signed for another height
	RejectLeader    = agreed.RejectLeader    // not signed by the operator that proposed it
	RejectChange    = agreed.RejectChange    // has a change that does not fit the set
	RejectVerify    = agreed.RejectVerify    // the machine refuses it
	RejectStopping  = "stopping"             // this node is being stopped
)

// Outcomes of gossip.
const (
	GossipTaken     = gossip.Taken
	GossipKnown     = gossip.Known
	GossipLimited   = gossip.Limited // over the peer's limits
	GossipQueueFull = gossip.QueueFull
	GossipRefused   = gossip.Refused // not valid now
	GossipFault     = gossip.Fault   // not valid, by the peer's fault
	GossipUnsent    = gossip.Unsent  // the queue to a peer is full
	GossipCutOff    = gossip.CutOff  // the peer was disconnected
)

// NoMetrics ignores everything.
type NoMetrics struct{}

func (NoMetrics) Committed(uint64, int32, time.Duration) {}
func (NoMetrics) Rejected(string)                        {}
func (NoMetrics) Passed()                                {}
func (NoMetrics) Gossip(string)                          {}
func (NoMetrics) Peers(int)                              {}
func (NoMetrics) Shortened(int)                          {}
func (NoMetrics) Votes(Votes)                            {}
func (NoMetrics) TurnMissed(string)                      {}
func (NoMetrics) VoteRefused()                           {}
func (NoMetrics) ChangeWithoutEffect()                   {}
func (NoMetrics) ConnectionRefused()                     {}

// promMetrics has the metrics for Prometheus.
type promMetrics struct {
	height    prometheus.Gauge
	rounds    prometheus.Histogram
	commit    prometheus.Histogram
	rejected  *prometheus.CounterVec
	passed    prometheus.Counter
	gossip    *prometheus.CounterVec
	peers     prometheus.Gauge
	shortened prometheus.Gauge
	subblocks *prometheus.CounterVec
	missed    *prometheus.CounterVec
	voted     prometheus.Gauge
	power     prometheus.Gauge
	missing   *prometheus.CounterVec
	own       prometheus.Counter
	offset    *prometheus.GaugeVec
	refused   *prometheus.CounterVec
}

// NewMetrics registers metrics for Prometheus.
func NewMetrics(namespace string, f opmetrics.Factory) Metrics {
	opts := func(name, help string) prometheus.Opts {
		return prometheus.Opts{Namespace: namespace, Subsystem: "rotation", Name: name, Help: help}
	}
	gauge := func(name, help string) prometheus.Gauge { return f.NewGauge(prometheus.GaugeOpts(opts(name, help))) }
	counter := func(name, help string) prometheus.Counter {
		return f.NewCounter(prometheus.CounterOpts(opts(name, help)))
	}
	counters := func(name, help, label string) *prometheus.CounterVec {
		return f.NewCounterVec(prometheus.CounterOpts(opts(name, help)), []string{label})
	}
	return &promMetrics{
		height: gauge("height", "Subblocks agreed on so far."),
		rounds: f.NewHistogram(prometheus.HistogramOpts{Namespace: namespace, Subsystem: "rotation", Name: "rounds",
			Help: "Leaders that were tried before one's subblock was agreed on.", Buckets: []float64{0, 1, 2, 3, 5, 10, 100}}),
		commit: f.NewHistogram(prometheus.HistogramOpts{Namespace: namespace, Subsystem: "rotation", Name: "commit_seconds",
			Help: "What a commit took in the machine.", Buckets: prometheus.ExponentialBuckets(.0005, 2.5, 10)}),
		rejected:  counters("rejected_total", "Proposals that were rejected here.", "reason"),
		passed:    counter("passed_total", "Turns of this operator in which it could not propose."),
		gossip:    counters("gossip_total", "Gossip messages of any kind from peers and followers, by outcome. unsent counts those that this node could not send, and cutOff the peers that it disconnected.", "outcome"),
		peers:     gauge("peers", "Peers that are connected, without followers."),
		shortened: gauge("shortened_operators", "Operators whose turns are shortened because they did not deliver."),
		subblocks: counters("subblocks_total", "Subblocks that were agreed on, by who led them.", "operator"),
		missed:    counters("missed_turns_total", "Turns in which the operator's subblock was not agreed on, and another's was.", "operator"),
		voted:     gauge("voted_power", "Power of the votes for the newest subblock that were there when it was committed here."),
		power:     gauge("power", "Power of all operators. More than two thirds have to vote."),
		missing: counters("missing_votes_total",
			"Subblocks without the operator's vote when they were committed here. Slow votes are among them: more than two thirds are enough.", "operator"),
		own: counter("own_missing_votes_total", "Subblocks that were agreed on without this operator's vote."),
		offset: f.NewGaugeVec(prometheus.GaugeOpts(opts("clock_offset_seconds",
			"How far the clock by which an operator voted for the newest subblock is from the median of all. The time between votes, some network delays, is in it; a clock that is behind shows by one slot at most.")),
			[]string{"operator"}),
		refused: counters("refused_total",
			"What was refused beside proposals and gossip: votes that are not well formed, changes of the set that do not fit it any more, connections of nodes that are not peers.", "what"),
	}
}

// ReportStatus gives metrics of NewMetrics what they would learn only from the next commit, which a halted set does not make.
// It also starts each operator's counters at 0, or Prometheus would not see their first increase.
func ReportStatus(to Metrics, st *Status) {
	m, ok := to.(*promMetrics)
	if !ok {
		return
	}
	m.height.Set(float64(st.Height))
	m.power.Set(float64(st.Quorum.Power))
	shortened := 0
	for _, o := range st.Operators {
		for _, counter := range []*prometheus.CounterVec{m.subblocks, m.missed, m.missing} {
			counter.WithLabelValues(o.Name)
		}
		if o.Shortened {
			shortened++
		}
	}
	m.Shortened(shortened)
}

func (m *promMetrics) Committed(height uint64, round int32, took time.Duration) {
	m.height.Set(float64(height))
	m.rounds.Observe(float64(round))
	m.commit.Observe(took.Seconds())
}
func (m *promMetrics) Rejected(reason string) { m.rejected.WithLabelValues(reason).Inc() }
func (m *promMetrics) Passed()                { m.passed.Inc() }
func (m *promMetrics) Gossip(outcome string)  { m.gossip.WithLabelValues(outcome).Inc() }
func (m *promMetrics) Peers(n int)            { m.peers.Set(float64(n)) }
func (m *promMetrics) Shortened(n int)        { m.shortened.Set(float64(n)) }
func (m *promMetrics) TurnMissed(who string)  { m.missed.WithLabelValues(who).Inc() }
func (m *promMetrics) VoteRefused()           { m.refused.WithLabelValues("vote").Inc() }
func (m *promMetrics) ChangeWithoutEffect()   { m.refused.WithLabelValues("change").Inc() }
func (m *promMetrics) ConnectionRefused()     { m.refused.WithLabelValues("connection").Inc() }

func (m *promMetrics) Votes(v Votes) {
	m.subblocks.WithLabelValues(v.Leader).Inc()
	m.voted.Set(float64(v.Voted))
	m.power.Set(float64(v.Power))
	for _, who := range v.Missing {
		m.missing.WithLabelValues(who).Inc()
	}
	if !v.Own {
		m.own.Inc()
	}
	m.offset.Reset() // of operators that have left, too
	for who, d := range v.Offsets {
		m.offset.WithLabelValues(who).Set(d.Seconds())
	}
}
