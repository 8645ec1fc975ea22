package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	opmetrics "github.com/ethereum-optimism/optimism/op-service/metrics"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/backlog"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/contradiction"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// Sources are read at each scrape. They return at once, also when an engine, L1 or the ledger's disk does not
// answer.
type Sources struct {
	Chains   func() []chains.Status
	Bundles  func() bundlepool.Stats
	Ledger   func() ledger.Stats
	History  History
	Failsafe func() bool
	FillLead func() time.Duration
	Troubles func() []trouble.Trouble
	// External are the chains that are not sequenced here, and have a message history.
	External []sequence.ChainID
	// Agreement and Evidence are nil if the operator sequences alone.
	Agreement func() cometbft.Status
	Evidence  func() operators.EvidenceList
	// Lag in heights, the answer of admin_sequencerActive, and the registry's funds. Each may be nil.
	Lag    func() uint64
	Active func(sequence.ChainID) bool
	Funds  func() *client.Funds
	// Contradictions sums up what L1 has lately replaced of a chain. May be nil.
	Contradictions func(sequence.ChainID) (contradiction.Summary, bool)
	// FaultProofs returns the node's findings about them. May be nil.
	FaultProofs func() *client.FaultProofs
	// Healthy is the verdict of the command status. May be nil.
	Healthy func() bool
	// Relays describes the messages that wait for relays. May be nil.
	Relays func() []backlog.Stats
	// Subsidy returns the fraction of a chain's budget for carriers and relay steps that is left. May be nil.
	Subsidy func(sequence.ChainID) float64
	// Retention returns how far back each store reaches, as a share of its retention. May be nil.
	Retention func() map[string]float64
	// Disk returns the room in the file system of the ledger, false if it is not known. May be nil.
	Disk func() (free, size uint64, ok bool)
}

// History is the message history of the chains.
type History interface {
	Status(chain sequence.ChainID) (history.Status, bool)
	Bytes(chain sequence.ChainID) int64
}

// Fixed has the values that do not change while the process runs.
type Fixed struct {
	Version, Commit string
	Rotation        string
	Start           time.Time
	LastFailure     time.Time // when the process last ended by itself; zero: never
	Slot            time.Duration
	SealLead        time.Duration
	Subblocks       int
	Peers           int // in the configuration, until Sources.Agreement is read
	Follower        bool
	LastSlot        uint64 // the ledger's newest at the start
}

// state has the gauges that are set at each scrape.
type state struct {
	info                                                          *prometheus.GaugeVec
	start, failure, slot, fillLead, sealLead, subblocks, protocol prometheus.Gauge
	ready, leftOut, member, hindrance, number, timestamp          *prometheus.GaugeVec
	contradicted, split, windowUsed, overdue                      *prometheus.GaugeVec
	relayBacklog, relayAge, relayUnread, relayExpiry              *prometheus.GaugeVec
	gasCarried, gasTarget                                         *prometheus.GaugeVec
	healthy                                                       prometheus.Gauge
	proofRisk                                                     *prometheus.GaugeVec
	retention                                                     *prometheus.GaugeVec
	poolBundles                                                   *prometheus.GaugeVec
	poolBytes, poolLimit, poolLimitBytes                          prometheus.Gauge
	ledgerBytes, ledgerSegments, ledgerSlots, ledgerOldest        prometheus.Gauge
	ledgerBroken, failsafe, diskFree, diskSize                    prometheus.Gauge
	first, newest, complete, filling, fillAt, fillTo              *prometheus.GaugeVec
	fillFrom, bytes, behind                                       *prometheus.GaugeVec
	opPower, opMissed, opShort, opVotes, evidence, trouble        *prometheus.GaugeVec
	running, syncing, durable, ownPower, peersNamed, pending      prometheus.Gauge
	quorumLost, votingPower, removed                              prometheus.Gauge
	follower, followers, followersNamed, lag                      prometheus.Gauge
	active                                                        *prometheus.GaugeVec

	money      money
	throttling *throttling
	rotation   cometbft.Metrics
}

type makeGauges func(name, help string, labels ...string) *prometheus.GaugeVec

