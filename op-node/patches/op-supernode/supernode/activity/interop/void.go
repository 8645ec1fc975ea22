package interop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	cc "github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
)

// A result claims that some blocks are safe as of an L1 block. It is void once that is no longer so, whatever the reason: an L1
// reorg, an expired Alt-DA challenge, or a client with another chain. Upstream asks only L1, and takes back one result a second.
// This file asks L1 and each chain, and takes back all void results at once.

// comparisonTimeout bounds the questions to one witness in one round.
const comparisonTimeout = 10 * time.Second

// verdict is what a witness says of a result.
type verdict uint8

const (
	// unknown takes nothing back, because that also forgets the replaced blocks and rewinds the engines.
	unknown verdict = iota
	holds
	void
)

// witness is L1 or a chain.
type witness func(context.Context, VerifiedResult) (verdict, error)

// comparisons records when the results were last compared with the witnesses.
type comparisons struct {
	resets    atomic.Uint64 // number of resets of the chains' drivers
	lastReset sync.Map      // for each chain, the number of its last one
	withL1    atomic.Uint64 // number of resets before L1 last had a verdict
	heldAt    time.Time     // when all witnesses last had one; only used by the goroutine of the rounds
}

// DriverReset is called when a chain's driver resets. Its safe blocks may change, and the driver may derive blocks
// before the next round. So no result counts for this chain until the next comparison.
func (i *Interop) DriverReset(chain eth.ChainID) {
	i.compared.lastReset.Store(chain, i.compared.resets.Add(1))
}

// ComparedWithL1 says whether the results were compared with L1 after the last reset of a chain's driver. The driver need not
// wait for its chain's verdict: it takes no verified block as safe that it has not derived.
func (i *Interop) ComparedWithL1(chain eth.ChainID) bool {
	if _, some := i.verifiedDB.LastTimestamp(); !some {
		return true
	}
	last, reset := i.compared.lastReset.Load(chain)
	return !reset || last.(uint64) <= i.compared.withL1.Load()
}

// L1Inclusion returns the L1 block without which the result of a timestamp is void.
func (i *Interop) L1Inclusion(timestamp uint64) (eth.BlockID, error) {
	result, err := i.verifiedDB.Get(timestamp)
	return result.L1Inclusion, err
}

// takeBackVoid takes back the void results, and says whether there were any.
func (i *Interop) takeBackVoid() (bool, error) {
	resets, now := i.compared.resets.Load(), i.clock.Now()
	if resets == i.compared.withL1.Load() && now.Sub(i.compared.heldAt) < backoffPeriod {
		return false, nil
	}
	all, some, err := i.resultsToCompare()
	if !some || err != nil {
		return false, err
	}
	from, byL1, err := all.firstDoubt(i.ctx, i.askL1)
	if err != nil {
		return false, fmt.Errorf("compare verified results with L1: %w", err)
	}
	var voidFrom []uint64
	if byL1 == void {
		voidFrom = append(voidFrom, from)
	}
	complete := byL1 != unknown
	for id, chain := range i.chains {
		from, byChain, err := all.firstDoubt(i.ctx, askChain(id, chain))
		if err != nil { // L1's verdict must not wait for a chain that is down
			i.log.Debug("Verified results are not compared with a chain", "chain", id, "err", err)
		}
		if byChain == void {
			voidFrom = append(voidFrom, from)
		}
		complete = complete && byChain != unknown
	}
	changed := len(voidFrom) > 0
	if changed {
		i.log.Warn("Safe blocks have changed: results are taken back", "from", slices.Min(voidFrom), "l1Reorg", byL1 == void)
		if err := i.takeBack(slices.Min(voidFrom)); err != nil {
			return false, err
		}
	}
	if byL1 != unknown {
		i.compared.withL1.Store(resets)
	}
	i.compared.heldAt = time.Time{}
	if complete {
		i.compared.heldAt = now
	}
	return changed, nil
}

// takeBack also replaces a pending result.
func (i *Interop) takeBack(from uint64) error {
	plan, err := i.buildRewindPlan(from)
	if err != nil {
		return fmt.Errorf("build rewind plan: %w", err)
	}
	pending := PendingTransition{Decision: DecisionRewind, Rewind: &plan}
	i.metrics.InteropRoundDecisions.WithLabelValues(pending.Decision.String()).Inc()
	if err := i.verifiedDB.SetPendingTransition(pending); err != nil {
		return fmt.Errorf("persist pending transition: %w", err)
	}
	_, err = i.applyPendingTransition(pending)
	return err
}

