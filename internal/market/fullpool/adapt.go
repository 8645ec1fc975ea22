package fullpool

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Adapt adapts a sequencer.Bundles.
func Adapt(pool basicPool) Pool {
	if complete, ok := pool.(Pool); ok {
		return complete
	}
	return struct {
		basicPool
		parts
	}{pool, partsOf(pool)}
}

// ForBuilder adapts a builder.Bundles.
func ForBuilder(pool basicBuilder) Builder {
	if complete, ok := pool.(Builder); ok {
		return complete
	}
	return struct {
		basicBuilder
		parts
	}{pool, partsOf(pool)}
}

// ForOutcomes adapts a builder.Outcomes.
func ForOutcomes(pool basicOutcomes) Outcomes {
	if complete, ok := pool.(Outcomes); ok {
		return complete
	}
	return struct {
		basicOutcomes
		parts
	}{pool, partsOf(pool)}
}

// ForChains adapts a chains.Bundles.
func ForChains(pool basicChains) Chains {
	if complete, ok := pool.(Chains); ok {
		return complete
	}
	return struct {
		basicChains
		parts
	}{pool, partsOf(pool)}
}

// ForSlots adapts a slots.Bundles.
func ForSlots(pool basicSlots) Slots {
	if complete, ok := pool.(Slots); ok {
		return complete
	}
	return struct {
		basicSlots
		parts
	}{pool, partsOf(pool)}
}

// parts has each part of a foreign pool, or its default.
type parts struct {
	withholder
	dropper
	reorgWatcher
	intentWatcher
	resultTaker
	confirmer
	sharedEndings
	heightRecaller
	waitExplainer
}

func partsOf(pool any) parts {
	endings := partOr[sharedEndings](pool, absent{})
	return parts{
		withholder:     partOr[withholder](pool, absent{}),
		dropper:        partOr[dropper](pool, absent{}),
		reorgWatcher:   partOr[reorgWatcher](pool, absent{}),
		intentWatcher:  partOr[intentWatcher](pool, absent{}),
		resultTaker:    partOr[resultTaker](pool, absent{}),
		confirmer:      partOr[confirmer](pool, absent{}),
		sharedEndings:  endings,
		heightRecaller: partOr[heightRecaller](pool, withoutHeights{endings}),
		waitExplainer:  partOr[waitExplainer](pool, absent{}),
	}
}

func partOr[Part any](pool any, otherwise Part) Part {
	if part, ok := pool.(Part); ok {
		return part
	}
	return otherwise
}

// withoutHeights is for a pool that recalls subblocks by their slots alone.
type withoutHeights struct{ endings sharedEndings }

func (w withoutHeights) RecallAt(_ uint64, subblocks []*sequence.Subblock) {
	w.endings.Recall(subblocks)
}

// absent stands in for the parts that a pool lacks.
type absent struct{}

func (absent) Withholds(sequence.ChainID, common.Hash) bool { return false }
func (absent) Dropped(sequence.ChainID) []common.Hash       { return nil }
func (absent) Reorged(*bundlepool.Entry) bool               { return false }

func (absent) Carried(sequence.Slot, map[common.Hash]bundlepool.ItemResult) {}
func (absent) Results(map[common.Hash]bundlepool.Ran)                       {}

func (absent) Unconfirmed(sequence.ChainID, uint64, func(eth.BlockID) bool) []uint64 { return nil }
func (absent) ConfirmedIn(sequence.ChainID, eth.BlockID)                             {}
func (absent) Confirm(sequence.ChainID, uint64, map[common.Hash]uint64)              {}

func (absent) ShareEndings()                                         {}
func (absent) Endings(bundlepool.Listing) []sequence.Ending          { return nil }
func (absent) Count(*sequence.Subblock, bundlepool.Turn) (save bool) { return false }
func (absent) Announce()                                             {}
func (absent) Recall([]*sequence.Subblock)                           {}

func (absent) SetWaiting(sequence.ChainID, string) {}
