package stock

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
)

// slot names a storage slot.
type slot struct {
	account common.Address
	key     common.Hash
}

// values are parts of a state. An account that is not there is nil.
type values struct {
	accounts map[common.Address]*types.StateAccount
	slots    map[slot]common.Hash
}

func newValues() values {
	return values{map[common.Address]*types.StateAccount{}, map[slot]common.Hash{}}
}

// base has what is known of the state below a run of blocks. Values that none of them has changed are the same after
// each of them, so they are asked for once.
type base struct {
	mu sync.RWMutex // also of the layers above
	values
	maxAccounts, maxSlots int
	above                 tally // of the keys that the layers have changed

	flushed atomic.Bool // its values, and those of the layers above, may be wrong
}

// How much a base keeps: about 50 MB and 150 MB.
const (
	maxAccounts = 1 << 18
	maxSlots    = 1 << 20
)

// layer is the state after a block: what the block has changed, and the layers below.
type layer struct {
	changed values
	base    *base
	parent  *layer      // nil: the base is below
	block   common.Hash // a block with this state that the client can read; zero: none yet
	old     bool        // the base has gone past it

	// pinned: operators may have agreed on results of a session on it. That session has to give them again when it is
	// run anew, so a flush takes effect with the next block.
	pinned atomic.Bool
}

// maxDepth is how many layers lie on a base. An engine does not build on older blocks.
const maxDepth = 64

var errOld = errors.New("the block is too old to read its state")

// newLayer is the state after a block of the client of which nothing is known.
func newLayer(block common.Hash) *layer {
	return &layer{changed: newValues(), block: block, base: &base{values: newValues(), maxAccounts: maxAccounts, maxSlots: maxSlots}}
}

// next is the state after a block that was made here. The client can read it once the block is canonical.
func (l *layer) next(changed values) *layer {
	n := &layer{changed: changed, base: l.base, parent: l}
	n.base.mu.Lock()
	defer n.base.mu.Unlock()
	n.base.above.add(changed, 1)
	at := n
	for depth := 0; at != nil && depth < maxDepth; depth++ {
		at = at.parent
	}
	if at != nil && !n.lost() {
		at.sink()
	}
	return n
}

// sink moves all below the layer into the base. Other branches from there cannot be read any more. The caller holds the
// base's lock.
func (l *layer) sink() {
	var below []*layer
	for at := l.parent; at != nil; at = at.parent {
		below = append(below, at)
	}
	for _, b := range slices.Backward(below) {
		maps.Copy(l.base.accounts, b.changed.accounts)
		maps.Copy(l.base.slots, b.changed.slots)
		l.base.above.add(b.changed, -1)
		b.old, b.parent, b.changed = true, nil, values{}
	}
	l.parent = nil
	l.base.trim()
}

// lost says whether the base has gone past the layer, or past the place where its branch begins.
func (l *layer) lost() bool {
	for at := l; at != nil; at = at.parent {
		if at.old {
			return true
		}
	}
	return false
}

// trim forgets some values if there are too many. They can be asked for again: the client is never asked for a state
// below the base.
func (b *base) trim() {
	forget(b.accounts, b.maxAccounts)
	forget(b.slots, b.maxSlots)
}

func forget[K comparable, V any](m map[K]V, most int) {
	if len(m) <= most {
		return
	}
	for key := range m {
		if delete(m, key); len(m) <= most*3/4 {
			return
		}
	}
}

// canonical notes that the client can read the state at a block. It is false if the layer is of no use any more.
func (l *layer) canonical(block common.Hash) bool {
	l.base.mu.Lock()
	defer l.base.mu.Unlock()
	if l.lost() || l.base.flushed.Load() && !l.pinned.Load() {
		return false
	}
	l.block = block
	return true
}

// find looks a value up in the layers and the base. If it is not there, the client has the same value after the block ask.
func find[K comparable, V any](l *layer, key K, of func(*values) map[K]V) (v V, ok bool, ask common.Hash, err error) {
	l.base.mu.RLock()
	defer l.base.mu.RUnlock()
	if l.lost() {
		return v, false, ask, errOld
	}
	changed := mayHave(l.base.above, key)
	for at := l; at != nil && (changed || ask == common.Hash{}); at = at.parent {
		if v, ok = of(&at.changed)[key]; ok {
			return v, true, ask, nil
		}
		if ask == (common.Hash{}) {
			ask = at.block
		}
	}
	if v, ok = of(&l.base.values)[key]; !ok && ask == (common.Hash{}) {
		err = errOld
	}
	return v, ok, ask, err
}

// ask names the newest block up to the layer's whose state the client can read.
func (l *layer) ask() common.Hash {
	l.base.mu.RLock()
	defer l.base.mu.RUnlock()
	for at := l; at != nil; at = at.parent {
		if at.block != (common.Hash{}) {
			return at.block
		}
	}
	return common.Hash{}
}

// learn keeps a value that none of the layers has changed.
func learn[K comparable, V any](l *layer, key K, v V, of func(*values) map[K]V) {
	l.base.mu.Lock()
	defer l.base.mu.Unlock()
	if !l.lost() {
		of(&l.base.values)[key] = v
		l.base.trim()
	}
}

func accountsOf(v *values) map[common.Address]*types.StateAccount { return v.accounts }
func slotsOf(v *values) map[slot]common.Hash                      { return v.slots }