// askL1 has no verdict if L1 has no block yet at the result's height: L1 may be shorter than before a reorg, or the L1 node
// may be behind.
func (i *Interop) askL1(ctx context.Context, result VerifiedResult) (verdict, error) {
	same, err := i.l1Checker.SameL1Chain(ctx, []eth.BlockID{result.L1Inclusion})
	switch {
	case errors.Is(err, ethereum.NotFound):
		return unknown, nil
	case err != nil:
		return unknown, fmt.Errorf("L1 block %d: %w", result.L1Inclusion.Number, err)
	case same:
		return holds, nil
	}
	return void, nil
}

// askChain has no verdict while the chain has yet to derive the result's block again.
func askChain(id eth.ChainID, chain cc.ChainContainer) witness {
	return func(ctx context.Context, result VerifiedResult) (verdict, error) {
		verified, member := result.L2Heads[id]
		if !member {
			return holds, nil
		}
		block, source, err := chain.OptimisticAt(ctx, result.Timestamp)
		if err == nil && block == verified && source.Number > result.L1Inclusion.Number {
			// In a gap, too late an L1 block is no news.
			block, source, err = chain.OptimisticAt(safedb.OutsideGaps(ctx), result.Timestamp)
		}
		switch {
		case errors.Is(err, safedb.ErrGap), errors.Is(err, cc.ErrHistoryUnavailable): // the block is safe, without a record since when
			return holds, nil
		case errors.Is(err, ethereum.NotFound):
			return askDerivation(ctx, chain, result.L1Inclusion, verified)
		case err != nil:
			return unknown, err
		case block != verified, source.Number > result.L1Inclusion.Number:
			return void, nil
		}
		return holds, nil
	}
}

// askDerivation is for a verified block that is not safe now. It has been dropped if derivation is past the L1 block that included it.
func askDerivation(ctx context.Context, chain cc.ChainContainer, inclusion, verified eth.BlockID) (verdict, error) {
	status, err := chain.SyncStatus(ctx)
	if err != nil {
		return unknown, err
	}
	recorded := inclusion.Number > 0 // not if safe heads are taken from another node
	resetting := status.LocalSafeL2 == eth.L2BlockRef{}
	passed := status.CurrentL1.Number > inclusion.Number && status.LocalSafeL2.Number < verified.Number
	if recorded && !resetting && passed {
		return void, nil
	}
	return unknown, nil
}

// results are the stored ones, of the timestamps from first to just before end, and a pending one. If that is void, or follows a
// void one, storing it fails for ever.
type results struct {
	db         *VerifiedDB
	first, end uint64
	pending    *Result // may be nil
}

// resultsToCompare are none while results are being taken back, or blocks replaced.
func (i *Interop) resultsToCompare() (_ results, some bool, _ error) {
	all := results{db: i.verifiedDB}
	if last, ok := i.verifiedDB.LastTimestamp(); ok {
		all.first, _ = i.verifiedDB.FirstTimestamp()
		all.end = last + 1
	}
	pending, err := i.verifiedDB.GetPendingTransition()
	switch {
	case err != nil:
		return all, false, fmt.Errorf("get pending transition: %w", err)
	case pending == nil:
		return all, all.first < all.end, nil
	}
	all.pending = pending.Result
	return all, pending.Decision == DecisionAdvance, nil
}

// firstDoubt returns the timestamp of the oldest result that a witness does not confirm, and its verdict. If the newest stored result
// holds, so do those before it. The pending one may be of other blocks than they are.
func (r results) firstDoubt(ctx context.Context, ask witness) (doubted uint64, found verdict, _ error) {
	ctx, cancel := context.WithTimeout(ctx, comparisonTimeout)
	defer cancel()
	// The results before from hold, and those from doubted on do not.
	from := r.first
	doubted, found = r.end, holds
	for step := uint64(1); from < doubted; step *= 2 {
		ts := from + (doubted-from)/2
		if from == r.first && step < doubted-from { // most reorgs are short
			ts = doubted - step
		}
		result, err := r.db.Get(ts)
		if err != nil {
			return 0, unknown, fmt.Errorf("result at %d: %w", ts, err)
		}
		said, err := ask(ctx, result)
		switch {
		case err != nil:
			return 0, unknown, err
		case said == holds:
			from = ts + 1
		default:
			doubted, found = ts, said
		}
	}
	if found != holds || r.pending == nil {
		return doubted, found, nil
	}
	said, err := ask(ctx, r.pending.ToVerifiedResult())
	return r.pending.Timestamp, said, err
}