func newState(f opmetrics.Factory, rotation cometbft.Metrics) *state {
	gauge := func(name, help string) prometheus.Gauge {
		return f.NewGauge(prometheus.GaugeOpts{Namespace: Namespace, Name: name, Help: help})
	}
	gauges := func(name, help string, labels ...string) *prometheus.GaugeVec {
		return f.NewGaugeVec(prometheus.GaugeOpts{Namespace: Namespace, Name: name, Help: help}, labels)
	}
	return &state{
		money: newMoney(gauges), throttling: newThrottling(gauges), rotation: rotation,

		follower:       gauge("follower", "1 if this node is a chain owner's follower."),
		followers:      gauge("rotation_followers", "Followers that are connected to this node."),
		followersNamed: gauge("rotation_followers_configured", "Followers in this node's list of peers."),
		lag:            gauge("rotation_lag_heights", "Heights by which connected operators with more than a third of the power are ahead of this node."),
		active:         gauges("chain_active", "1 while admin_sequencerActive is true, so that a batcher reads from this node. Only in a set.", chainLabel),

		info:      gauges("info", "Always 1, with the version and how leaders are found.", "version", "commit", "rotation"),
		start:     gauge("start_time_seconds", "When the shared sequencer was started."),
		failure:   gauge("last_failure_timestamp_seconds", "When the process last ended by itself, as the watchdog has it do; 0 if it never did. The log at its next start has the reason."),
		slot:      gauge("slot_seconds", "The time between two slots."),
		fillLead:  gauge("fill_lead_seconds", "How long before a slot's timestamp this operator fills its blocks: fill-lead, or more where fills take longer. Slow seals do not count."),
		sealLead:  gauge("seal_lead_seconds", "How long before a slot's timestamp its blocks are sealed."),
		protocol:  gauge("protocol_version", "The protocol version that this operator follows."),
		subblocks: gauge("subblocks_per_slot", "In how many parts a slot is agreed on."),

		ready:     gauges("chain_ready", "1 if nothing is known that keeps the chain from being built on.", chainLabel),
		leftOut:   gauges("chain_left_out", "1 while the set goes on without the chain.", chainLabel),
		member:    gauges("chain_member", "1 if the chain takes part in the set.", chainLabel),
		hindrance: gauges("chain_hindrance", "1 for the reason why the chain cannot be built on.", chainLabel, reasonLabel),
		number:    gauges("chain_block_number", "Numbers of the chain's heads, as its driver last reported them: unsafe, local_safe, safe (cross-safe), finalized.", chainLabel, "level"),
		timestamp: gauges("chain_block_timestamp_seconds", "Timestamps of the chain's heads: unsafe, local_safe, safe (cross-safe), finalized. The time since then is the chain's lag.", chainLabel, "level"),

		contradicted: gauges("chain_contradicted_blocks", "Agreed blocks that L1 has replaced without a reorg, until an hour after the last: the batcher key posted others, or the sequencing window expired.", chainLabel),
		split:        gauges("chain_split_bundles", "Cross-chain bundles in contradicted blocks that have kept their block on another chain.", chainLabel),
		windowUsed:   gauges("chain_sequencing_window_used_ratio", "Share of the sequencing window that has passed for the chain's oldest block that is not on L1. At 1 the chain loses its unsafe blocks.", chainLabel),
		overdue:      gauges("chain_batches_overdue", "1 while that share is above max-batch-delay: this operator leads with nothing that makes another chain depend on this one.", chainLabel),

		gasCarried: gauges("chain_time_limit_gas", "Gas for which the chain's blocks have time, while time has limited half of the last 60. Otherwise 0.", chainLabel),
		gasTarget:  gauges("chain_target_gas", "The gas target of the chain's newest block, below which its base fee falls.", chainLabel),

		relayBacklog: gauges("relay_backlog_messages", "Messages that the chain has sent, that the relay policy takes and that are not executed, as far as memory holds them: waiting, or failed (their relay reverts).", chainLabel, "state"),
		relayExpiry:  gauges("relay_expiry_messages", "Messages of the chain's backlog: expiring (in the last seventh of their lifetime), or expired since op-node started.", chainLabel, "state"),
		relayAge:     gauges("relay_oldest_waiting_seconds", "Age of the chain's oldest message that waits for its relay, without failed ones. 0 if none waits.", chainLabel),
		relayUnread:  gauges("relay_unread_blocks", "Blocks of the chain that have yet to be searched for messages to relay.", chainLabel),

		poolBundles:    gauges("bundlepool_bundles", "Bundles in the pool, by state. finished: failed, expired and safe ones that are remembered.", "state"),
		poolBytes:      gauge("bundlepool_pending_bytes", "Bytes of the pending bundles."),
		poolLimit:      gauge("bundlepool_pending_limit", "Most bundles that may be pending."),
		poolLimitBytes: gauge("bundlepool_pending_bytes_limit", "Most bytes that all pending bundles may have."),

		retention: gauges("store_retention_used_ratio", "How far back a store reaches, as a share of the longest that it should: ledger, messages, consensus. Above 1 it is not pruned in time.", "store"),

		ledgerBytes:    gauge("ledger_bytes", "Size of the ledger."),
		ledgerSegments: gauge("ledger_segments", "Files of the ledger. Pruning frees whole ones."),
		ledgerSlots:    gauge("ledger_slots", "Slots that the ledger keeps."),
		ledgerOldest:   gauge("ledger_oldest_slot_timestamp_seconds", "Timestamp of the oldest slot in the ledger."),
		ledgerBroken:   gauge("ledger_broken", "1 after a sync that failed: nothing is written until the process has started again."),
		failsafe:       gauge("failsafe_enabled", "1 while the failsafe is on: pools refuse transactions that execute messages, and blocks that this operator leads have none."),
		diskFree:       gauge("data_dir_free_bytes", "Free bytes of the file system with the shared sequencer's data directory."),
		diskSize:       gauge("data_dir_size_bytes", "Size of the file system with the shared sequencer's data directory."),

		first:    gauges("history_first_block", "First block of the chain's message history.", chainLabel),
		newest:   gauges("history_head_block", "Newest block of the chain's message history.", chainLabel),
		complete: gauges("history_complete", "1 if the chain's message history begins early enough for every message that can still be executed. Else its messages are refused.", chainLabel),
		behind:   gauges("history_behind_blocks", "Blocks of the chain that its message history lacks at its end.", chainLabel),
		filling:  gauges("history_backfilling", "1 while blocks are read from the engine into the message history.", chainLabel),
		fillFrom: gauges("history_backfill_from_block", "Block with which the filling of the message history began, now or the last time.", chainLabel),
		fillAt:   gauges("history_backfill_block", "Block that the filling of the message history has reached.", chainLabel),
		fillTo:   gauges("history_backfill_to_block", "Block with which the filling of the message history ends.", chainLabel),
		bytes:    gauges("history_bytes", "Size of the chain's message history on disk, with the room that its files have in advance.", chainLabel),

		trouble: gauges("trouble", "1 while something fails. With kind disk, what is the data that cannot be written; with kind l1, the host that does not answer; with kind second_client, the chain whose second client does not judge its blocks or calls one invalid. Kind behind: this operator needs a snapshot. Kind upgrade: it would leave a chain at an upgrade, and what is the source of that news. Kind external: it cannot follow that chain, and refuses its messages. Kind registry: it cannot read the registry on L1. Kind signing: its keys have signed elsewhere, so it signs nothing. The runbook has all kinds. There is no series for what works.", "kind", "what"),

		healthy: gauge("healthy", "1 while op-shared-sequencer status finds no problem."),

		proofRisk: gauges("fault_proofs_at_risk", "1 while the chain's fault proofs or withdrawals are at risk, by kind: history, anchor, contracts, sets, clients, unknown. There is no series for what works.", chainLabel, "kind"),

		opPower:    gauges("operator_power", "Power of the operator: its share of the votes and turns.", "operator"),
		opMissed:   gauges("operator_missed_turns", "Turns in a row that the operator has missed.", "operator"),
		opShort:    gauges("operator_shortened", "1 while the operator's turns are shortened because it does not deliver.", "operator"),
		opVotes:    gauges("operator_votes", "1 while the operator takes part in the agreement, as far as this one hears.", "operator"),
		evidence:   gauges("evidence", "Proofs that are kept against operators: subblocks (two signed for one height), votes (voted twice).", "kind"),
		running:    gauge("rotation_running", "1 while the rotation runs."),
		syncing:    gauge("rotation_syncing", "1 while this node fetches what was agreed on, and does not vote."),
		durable:    gauge("rotation_durable_height", "The height that the newest slot in the ledger ends with."),
		ownPower:   gauge("rotation_own_power", "Power of this operator. 0 if it only follows."),
		peersNamed: gauge("rotation_peers_configured", "Peers that should be connected: those of its settings and of the registry, without followers."),
		pending:    gauge("rotation_pending_changes", "Changes of the set that wait for approval."),

		quorumLost:  gauge("rotation_quorum_lost", "1 while nothing can be agreed on, because no more than two thirds of the power take part as far as this operator hears."),
		votingPower: gauge("rotation_voting_power", "Power of the operators that take part now, as far as this one hears."),
		removed:     gauge("rotation_removed", "1 if this operator was in the set and is not any more."),
	}
}

