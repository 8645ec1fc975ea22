package service

import (
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth/safety"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/metrics"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Methods whose calls are counted by name.
var (
	publicMethods = slices.Concat(
		metrics.Methods(rpc.Namespace, "sendBundle", "sendEncryptedBundle", "encryptionKey", "cancelBundle", "bundleStatus", "getBundle", "simulateBundle", "suggestTips", "sendIntent", "simulateIntent", "traceTransaction", "call", "status", "leaderSchedule", "operators", "protocol", "evidence", "certificate", "registry", "submitChange", "subscribe", "unsubscribe"),
		metrics.Methods("supervisor", "checkAccessList"), metrics.Methods("interop", "checkAccessList"),
		metrics.Methods("admin", "getFailsafeEnabled"))
	adminMethods = metrics.Methods("admin", "getFailsafeEnabled", "setFailsafeEnabled")
)

// watch gives the metrics the sources that they read at each scrape.
func (s *statusSource) watch(commit string, active func(sequence.ChainID) bool) {
	c, comet, slot := s.cfg, s.agreement.comet, time.Duration(shortestBlockTime(s.all))*time.Second
	var lastSlot uint64
	for _, chain := range c.Chains {
		_, at, _ := s.records.ledger.Head(chain)
		lastSlot = max(lastSlot, at)
	}
	s.metrics.SetFixed(metrics.Fixed{
		Version: s.version, Commit: commit, Rotation: string(c.Rotation), Start: s.clock.Now(), LastFailure: s.lastFailure(),
		Slot: slot, SealLead: c.SealLead, Subblocks: s.core.Rules().Subblocks, Peers: len(c.Agreement.Peers),
		Follower: c.Agreement.Follower, LastSlot: lastSlot,
	})
	sources := &metrics.Sources{
		Chains: s.core.Status, Bundles: s.bundles.pool.Stats, Ledger: s.records.ledger.Stats, History: s.messages.history, Failsafe: s.messages.executor.Failsafe, FillLead: s.core.FillLead, Troubles: s.troubles.Now,
		Contradictions: s.records.journal.Recent,
		FaultProofs:    s.proofs.status,
		Healthy:        s.healthy,
		Retention:      s.retentionUsed,
		Relays:         s.core.Relays,
		Subsidy:        func(home sequence.ChainID) float64 { return s.bundles.subsidy.At(s.bundles.pool.Slot()).Filled(home) },
		External:       s.messages.external,
		Disk:           func() (free, size uint64, ok bool) { return diskSpace(c.DataDir) },
	}
	if comet != nil {
		sources.Agreement, sources.Evidence = comet.Status, comet.Evidence
		sources.Lag, sources.Active = comet.Lag, active
		sources.Funds = func() *client.Funds { return s.agreement.funds.Funds(comet.Operators().Params().Registry) }
	}
	s.metrics.Watch(sources)
}

// countedJudge counts the answers to op-geth's pool.
type countedJudge struct {
	messageJudge
	count func(err error)
}

func (j countedJudge) CheckAccessList(entries []common.Hash, level safety.Level, in messages.ExecutingDescriptor) error {
	err := j.messageJudge.CheckAccessList(entries, level, in)
	j.count(err)
	return err
}
