package check

import (
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
)

// Slot is a record of a node's ledger.
type Slot struct {
	Slot      uint64
	Parent    common.Hash   // what its first subblock follows
	Subblocks []common.Hash // in order
	Bundles   []common.Hash
	Seals     []Seal
	Agreement []byte `json:"-"` // the votes that this node has seen
}

// Seal names a chain's block of a slot.
type Seal struct {
	Chain, Number uint64
	Hash          common.Hash // zero: agreed on, but this node has not made the block
}

// ledgers checks that they hold the same subblocks at the same places, and the blocks of the chains.
func (a *audit) ledgers() {
	longest := 0 // ledgers may begin and end at different slots
	for node, l := range a.Ledgers {
		if len(l) > len(a.Ledgers[longest]) {
			longest = node
		}
	}
	for node, l := range a.Ledgers {
		if len(l) == 0 {
			a.add(Lost, "the ledger of node %d is empty", node)
			continue
		}
		a.ledger(node, l)
		a.sealed(node, l)
		other := a.Ledgers[longest]
		at := slices.IndexFunc(other, func(s Slot) bool { return s.Parent == l[0].Parent })
		if at < 0 {
			a.add(Lost, "the ledger of node %d begins with slot %d, which is not in that of node %d", node, l[0].Slot, longest)
			continue
		}
		for i, s := range l[:min(len(l), len(other)-at)] {
			if o := other[at+i]; o.Slot != s.Slot || !slices.Equal(o.Subblocks, s.Subblocks) {
				a.add(Forked, "the ledger of node %d has slot %d with subblocks %v, where that of node %d has slot %d with %v", node, s.Slot, s.Subblocks, longest, o.Slot, o.Subblocks)
			}
		}
	}
}

// void says whether a reorg may have removed the L1 origins of a slot's blocks.
func (a *audit) void(slot uint64, node int) bool {
	return a.takenBack(slot, node, time.Unix(int64(slot), 0))
}

// ledger checks one by itself.
func (a *audit) ledger(node int, l []Slot) {
	subblocks, bundles := map[common.Hash]uint64{}, map[common.Hash]uint64{}
	for i, s := range l {
		if a.Steady && i > 0 && s.Parent != l[i-1].Subblocks[len(l[i-1].Subblocks)-1] {
			a.add(Lost, "slot %d does not follow slot %d in the ledger of node %d", s.Slot, l[i-1].Slot, node)
		}
		for _, hash := range s.Subblocks {
			if before, ok := subblocks[hash]; ok {
				a.add(Duplicated, "subblock %s is in slots %d and %d of the ledger of node %d", hash, before, s.Slot, node)
			}
			subblocks[hash] = s.Slot
		}
		for _, hash := range s.Bundles {
			if before, ok := bundles[hash]; ok && !a.void(before, node) {
				a.add(Duplicated, "bundle %s is in slots %d and %d of the ledger of node %d", hash, before, s.Slot, node)
			}
			bundles[hash] = s.Slot
		}
	}
}

// sealed compares a ledger's blocks with the chains.
func (a *audit) sealed(node int, l []Slot) {
	has := map[Seal]bool{}
	for _, s := range l {
		for _, seal := range s.Seals {
			if a.Schedule.Overruled(seal.Chain) {
				continue
			}
			has[seal] = true
			if b := a.block(seal.Chain, seal.Number); b != nil && seal.Hash != (common.Hash{}) && seal.Hash != b.Hash && !a.void(s.Slot, node) {
				a.add(Forked, "block %d of chain %d is %s in the ledger of node %d, and %s on the chain", seal.Number, seal.Chain, seal.Hash, node, b.Hash)
			}
		}
	}
	for chain, blocks := range a.chains() {
		if a.Schedule.Overruled(chain) {
			continue
		}
		for _, b := range blocks {
			logged := has[Seal{chain, b.Number, b.Hash}] || has[Seal{Chain: chain, Number: b.Number}]
			if !logged && b.Number > 0 && b.Time >= l[0].Slot && !a.void(b.Time, node) { // after a reorg, derivation may make it
				a.add(Lost, "block %d of chain %d is not in the ledger of node %d", b.Number, chain, node)
			}
		}
	}
}
