package interop

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// After an L1 reorg, results whose L1 block is gone are void. Upstream takes back the newest one in each round,
// of which there is one a second. Meanwhile safe heads may rise on the others, and fall a second time. This file
// takes back all void results at once, as soon as L1 has reorganised.

// l1Timeout bounds the calls to L1 in one round.
const l1Timeout = 10 * time.Second

// l1View records when the results were last compared with L1.
type l1View struct {
	resets    atomic.Uint64 // number of resets of the chains' drivers
	lastReset sync.Map      // for each chain, the number of its last one
	compared  atomic.Uint64 // number of resets before the last comparison
	at        time.Time     // of the last comparison; only used by the goroutine of the rounds
}

// DriverReset is called when a chain's driver resets. L1 may have reorganised, and the driver may derive blocks
// before the next round. So no result counts for this chain until the next comparison.
func (i *Interop) DriverReset(chain eth.ChainID) { i.l1.lastReset.Store(chain, i.l1.resets.Add(1)) }

// ComparedWithL1 says whether the results were compared with L1 after the last reset of a chain's driver.
func (i *Interop) ComparedWithL1(chain eth.ChainID) bool {
	if _, some := i.verifiedDB.LastTimestamp(); !some {
		return true
	}
	last, reset := i.l1.lastReset.Load(chain)
	return !reset || last.(uint64) <= i.l1.compared.Load()
}

// L1Inclusion returns the L1 block without which the result of a timestamp is void.
func (i *Interop) L1Inclusion(timestamp uint64) (eth.BlockID, error) {
	result, err := i.verifiedDB.Get(timestamp)
	return result.L1Inclusion, err
}

// followL1 takes back the results whose L1 block is gone, and says whether there were any. Called between
// transitions.
func (i *Interop) followL1() (bool, error) {
	resets, now := i.l1.resets.Load(), i.clock.Now()
	last, some := i.verifiedDB.LastTimestamp()
	if !some || resets == i.l1.compared.Load() && now.Sub(i.l1.at) < backoffPeriod {
		return false, nil
	}
	gone, known, err := i.goneFromL1(last)
	if err != nil {
		return false, fmt.Errorf("compare verified results with L1: %w", err)
	}
	if gone <= last {
		plan, err := i.buildRewindPlan(gone)
		if err != nil {
			return false, fmt.Errorf("build rewind plan: %w", err)
		}
		i.log.Warn("L1 has reorganised: results are taken back", "from", gone, "to", last)
		pending := PendingTransition{Decision: DecisionRewind, Rewind: &plan}
		i.metrics.InteropRoundDecisions.WithLabelValues(pending.Decision.String()).Inc()
		if err := i.verifiedDB.SetPendingTransition(pending); err != nil {
			return false, fmt.Errorf("persist pending transition: %w", err)
		}
		if _, err := i.applyPendingTransition(pending); err != nil {
			return false, err
		}
	}
	if known {
		i.l1.compared.Store(resets)
		i.l1.at = now
	}
	return gone <= last, nil
}

// goneFromL1 returns the timestamp of the oldest result whose L1 block is not in L1's chain, or the one after
// last if there is none. This is not known if L1 has no block yet at the height of that result: L1 may be
// shorter than before a reorg, or the L1 node may be behind.
func (i *Interop) goneFromL1(last uint64) (gone uint64, known bool, err error) {
	ctx, cancel := context.WithTimeout(i.ctx, l1Timeout)
	defer cancel()
	first, _ := i.verifiedDB.FirstTimestamp()
	// L1 has the blocks of the results before from, and does not have those of the results from gone on.
	from, gone, known := first, last+1, true
	for step := uint64(1); from < gone; step *= 2 {
		ts := from + (gone-from)/2
		if from == first && step < gone-from { // most reorgs are short
			ts = gone - step
		}
		result, err := i.verifiedDB.Get(ts)
		if err != nil {
			return 0, false, fmt.Errorf("result at %d: %w", ts, err)
		}
		same, err := i.l1Checker.SameL1Chain(ctx, []eth.BlockID{result.L1Inclusion})
		missing := errors.Is(err, ethereum.NotFound)
		switch {
		case err != nil && !missing:
			return 0, false, fmt.Errorf("L1 block %d: %w", result.L1Inclusion.Number, err)
		case same:
			from = ts + 1
		default:
			gone, known = ts, !missing
		}
	}
	if !known {
		gone = last + 1
	}
	return gone, known, nil
}
