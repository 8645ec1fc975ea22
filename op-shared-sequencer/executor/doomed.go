package executor

import (
	"slices"
	"sync"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// dependencies knows which blocks are doomed: they execute a message that was taken back, or one of a doomed block, or they
// follow such a block. op-supernode replaces one chain's doomed blocks at a time, once they are on L1. A leader that
// meanwhile executes their messages dooms another chain, and so on without end.
//
// It is this operator's own view, and begins empty at each start: no vote depends on it.
type dependencies struct {
	mu     sync.RWMutex
	of     map[sequence.ChainID][]dependency // of blocks that are not cross-safe, in their order
	doomed map[sequence.ChainID]uint64       // the first such block
}

// dependency is the newest block of another chain whose messages a block executes.
type dependency struct {
	block  uint64
	source sequence.ChainID
	newest uint64
	lost   bool
}

func newDependencies() *dependencies {
	return &dependencies{of: map[sequence.ChainID][]dependency{}, doomed: map[sequence.ChainID]uint64{}}
}

// add may be called again for a block.
func (d *dependencies) add(chain sequence.ChainID, block uint64, logs []Log) {
	newest := map[sequence.ChainID]uint64{}
	for i := range logs {
		if m := logs[i].Executes; m != nil {
			id, _ := m.ChainID.Uint64()
			newest[sequence.ChainID(id)] = max(newest[sequence.ChainID(id)], m.BlockNum)
		}
	}
	delete(newest, chain)
	if len(newest) == 0 {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for source, n := range newest {
		d.of[chain] = append(d.of[chain], dependency{block: block, source: source, newest: n})
	}
	if len(d.doomed) > 0 { // another leader may have executed their messages
		d.spread()
	}
}

// Replaced says that a chain's blocks from a number on were taken back. CheckAccessList and Leading then refuse the messages
// of blocks that depend on them, by RuleDoomed, until those are replaced too.
func (x *Executor) Replaced(chain sequence.ChainID, from uint64) {
	d := x.dependencies
	d.mu.Lock()
	defer d.mu.Unlock()
	d.of[chain] = slices.DeleteFunc(d.of[chain], func(e dependency) bool { return e.block >= from })
	d.lose(chain, from)
	d.spread()
}

// Settled says that a chain's blocks up to a number are cross-safe. If they were doomed, the messages have come back.
func (x *Executor) Settled(chain sequence.ChainID, number uint64) {
	d := x.dependencies
	d.mu.Lock()
	defer d.mu.Unlock()
	d.of[chain] = slices.DeleteFunc(d.of[chain], func(e dependency) bool { return e.block <= number })
	d.spread()
}

// lose marks what depends on a chain's blocks from a number on, and says whether any of that is new.
func (d *dependencies) lose(source sequence.ChainID, from uint64) (more bool) {
	for _, all := range d.of {
		for i := range all {
			if e := &all[i]; !e.lost && e.source == source && e.newest >= from {
				e.lost, more = true, true
			}
		}
	}
	return more
}

// spread finds the doomed blocks anew.
func (d *dependencies) spread() {
	clear(d.doomed)
	for more := true; more; {
		more = false
		for chain, all := range d.of {
			if i := slices.IndexFunc(all, func(e dependency) bool { return e.lost }); i >= 0 {
				d.doomed[chain] = all[i].block
				more = d.lose(chain, all[i].block) || more
			}
		}
	}
}

// check refuses a message of a doomed block.
func (d *dependencies) check(chain sequence.ChainID, block uint64) *refusal {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if from, ok := d.doomed[chain]; ok && block >= from {
		return refuse(RuleDoomed, "block %d of chain %s depends on a message that was taken back: "+
			"the chain's newer messages wait until op-supernode has replaced that block", from, chain)
	}
	return nil
}
