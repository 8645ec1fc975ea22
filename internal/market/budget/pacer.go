package budget

import (
	"maps"
	"sync"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Pacer finds the size at which a leader aims. A subblock that takes too long to send and verify costs a round, and
// in protocol version 1 its leader cannot try a smaller one. The target therefore starts low, and grows only when the
// set has shown that it keeps up. Safe for concurrent use.
type Pacer struct {
	chains int

	mu     sync.Mutex
	limits Limits
	floor  int                      // of the target
	target int                      // bytes of steps
	last   map[sequence.ChainID]int // bytes of each chain's transactions in the newest agreed subblock
	// Of the height that is being agreed on:
	bare     bool
	overruns int
}

// NewPacer makes the pacer of an operator with so many chains.
func NewPacer(l Limits, chains int) *Pacer {
	p := &Pacer{chains: chains, last: map[sequence.ChainID]int{}}
	p.SetLimits(l)
	return p
}

// SetLimits applies other limits from now on.
func (p *Pacer) SetLimits(l Limits) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limits = l
	p.floor = min(max(p.chains, 4)*l.chainFloor(), l.Subblock.Bytes)
	p.target = min(max(p.target, p.floor), l.Subblock.Bytes)
}

// Agreed notes the round in which a subblock was agreed on, whoever led. One far below the target says nothing about it.
func (p *Pacer) Agreed(sub *sequence.Subblock, size Size, round int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bare = false
	p.overruns = 0
	clear(p.last)
	for i := range sub.Steps {
		for _, tx := range sub.Steps[i].Transactions {
			p.last[sub.Steps[i].Chain] += len(tx)
		}
	}
	switch used := min(size.Bytes, p.target); {
	case round == 0:
		p.target = min(max(p.target, used+used/2), p.limits.Subblock.Bytes)
	case used > p.target/2:
		p.target = max(used-used/4, p.floor)
	}
}

// Lost notes that this operator's proposal was not agreed on. The subblock that is agreed on instead may be small, and
// then says nothing about the target: without this, a chain that is behind could be proposed too large for ever.
func (p *Pacer) Lost(size Size) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if used := min(size.Bytes, p.target); used > p.target/2 {
		p.target = max(used/2, p.floor)
	}
}

// maxOverruns is how many turns of one height may run out before the leader takes the transactions for the cause.
const maxOverruns = 3

// Overran notes that this operator's turn ended before its subblock was done.
func (p *Pacer) Overran() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = max(p.target/2, p.floor)
	p.overruns++
	p.bare = p.bare || p.overruns >= maxOverruns
}

// Refused notes that operators may disagree on what is valid at this height. In its next turn, this one proposes a
// subblock that all of them accept.
func (p *Pacer) Refused() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bare = true
}

// Bare says whether this operator's subblock for the present height is to have only what the rules force into it.
func (p *Pacer) Bare() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bare
}

// Budget begins the budget of a subblock over so many chains, after earlier bytes in its slot. The subblock has all
// that is forced into it: deposits and decrypted bundles.
func (p *Pacer) Budget(sub *sequence.Subblock, chains, earlier int) *Budget {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := &Budget{
		room: p.limits.Room(earlier).minus(Of(sub)), chains: max(chains, 1), turn: uint64(sub.Slot) + sub.Index,
		leastFill: 2 * p.limits.chainFloor(), last: maps.Clone(p.last), load: map[sequence.ChainID]int{},
	}
	b.target = min(p.target, b.room.Bytes)
	for i := range sub.Openings {
		b.load[sub.Openings[i].Chain] += Of(&sub.Openings[i]).Bytes
	}
	for i := range sub.Steps {
		b.load[sub.Steps[i].Chain] += Of(&sub.Steps[i]).Bytes
	}
	return b
}
