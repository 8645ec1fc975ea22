package service

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/endpoints"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const (
	l1Look = time.Second
	// l1Patience is how long a fault lasts before it is reported. A beacon node may get a block's blobs a moment late.
	l1Patience = 5 * time.Second
	// staleSlots is how many slots in a row L1 may miss before its head counts as standing still.
	staleSlots = 5
	// Derivation is in trouble when it is over derivationLag blocks behind L1, and has not advanced for derivationStall
	// or not caught up for derivationCatchUp. After a start it is behind by a channel timeout, and advances.
	derivationLag     = 10
	derivationStall   = 10 * time.Second
	derivationCatchUp = 5 * time.Minute
)

// l1Seen is what an l1Watch judges.
type l1Seen struct {
	rpc, beacon []endpoints.State
	head        *types.Header // as the endpoint in use tells it; nil: none does
	newest      *types.Header // that L1 ever had; nil: none is known
	known       func(common.Hash) *types.Header
	chains      []chains.Status
}

// l1Watch names trouble with L1, its beacon API and derivation. That L1 does not answer at all is for l1.Watch to say.
// It compares L1's time with the chains', so a wrong clock does not mislead it.
type l1Watch struct {
	cfg      *config.Config
	poll     time.Duration
	troubles *trouble.Book
	log      log.Logger
	progress map[sequence.ChainID]*derivationProgress

	mu     sync.Mutex
	faults map[l1Fault]time.Time // since when
}

type l1Fault struct {
	kind trouble.Kind
	what string
}

// headFault is that L1 gives no new blocks.
var headFault = l1Fault{trouble.L1, "head"}

type derivationProgress struct {
	highest          uint64 // a reset goes back, and that is no progress
	advanced, inTime time.Time
}

func newL1Watch(cfg *config.Config, poll time.Duration, troubles *trouble.Book, l log.Logger) *l1Watch {
	return &l1Watch{cfg: cfg, poll: poll, troubles: troubles, log: l, progress: map[sequence.ChainID]*derivationProgress{}, faults: map[l1Fault]time.Time{}}
}

func (w *l1Watch) run(ctx context.Context, l1 *l1Access, status func() []chains.Status) {
	for clock.SystemClock.SleepCtx(ctx, l1Look) == nil {
		seen := l1Seen{rpc: l1.rpc.States(), head: l1.rpc.Head(), newest: l1.source.Newest(), known: l1.source.Known, chains: status()}
		if l1.beacon != nil {
			seen.beacon = l1.beacon.States()
		}
		w.look(time.Now(), &seen)
	}
}