// SetFixed sets the gauges of values that do not change.
func (m *Metrics) SetFixed(f Fixed) {
	s := m.state
	s.info.WithLabelValues(f.Version, f.Commit, f.Rotation).Set(1)
	s.start.Set(float64(f.Start.Unix()))
	if !f.LastFailure.IsZero() {
		s.failure.Set(float64(f.LastFailure.Unix()))
	}
	s.follower.Set(number(f.Follower))
	m.lastSlot.Set(float64(f.LastSlot))
	s.slot.Set(f.Slot.Seconds())
	s.sealLead.Set(f.SealLead.Seconds())
	s.subblocks.Set(float64(f.Subblocks))
	s.peersNamed.Set(float64(f.Peers))
}

// SetProtocol sets the gauges of the rules that are followed.
func (m *Metrics) SetProtocol(version, subblocks uint64) {
	m.state.protocol.Set(float64(version))
	m.state.subblocks.Set(float64(subblocks))
}

// read sets the gauges.
func (s *state) read(src *Sources) {
	for _, c := range src.Chains() {
		s.readChain(&c)
		s.readHistory(&c, src.History)
		if src.Active != nil {
			s.active.WithLabelValues(c.Chain.String()).Set(number(src.Active(c.Chain)))
		}
		if src.Contradictions != nil {
			recent, _ := src.Contradictions(c.Chain)
			s.contradicted.WithLabelValues(c.Chain.String()).Set(float64(recent.Blocks + c.Unfollowed))
			s.split.WithLabelValues(c.Chain.String()).Set(float64(len(recent.Split)))
		}
	}
	for _, id := range src.External {
		s.readHistory(&chains.Status{Chain: id}, src.History)
	}
	if src.Relays != nil {
		s.readRelays(src.Relays())
	}
	if src.Subsidy != nil {
		for _, c := range src.Chains() {
			s.money.subsidy.WithLabelValues(c.Chain.String()).Set(src.Subsidy(c.Chain))
		}
	}
	s.readPool(src.Bundles())
	s.readLedger(src.Ledger())
	if src.Retention != nil {
		for store, used := range src.Retention() {
			s.retention.WithLabelValues(store).Set(used)
		}
	}
	s.failsafe.Set(number(src.Failsafe()))
	s.fillLead.Set(src.FillLead().Seconds())
	s.trouble.Reset() // some troubles may be over
	for _, t := range src.Troubles() {
		s.trouble.WithLabelValues(string(t.Kind), t.What).Set(1)
	}
	if src.Healthy != nil {
		s.healthy.Set(number(src.Healthy()))
	}
	s.proofRisk.Reset()
	if src.FaultProofs != nil {
		for _, f := range src.FaultProofs().Findings {
			for _, id := range f.Chains {
				s.proofRisk.WithLabelValues(sequence.ChainID(id).String(), f.Kind).Set(1)
			}
		}
	}
	if src.Disk != nil {
		if free, size, ok := src.Disk(); ok {
			s.diskFree.Set(float64(free))
			s.diskSize.Set(float64(size))
		}
	}
	s.throttling.read()
	if src.Lag != nil {
		s.lag.Set(float64(src.Lag()))
	}
	if src.Agreement != nil {
		st := src.Agreement()
		s.readAgreement(st, src.Evidence())
		if src.Funds != nil {
			s.money.read(src.Funds(), &st)
		}
	}
}

