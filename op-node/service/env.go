package service

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/log"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/switches"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/steadyclock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/metrics"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/tracing"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// env is what every part of the shared sequencer has.
type env struct {
	log     log.Logger
	all     *config.Config
	cfg     *config.SharedSequencer
	version string
	// clock is the time of all parts. Only the engines' tokens have the wall clock's, as the engines go by that.
	clock    *steadyclock.Clock
	metrics  *metrics.Metrics
	troubles *trouble.Book
	switches *switches.Store
	// fatal ends the process, and keeps the reason for its next start.
	fatal func(error)
}

// closers are what a part closes, the last first.
type closers []func() error

func (c *closers) onClose(f func()) { *c = append(*c, func() error { f(); return nil }) }

func (c *closers) Close() error {
	var errs []error
	for _, f := range slices.Backward(*c) {
		errs = append(errs, f())
	}
	*c = nil
	return errors.Join(errs...)
}

// shortestBlockTime is the one of the sequenced chains, in seconds. Slots are as long.
func shortestBlockTime(cfg *config.Config) (shortest uint64) {
	for _, id := range cfg.SharedSequencer.Chains {
		if t := cfg.Nodes[id.ID()].Rollup.BlockTime; shortest == 0 || t < shortest {
			shortest = t
		}
	}
	return shortest
}

// ethereumSlot is the length of L1's slots in seconds, unless a chain's node has another one configured.
const ethereumSlot = 12

func l1Slot(n *opnodeconfig.Config) uint64 {
	if b, ok := n.Beacon.(*opnodeconfig.L1BeaconEndpointConfig); ok && b.BeaconSlotDurationOverride != 0 {
		return b.BeaconSlotDurationOverride
	}
	return ethereumSlot
}

// hostOf returns the host and port of a URL. Its path and credentials must not be public. Empty if it has no host.
func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Host
}

// failureFile holds the reason for which the process last ended by itself. Its time is that of the end.
const failureFile = "last-failure"

// keepReason returns a stop that first writes its reason to a file, for the next start: a supervisor that
// restarts the process does not read the log.
func (e *env) keepReason(stop func(error)) func(error) {
	return func(err error) {
		if werr := os.WriteFile(filepath.Join(e.cfg.DataDir, failureFile), fmt.Appendln(nil, err), 0o600); werr != nil {
			e.log.Warn("Reason for the end of the process is not kept", "err", werr)
		}
		stop(err)
	}
}

// lastFailure is when the process last ended by itself, zero if it never did.
func (e *env) lastFailure() time.Time {
	path := filepath.Join(e.cfg.DataDir, failureFile)
	info, err := os.Stat(path)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			e.log.Warn("Whether the process ended by itself before is not known", "err", err)
		}
		return time.Time{}
	}
	why, _ := os.ReadFile(path)
	e.log.Info("The process has ended by itself before", "at", info.ModTime().UTC().Format(time.RFC3339), "why", string(why))
	return info.ModTime()
}

// openTracer makes the tracer, nil if tracing is off.
func (e *env) openTracer(ctx context.Context) (*tracing.Tracer, error) {
	who := tracing.Operator{Version: e.version, Chains: e.cfg.Chains}
	if key := e.cfg.Agreement.Operator(); key != nil {
		who.Address = key.Address()
	}
	// The tracer uses its context after the start too.
	return tracing.New(context.WithoutCancel(ctx), e.cfg.Tracing, who, e.clock.Now, e.log)
}