// look reports the faults that have lasted, and ends those that are gone.
func (w *l1Watch) look(now time.Time, seen *l1Seen) {
	found := map[l1Fault]string{}
	endpointFaults(found, seen.rpc, trouble.L1, "--l1")
	endpointFaults(found, seen.beacon, trouble.Beacon, "--l1.beacon")
	w.originFaults(found, seen)
	for _, c := range seen.chains {
		if w.stalls(now, &c, seen.newest) {
			found[l1Fault{trouble.Derivation, c.Chain.String()}] = fmt.Sprintf(
				"derivation of chain %s does not keep up with L1, so its safe head lags here: %s", c.Chain, w.derivationAdvice(c.Chain))
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for f := range w.faults {
		if found[f] == "" {
			delete(w.faults, f)
			if w.troubles.Report(f.kind, f.what, "") {
				w.log.Info("Trouble with L1 is over", "kind", f.kind, "what", f.what)
			}
		}
	}
	for f, text := range found {
		if since, ok := w.faults[f]; !ok {
			w.faults[f] = now
		} else if now.Sub(since) >= l1Patience && w.troubles.Report(f.kind, f.what, text) {
			w.log.Warn("Trouble with L1", "reason", text)
		}
	}
}

func (w *l1Watch) derivationAdvice(chain sequence.ChainID) string {
	const usual = `the L1 node and the beacon API, and search the log for "temporary error"`
	switch n := w.cfg.Nodes[chain.ID()]; {
	case !n.Rollup.AltDAEnabled():
		return "check " + usual
	case n.AltDA.DAServerURL == "":
		return fmt.Sprintf("it has Alt-DA and no DA server: set --vn.%s.altda.da-server", chain)
	default:
		return "with Alt-DA it reads hours of batches again after a restart. If the safe head stands still, check the DA server, " + usual
	}
}

// endpointFaults names each endpoint of a flag that fails. kind is the trouble when none is left.
func endpointFaults(found map[l1Fault]string, states []endpoints.State, kind trouble.Kind, flag string) {
	served := slices.ContainsFunc(states, func(s endpoints.State) bool { return s.Fault == "" })
	for _, s := range states {
		what := flag + " " + s.Name
		switch {
		case s.Fault == "":
		case served:
			found[l1Fault{trouble.Endpoint, what}] = fmt.Sprintf("the endpoint %s of %s %s: op-node has failed over to another one", s.Name, flag, s.Fault)
		case kind == trouble.Beacon:
			found[l1Fault{kind, s.Name}] = fmt.Sprintf("L1's beacon API at %s %s: safe heads wait if batches are blobs. Repair it, or add another endpoint to %s", s.Name, s.Fault, flag)
		case s.Fault == endpoints.Foreign:
			found[l1Fault{kind, what}] = fmt.Sprintf("the endpoint %s of %s %s: give the URL of the chains' L1", s.Name, flag, s.Fault)
		}
	}
}

// originFaults says why the chains get no new L1 origins, and when the sequencer drift halts the first of them.
func (w *l1Watch) originFaults(found map[l1Fault]string, seen *l1Seen) {
	var halts uint64
	var behind, stale, old, halted bool
	for _, c := range seen.chains {
		if !c.Member || c.Ahead || c.Head.Hash == (common.Hash{}) {
			continue
		}
		n := w.cfg.Nodes[c.Chain.ID()]
		behind = behind || seen.head != nil && seen.head.Number.Uint64() < c.Head.L1Origin.Number
		stale = stale || seen.newest != nil && c.Head.Time > seen.newest.Time+staleSlots*l1Slot(n)+uint64(w.poll.Seconds())
		if origin := seen.known(c.Head.L1Origin.Hash); origin != nil {
			drift := rollup.NewChainSpec(&n.Rollup).MaxSequencerDrift(origin.Time)
			old = old || c.Head.Time > origin.Time+drift/2
			halted = halted || c.Head.Time+c.BlockTime > origin.Time+drift
			if halts == 0 || origin.Time+drift < halts {
				halts = origin.Time + drift
			}
		}
	}
	outlook := "deposits and safe heads wait"
	if halted {
		outlook = "the sequencer drift has halted the chains at " + unixText(halts)
	} else if halts != 0 {
		outlook = "the sequencer drift will halt the chains at " + unixText(halts)
	}
	switch {
	case behind:
		found[headFault] = fmt.Sprintf("the L1 node is behind the chains' L1 origins: %s. Let it sync, or add another endpoint to --l1", outlook)
	case stale:
		found[headFault] = fmt.Sprintf("L1's head has stalled at block %d of %s: %s. Check the L1 node and its consensus client, or add another endpoint to --l1",
			seen.newest.Number, unixText(seen.newest.Time), outlook)
	case old:
		found[l1Fault{trouble.L1, "origin"}] = fmt.Sprintf("the chains keep an old L1 origin although L1 has newer blocks: %s. Check that the operators' L1 nodes serve receipts", outlook)
	}
}

func unixText(seconds uint64) string {
	return time.Unix(int64(seconds), 0).UTC().Format("2006-01-02 15:04:05 UTC")
}

// stalls says whether a chain's derivation is in trouble. A chain without a driver or an engine has a reason of its own.
func (w *l1Watch) stalls(now time.Time, c *chains.Status, newest *types.Header) bool {
	p := w.progress[c.Chain]
	if p == nil {
		p = &derivationProgress{advanced: now, inTime: now}
		w.progress[c.Chain] = p
	}
	if c.DerivedFrom.Number > p.highest {
		p.highest = c.DerivedFrom.Number
		p.advanced = now
	}
	lag := w.cfg.Nodes[c.Chain.ID()].Driver.VerifierConfDepth + derivationLag
	if newest == nil || newest.Number.Uint64() <= p.highest+lag || c.Reason.Cause == chains.NoDriver || c.Reason.Cause == chains.EngineFault {
		p.inTime = now
	}
	behind := now.Sub(p.inTime)
	return min(behind, now.Sub(p.advanced)) >= derivationStall || behind >= derivationCatchUp
}

// underived is for how long this node has been unable to derive a chain, 0 if it can.
func (w *l1Watch) underived(chain sequence.ChainID, now time.Time) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range []l1Fault{headFault, {trouble.Derivation, chain.String()}} {
		if since, ok := w.faults[f]; ok {
			longest = max(longest, now.Sub(since))
		}
	}
	return longest
}