func (s *state) readRelays(all []backlog.Stats) {
	for _, r := range all {
		chain := r.Chain.String()
		s.relayBacklog.WithLabelValues(chain, "waiting").Set(float64(r.Waiting))
		s.relayBacklog.WithLabelValues(chain, "failed").Set(float64(r.Failed))
		s.relayExpiry.WithLabelValues(chain, "expiring").Set(float64(r.Expiring))
		s.relayExpiry.WithLabelValues(chain, "expired").Set(float64(r.Expired))
		s.relayAge.WithLabelValues(chain).Set(r.Age.Seconds())
		s.relayUnread.WithLabelValues(chain).Set(float64(r.Unread))
	}
}

func (s *state) readPool(b bundlepool.Stats) {
	s.poolBundles.WithLabelValues("pending").Set(float64(b.Pending))
	s.poolBundles.WithLabelValues("executed").Set(float64(b.Executed))
	s.poolBundles.WithLabelValues("undone").Set(float64(b.Undone))
	s.poolBundles.WithLabelValues("finished").Set(float64(b.Finished))
	s.poolBytes.Set(float64(b.PendingBytes))
	s.poolLimit.Set(float64(b.MaxPending))
	s.poolLimitBytes.Set(float64(b.MaxBytes))
}

func (s *state) readLedger(l ledger.Stats) {
	s.ledgerBytes.Set(float64(l.Bytes))
	s.ledgerSegments.Set(float64(l.Segments))
	s.ledgerSlots.Set(float64(l.Records))
	s.ledgerOldest.Set(float64(l.Oldest))
	s.ledgerBroken.Set(number(l.Broken))
}

