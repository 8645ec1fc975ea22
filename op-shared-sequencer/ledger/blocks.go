package ledger

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// block is a row of a blockIndex. There are millions, so it is small and has no pointers.
type block struct {
	hash   common.Hash // zero unless held
	parent common.Hash
	number uint64
	entry  position // of its slot's record
	// opened says that the record opens the block, and held that the log has its payload. Most rows have both. A block
	// that this operator made after its slot has a row for each.
	opened, held bool
	void         bool // a rewind to its parent came after it
}

func (b *block) id() eth.BlockID { return eth.BlockID{Hash: b.hash, Number: b.number} }

// blockIndex has one chain's blocks in the retained records, in the order they were logged.
type blockIndex struct {
	rows     table[block]
	byHash   hashIndex            // the held ones
	byParent hashIndex            // the opened ones
	made     map[position]frameAt // payloads that are not in their slot's record

	// path has the held blocks that the head is or descends from, ascending. The last one has the number headNumber.
	path       []position
	headNumber uint64

	bounds         []pruneBound // ascending by upTo, descending by below
	released       position     // no row up to this one keeps its record from being pruned
	droppedEntries position     // rows of records up to this one do not count
}

// pruneBound releases the blocks below a number that were logged before a prune. So blocks that are agreed anew below
// it, after a deep reorg, are kept.
type pruneBound struct {
	upTo  position
	below uint64
}

func (x *blockIndex) add(b block) position {
	if b.held {
		x.byHash.push(b.hash)
	} else {
		x.byHash.skip()
	}
	if b.opened {
		x.byParent.push(b.parent)
	} else {
		x.byParent.skip()
	}
	return x.rows.push(b)
}

// retained returns a row, nil if its record is pruned.
func (x *blockIndex) retained(p position) *block {
	if !x.rows.has(p) || x.rows.at(p).entry <= x.droppedEntries {
		return nil
	}
	return x.rows.at(p)
}

// held returns the block of a hash, the newest if it was agreed twice, or nil. The index may be nil.
func (x *blockIndex) held(hash common.Hash) (*block, position) {
	if x == nil {
		return nil, 0
	}
	for p := range x.byHash.candidates(hash) {
		if b := x.retained(p); b != nil && b.hash == hash {
			return b, p
		}
	}
	return nil, 0
}

// openedOn returns the newest block on a parent, nil if there is none or it is void. The index may be nil.
func (x *blockIndex) openedOn(parent common.Hash) *block {
	if x == nil {
		return nil
	}
	for p := range x.byParent.candidates(parent) {
		b := x.retained(p)
		if b == nil || b.parent != parent {
			continue
		}
		if b.void {
			return nil
		}
		return b
	}
	return nil
}

// onPath returns the row of the path that has a number, 0 if there is none.
func (x *blockIndex) onPath(number uint64) position {
	if number > x.headNumber || x.headNumber-number >= uint64(len(x.path)) {
		return 0
	}
	return x.path[uint64(len(x.path)-1)-(x.headNumber-number)]
}

// setHead walks down from a new head only until it meets the path of the old one.
func (x *blockIndex) setHead(head eth.BlockID) {
	var branch []position
	shared := 0
	for id := head; ; {
		b, p := x.held(id.Hash)
		if b == nil || b.number != id.Number {
			break
		}
		if x.onPath(id.Number) == p {
			shared = len(x.path) - int(x.headNumber-id.Number)
			break
		}
		branch = append(branch, p)
		id = eth.BlockID{Hash: b.parent, Number: id.Number - 1}
	}
	slices.Reverse(branch)
	x.path = append(x.path[:shared], branch...)
	x.headNumber = head.Number
}

// release gives up the blocks below a number that are logged so far.
func (x *blockIndex) release(below uint64) {
	x.bounds = slices.DeleteFunc(x.bounds, func(b pruneBound) bool { return b.below <= below || b.upTo <= x.released })
	x.bounds = append(x.bounds, pruneBound{x.rows.last, below})
}

// oldestNeeded returns the first opened block that is not released, nil if there is none.
func (x *blockIndex) oldestNeeded() *block {
	for ; x.released < x.rows.last; x.released++ {
		p := x.released + 1
		b := x.rows.at(p)
		covers := func(bound pruneBound) bool { return p <= bound.upTo && b.number < bound.below }
		if b.opened && !slices.ContainsFunc(x.bounds, covers) {
			return b
		}
	}
	return nil
}

// dropEntries forgets the blocks of the records up to one.
func (x *blockIndex) dropEntries(upTo position) {
	x.droppedEntries = upTo
	for x.rows.dropped < x.released && x.retained(x.rows.dropped+1) == nil {
		x.rows.dropOldest()
		x.byHash.previous.dropOldest()
		x.byParent.previous.dropOldest()
		delete(x.made, x.rows.dropped)
	}
	for len(x.path) > 0 && x.retained(x.path[0]) == nil {
		x.path = x.path[1:]
	}
}
