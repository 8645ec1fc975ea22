// Package cadence says when chains have blocks with the same timestamp. Only such a slot can run work over several chains.
package cadence

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"slices"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// ErrNeverMeet is in every refusal of work over chains that have no common slot.
var ErrNeverMeet = errors.New("never have a block in the same slot")

// Cadence fixes all timestamps of a chain. Both fields are in seconds.
type Cadence struct{ Genesis, BlockTime uint64 }

// Of returns the cadence of a rollup.
func Of(r *rollup.Config) Cadence { return Cadence{r.Genesis.L2Time, r.BlockTime} }

// meets says whether the two ever have the same timestamp. An unknown cadence, which is zero, meets all.
func (c Cadence) meets(other Cadence) bool {
	if c.BlockTime == 0 || other.BlockTime == 0 {
		return true
	}
	step := gcd(c.BlockTime, other.BlockTime)
	return c.Genesis%step == other.Genesis%step
}

func gcd(a, b uint64) uint64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// Chains has the cadence of each sequenced chain. In the zero value all chains meet.
type Chains map[sequence.ChainID]Cadence

// KnownTo returns the cadences of an executor, or of its view of a slot. Other programs implement those interfaces without them.
func KnownTo(executor any) Chains {
	if knows, ok := executor.(interface{ Cadences() Chains }); ok {
		return knows.Cadences()
	}
	return nil
}

// Check returns an ErrNeverMeet unless some slot has a block of each of the chains. By the Chinese remainder theorem,
// there is one if every two of them meet.
func (c Chains) Check(chains ...sequence.ChainID) error {
	for i, a := range chains {
		for _, b := range chains[i+1:] {
			if !c[a].meets(c[b]) {
				return fmt.Errorf("chains %s and %s %w: their blocks come every %d s from %d on, and every %d s from %d on",
					a, b, ErrNeverMeet, c[a].BlockTime, c[a].Genesis, c[b].BlockTime, c[b].Genesis)
			}
		}
	}
	return nil
}

// Period is the number of seconds between two common slots of chains that meet, or the highest number if it is larger.
func (c Chains) Period(chains ...sequence.ChainID) uint64 {
	period := uint64(1)
	for _, id := range chains {
		blockTime := max(c[id].BlockTime, 1)
		overflow, multiple := bits.Mul64(period, blockTime/gcd(period, blockTime))
		if overflow != 0 {
			return math.MaxUint64
		}
		period = multiple
	}
	return period
}

// Advice tells an operator which chains of a lower ID a chain never meets. So all chains' advice names each pair once.
func (c Chains) Advice(chain sequence.ChainID) (texts []string) {
	for _, lower := range slices.Sorted(maps.Keys(c)) {
		if lower >= chain {
			break
		}
		if err := c.Check(lower, chain); err != nil {
			texts = append(texts, fmt.Sprintf("%v. Both are sequenced, but bundles, intents and remote writes over both are refused", err))
		}
	}
	return texts
}