func (s *state) readAgreement(st cometbft.Status, e operators.EvidenceList) {
	s.peersNamed.Set(float64(st.Configured))
	s.followers.Set(float64(st.Followers))
	s.followersNamed.Set(float64(st.ConfiguredFollowers))
	cometbft.ReportStatus(s.rotation, &st)
	s.running.Set(number(st.Running))
	s.syncing.Set(number(st.Syncing))
	s.durable.Set(float64(st.Durable))
	s.ownPower.Set(float64(st.Power))
	s.pending.Set(float64(st.PendingChanges))
	s.quorumLost.Set(number(st.Quorum.Lost))
	s.votingPower.Set(float64(st.Quorum.Voting))
	s.removed.Set(number(st.Removed))
	for _, v := range []*prometheus.GaugeVec{s.opPower, s.opMissed, s.opShort, s.opVotes} {
		v.Reset() // some operators may have left
	}
	for _, o := range st.Operators {
		s.opPower.WithLabelValues(o.Name).Set(float64(o.Power))
		s.opMissed.WithLabelValues(o.Name).Set(float64(o.Missed))
		s.opShort.WithLabelValues(o.Name).Set(number(o.Shortened))
		s.opVotes.WithLabelValues(o.Name).Set(1)
	}
	for _, m := range st.Quorum.Missing {
		s.opVotes.WithLabelValues(m.Name).Set(0)
	}
	s.evidence.WithLabelValues("subblocks").Set(float64(len(e.Subblocks)))
	s.evidence.WithLabelValues("votes").Set(float64(len(e.Votes)))
}

func (s *state) readChain(c *chains.Status) {
	chain := c.Chain.String()
	s.ready.WithLabelValues(chain).Set(number(c.Reason.Ready()))
	s.leftOut.WithLabelValues(chain).Set(number(c.LeftOut))
	s.member.WithLabelValues(chain).Set(number(c.Member))
	s.windowUsed.WithLabelValues(chain).Set(c.WindowUsed)
	s.overdue.WithLabelValues(chain).Set(number(c.Overdue != ""))
	s.gasCarried.WithLabelValues(chain).Set(float64(c.Gas.Carried))
	s.gasTarget.WithLabelValues(chain).Set(float64(c.Gas.Target))
	for _, cause := range chains.AllCauses() {
		s.hindrance.WithLabelValues(chain, string(cause)).Set(number(cause == c.Reason.Cause))
	}
	for _, h := range [...]struct {
		level string
		ref   eth.L2BlockRef
	}{{"unsafe", c.Unsafe}, {"local_safe", c.LocalSafe}, {"safe", c.Safe}, {"finalized", c.Finalized}} {
		if h.ref == (eth.L2BlockRef{}) {
			continue // not known: the gauge keeps its value
		}
		s.number.WithLabelValues(chain, h.level).Set(float64(h.ref.Number))
		s.timestamp.WithLabelValues(chain, h.level).Set(float64(h.ref.Time))
	}
}

func (s *state) readHistory(c *chains.Status, h History) {
	st, ok := h.Status(c.Chain)
	if !ok {
		return
	}
	chain := c.Chain.String()
	s.first.WithLabelValues(chain).Set(float64(st.First))
	s.newest.WithLabelValues(chain).Set(float64(st.Head))
	s.complete.WithLabelValues(chain).Set(number(st.Complete))
	s.filling.WithLabelValues(chain).Set(number(st.Filling))
	s.fillFrom.WithLabelValues(chain).Set(float64(st.From))
	s.fillAt.WithLabelValues(chain).Set(float64(st.At))
	s.fillTo.WithLabelValues(chain).Set(float64(st.To))
	s.bytes.WithLabelValues(chain).Set(float64(h.Bytes(c.Chain)))
	if c.Unsafe != (eth.L2BlockRef{}) {
		s.behind.WithLabelValues(chain).Set(float64(c.Unsafe.Number - min(c.Unsafe.Number, st.Head)))
	}
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
