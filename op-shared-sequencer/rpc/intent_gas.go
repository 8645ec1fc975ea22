package rpc

import (
	"bytes"
	"context"
	"slices"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// The gas that calls use is not the gas that they need: an EntryPoint, a Safe or a messenger reverts unless far more is left. At
// the first router there is also too much gas, if a contract caps that of a remote call. So a value counts once it has run.

const (
	// firstGas is tried for an intent that names none. Its transactions fit into blocks that are fairly full.
	firstGas = 1_500_000
	// maxBisections bounds the search between too little gas and too much.
	maxBisections = 5
)

// trial is the simulation of an intent with some gas.
type trial struct {
	*bundlepool.BundleResult
	gas uint64
}

// tryGas makes the trials of one intent.
type tryGas func(ctx context.Context, gas uint64) (trial, error)

// used returns the gas of the largest carrier, and of all.
func (t trial) used() (most, all uint64) {
	for _, it := range t.Items {
		most, all = max(most, it.GasUsed), all+it.GasUsed
	}
	return most, all
}

// budget is nil if the search has not begun. For an intent that names no gas it has the highest limits, and not this trial's.
func (t trial) budget(namesGas bool) *client.Budget {
	if len(t.Budgets) == 0 {
		return nil
	}
	b := &t.Budgets[0].Budget
	if namesGas || b.Exceeded != "" {
		return b
	}
	b.Search.Limit = hexutil.Uint64(intent.Work(intent.MaxGas))
	for i := range b.Gas {
		b.Gas[i].Limit = intent.MaxGas
	}
	return b
}

func (t trial) revertsWith(signatures ...string) bool {
	return t.Failed != nil && slices.ContainsFunc(signatures, func(s string) bool {
		return bytes.Equal(t.Failed.ReturnData, crypto.Keccak256([]byte(s))[:4])
	})
}

// tooMuch says whether less gas may pass. The router also takes calls for capped that have used twice theirs.
func (t trial) tooMuch() bool {
	most, _ := t.used()
	return t.revertsWith("GasCapped()") && most < 2*t.gas
}

// working returns a trial that succeeds, or else the one whose failure says most.
func (try tryGas) working(ctx context.Context) (trial, error) {
	first, err := try(ctx, firstGas)
	if err != nil || first.Failed == nil {
		return first, err
	}
	if first.tooMuch() {
		return try.between(ctx, intent.MinGas, first)
	}
	t, err := try(ctx, intent.MaxGas)
	if err == nil && t.tooMuch() {
		return try.between(ctx, firstGas, t)
	}
	// That the node or a block has no room for so much must not hide a revert.
	telling := err == nil && (t.Failed == nil || len(t.Failed.ReturnData) > 0)
	if telling || first.revertsWith("OverBudget()", "GasCapped()", "TooLittleGas()") {
		return t, err
	}
	return first, nil
}

// between looks for gas that works below that of a capped trial. Without any, it returns the failure with the most gas that is
// not capped, unless that is too little.
func (try tryGas) between(ctx context.Context, low uint64, capped trial) (trial, error) {
	best, high := capped, capped.gas
	for range maxBisections {
		t, err := try(ctx, low+(high-low)/3)
		if err != nil || t.Failed == nil {
			return t, err
		}
		if t.tooMuch() {
			high = t.gas
		} else if low = t.gas; !t.revertsWith("OverBudget()", "GasCapped()") {
			best = t
		}
	}
	return best, nil
}

// lean returns gas with a margin, with which the intent does what it has done in a trial. A block needs room for all of it.
func (try tryGas) lean(ctx context.Context, ample trial) (uint64, error) {
	most, _ := ample.used()
	// Refunds hide up to a fifth of the gas. State may change until it is executed.
	for gas := min(max(most*3/2, intent.MinGas), intent.MaxGas); gas != ample.gas; gas = min(2*gas, ample.gas) {
		t, err := try(ctx, gas)
		if err != nil {
			return 0, err
		}
		// A contract that catches the failure of a call, or skips one, has other logs or uses less gas.
		if t.Failed == nil && slices.EqualFunc(t.Items, ample.Items, func(a, b bundlepool.ItemResult) bool {
			return len(a.Logs) == len(b.Logs) && a.GasUsed >= b.GasUsed-b.GasUsed/50
		}) {
			return gas, nil
		}
	}
	return ample.gas, nil
}
