package service

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth/safety"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/metrics"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/tracing"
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
func (sh *shared) watch(opts *Options, slot time.Duration) {
	c := sh.cfg
	var lastSlot uint64
	for _, chain := range c.Chains {
		_, at, _ := sh.ledger.Head(chain)
		lastSlot = max(lastSlot, at)
	}
	sh.metrics.SetFixed(metrics.Fixed{
		Version: opts.Version, Commit: opts.Commit, Rotation: string(c.Rotation), Start: sh.clock.Now(), LastFailure: sh.lastFailure(),
		Slot: slot, SealLead: c.SealLead, Subblocks: sh.core.Rules().Subblocks, Peers: len(c.Agreement.Peers),
		Follower: c.Agreement.Follower, LastSlot: lastSlot,
	})
	s := &metrics.Sources{
		Chains: sh.core.Status, Bundles: sh.pool.Stats, Ledger: sh.ledger.Stats, History: sh.history, Failsafe: sh.executor.Failsafe, FillLead: sh.core.FillLead, Troubles: sh.troubles.Now,
		Contradictions: sh.journal.Recent,
		Relays:         sh.core.Relays,
		External:       sh.external,
		Disk:           func() (free, size uint64, ok bool) { return diskSpace(c.DataDir) },
	}
	if sh.comet != nil {
		s.Agreement, s.Evidence = sh.comet.Status, sh.comet.Evidence
		s.Lag, s.Active = sh.comet.Lag, sh.active
		s.Funds = func() *client.Funds { return sh.funds.Funds(sh.comet.Operators().Params().Registry) }
	}
	sh.builders.metrics = sh.metrics
	sh.metrics.Watch(s)
}

// openTracer makes the tracer, nil if tracing is off.
func (sh *shared) openTracer(ctx context.Context) (*tracing.Tracer, error) {
	who := tracing.Operator{Version: sh.version, Chains: sh.cfg.Chains}
	if key := sh.cfg.Agreement.Operator(); key != nil {
		who.Address = key.Address()
	}
	// The tracer uses its context after the start too.
	return tracing.New(context.WithoutCancel(ctx), sh.cfg.Tracing, who, sh.clock.Now, sh.log)
}

// failureFile holds the reason for which the process last ended by itself. Its time is that of the end.
const failureFile = "last-failure"

// keepReason returns a stop that first writes its reason to a file, for the next start: a supervisor that
// restarts the process does not read the log.
func (sh *shared) keepReason(stop func(error)) func(error) {
	return func(err error) {
		if werr := os.WriteFile(filepath.Join(sh.cfg.DataDir, failureFile), fmt.Appendln(nil, err), 0o600); werr != nil {
			sh.log.Warn("Reason for the end of the process is not kept", "err", werr)
		}
		stop(err)
	}
}

// lastFailure is when the process last ended by itself, zero if it never did.
func (sh *shared) lastFailure() time.Time {
	path := filepath.Join(sh.cfg.DataDir, failureFile)
	info, err := os.Stat(path)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			sh.log.Warn("Whether the process ended by itself before is not known", "err", err)
		}
		return time.Time{}
	}
	why, _ := os.ReadFile(path)
	sh.log.Info("The process has ended by itself before", "at", info.ModTime().UTC().Format(time.RFC3339), "why", string(why))
	return info.ModTime()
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
