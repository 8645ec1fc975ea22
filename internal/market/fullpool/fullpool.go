// Package fullpool has all that the builder, chains, slots and the sequencer need of the bundle pool.
//
// Their exported interfaces cannot grow, because other programs implement them. So each has a complete interface here, and a
// function that adapts a pool to it. That function returns a complete pool, such as *bundlepool.Pool, as it is. A foreign pool
// keeps the methods that it has, and the others do nothing.
//
// To use another method of the pool, add it to an interface here, and its default to absent. bundlepool documents the methods.
package fullpool

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Builder is what a subblock's order is built from.
type Builder interface {
	basicBuilder
	withholder
	dropper
	reorgWatcher
}

// Outcomes learns what an agreed subblock has executed.
type Outcomes interface {
	basicOutcomes
	intentWatcher
}

// Chains is what a chain keeps in line with its blocks.
type Chains interface {
	basicChains
	confirmer
}

// Slots is what slots are made with.
type Slots interface {
	basicSlots
	Outcomes
	resultTaker
}

// Pool is all of them, and what the sequencer itself needs.
type Pool interface {
	basicPool
	Builder
	Chains
	Slots
	sharedEndings
	heightRecaller
	waitExplainer
}

var _ Pool = (*bundlepool.Pool)(nil)

// Every pool has these methods. They repeat the exported interfaces of the packages that import this one.
type (
	basicBuilder interface {
		Pending(slot sequence.Slot) []*bundlepool.Entry
		Reserved(chain sequence.ChainID, slot sequence.Slot) []common.Hash
		Get(hash common.Hash) (*bundlepool.Entry, bool)
		Changed() <-chan struct{}
	}
	basicOutcomes interface {
		Agreed(subblocks []*sequence.Subblock, ran map[common.Hash]bundlepool.Ran) []common.Hash
		Done(hash common.Hash, o bundlepool.Outcome) error
		Get(hash common.Hash) (*bundlepool.Entry, bool)
	}
	basicChains interface {
		Replaced(chain sequence.ChainID, from uint64) (again, undone []common.Hash)
	}
	basicSlots interface {
		basicOutcomes
		basicChains
		Advance(slot sequence.Slot)
		Status(hash common.Hash) (bundlepool.Status, error)
		Settled(chain sequence.ChainID, number uint64)
		Latest(chain sequence.ChainID, number uint64)
	}
	basicPool interface {
		basicBuilder
		basicSlots
		Slot() sequence.Slot
	}
)

// A foreign pool may lack any of these parts. It has a part only if it has all its methods.
type (
	withholder interface {
		Withholds(chain sequence.ChainID, tx common.Hash) bool
	}
	dropper interface {
		Dropped(chain sequence.ChainID) []common.Hash
	}
	reorgWatcher interface {
		Reorged(e *bundlepool.Entry) bool
	}
	intentWatcher interface {
		Carried(slot sequence.Slot, by map[common.Hash]bundlepool.ItemResult)
	}
	resultTaker interface {
		Results(ran map[common.Hash]bundlepool.Ran)
	}
	confirmer interface {
		Unconfirmed(chain sequence.ChainID, above uint64, canonical func(eth.BlockID) bool) []uint64
		ConfirmedIn(chain sequence.ChainID, head eth.BlockID)
		Confirm(chain sequence.ChainID, number uint64, statuses map[common.Hash]uint64)
	}
	sharedEndings interface {
		ShareEndings()
		Endings(in bundlepool.Listing) []sequence.Ending
		Count(sub *sequence.Subblock, by bundlepool.Turn) (save bool)
		Announce()
		Recall(subblocks []*sequence.Subblock)
	}
	heightRecaller interface {
		RecallAt(end uint64, subblocks []*sequence.Subblock)
	}
	waitExplainer interface {
		SetWaiting(chain sequence.ChainID, why string)
	}
)
