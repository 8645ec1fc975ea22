package bundlepool

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// State of a bundle; the package comment has the transitions.
type State string

const (
	Pending  State = "pending"  // waits to be executed
	Executed State = "executed" // in agreed blocks that are not safe yet
	Safe     State = "safe"     // its blocks are settled on all its chains
	Failed   State = "failed"   // a transaction could not be included or reverted; no chain has any of it
	Expired  State = "expired"  // its last slot passed before it was executed
	Undone   State = "undone"   // it was executed, its blocks were replaced, and it was not executed again

	Cancelled State = "cancelled" // one of its senders took it back before it was executed
	Replaced  State = "replaced"  // another of the same replacement ID waits instead
)

// Final says whether the sender has nothing more to wait for. A safe bundle is final
// as far as L1 is.
func (s State) Final() bool { return s != Pending && s != Executed }

// Status is what the pool knows of a bundle.
type Status struct {
	Hash     common.Hash
	State    State
	Expiry   sequence.Slot
	Attempts uint64 // how often it was tried, the last time included
	Undone   uint64 // how many executions of it were replaced, as a whole or in part
	// Slot and Items are of the execution in agreed blocks; in the states pending and
	// undone, of the one that was replaced, on some of its chains at least. Without logs
	// and return data.
	Slot  sequence.Slot
	Items []ItemResult
	// ReplacedOn are the chains that have lost a block of that execution.
	ReplacedOn []sequence.ChainID
	// Failure is why it failed, or in state pending why the last attempt failed or was put off.
	Failure *Failure
	// Latest: the engines of its chains have its blocks, in the states executed and safe. Before
	// that what was agreed on of them is pending there.
	Latest bool
	// ReplacedBy is the bundle that took its place, in state replaced.
	ReplacedBy common.Hash
	// Final says that the set has agreed on the end: no honest operator runs the bundle unless it is sent again. It is false
	// at protocol version 1, and for a bundle that was executed once.
	Final bool
	// Marked are the items that cannot run without the bundle.
	Marked []int
	// Encrypted is nil unless it was sent in an envelope. Package lane sets it.
	Encrypted *Encrypted
}

// Encrypted is the way of an encrypted bundle so far.
type Encrypted struct {
	Epoch  uint64
	Listed sequence.Position // the subblock that has fixed its place
	Shared sequence.Position // the one with whose agreement the first shares came
	Opened sequence.Position // the one that has decrypted it
	// Overtaken: it had to wait when operators could read it, and something else ran on its chains meanwhile.
	Overtaken bool
}

// Status says what became of a bundle. Error: ErrUnknownBundle, or why the archive cannot be read.
func (p *Pool) Status(hash common.Hash) (Status, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r, err := p.store.findToRead(hash)
	if err != nil {
		p.store.logUnreadable(err)
		return Status{}, fmt.Errorf("this operator cannot read bundle %s from its disk: ask another one", hash)
	}
	if r == nil {
		return Status{}, fmt.Errorf("%w %s: never received here, or ended more than %d s ago", ErrUnknownBundle, hash, p.cfg.Retention)
	}
	st := Status{
		Hash: hash, State: r.state, Expiry: r.entry.Bundle.Expiry, Attempts: r.attempts, Undone: r.undone,
		Slot: r.slot, Items: slices.Clone(r.items), Failure: r.failure.Shortened(), ReplacedBy: r.replacedBy,
		Latest: p.isLatest(r), Final: r.standing == agreed, ReplacedOn: slices.Concat(r.replacedOn),
	}
	if p.admission.protocolVersion() >= protocol.V3 {
		st.Marked = r.entry.Marked()
	}
	if r.state == Pending {
		if why := p.waitsFor(r); why != "" {
			st.Failure = &Failure{Item: -1, Reason: why}
		}
	}
	if p.undecided(r) {
		st.State = Pending
		st.Final = false
		st.ReplacedBy = common.Hash{}
	}
	return st, nil
}

// SetWaiting says why bundles that need a chain are not tried, which their status then shows. Empty: they are.
func (p *Pool) SetWaiting(chain sequence.ChainID, why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held == nil {
		p.held = map[sequence.ChainID]string{}
	}
	p.held[chain] = why
}

// waitsFor is why a bundle is not tried, "" if none of its chains holds it back.
func (m *memory) waitsFor(r *record) string {
	for _, chain := range r.entry.Bundle.Chains() {
		if why := m.held[chain]; why != "" {
			return why
		}
	}
	return ""
}

// isLatest says whether the engines have all blocks of a bundle's execution.
func (m *memory) isLatest(r *record) bool {
	for _, it := range r.items {
		if m.confirmedAhead[chainBlock{it.Chain, it.BlockNumber}] {
			continue
		}
		if head, ok := m.heads[it.Chain]; !ok || head < it.BlockNumber {
			return r.state == Safe // it is far below
		}
	}
	return r.state == Executed || r.state == Safe
}

// Get returns a bundle the pool knows, in whatever state.
func (p *Pool) Get(hash common.Hash) (*Entry, bool) {
	e, err := p.entryOf(hash)
	p.store.logUnreadable(err)
	if e == nil {
		return nil, false
	}
	return e.withSenders(), true
}

// entryOf returns nil for an unknown bundle. It takes the lock, so that callers recover deferred senders without it.
func (p *Pool) entryOf(hash common.Hash) (*Entry, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r, err := p.store.findToRead(hash)
	if r == nil {
		return nil, err
	}
	return r.entry, err
}

// Stats counts bundles by state, for metrics.
type Stats struct {
	Pending, Executed, Undone int
	Finished                  int // failed, expired and safe ones still remembered
	PendingBytes              int
	MaxPending, MaxBytes      int // the limits of what is pending
}

// Stats counts the bundles.
func (p *Pool) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := Stats{
		Pending: len(p.waiting.byArrival), PendingBytes: p.waiting.bytes, Finished: len(p.finished.byHash) + len(p.endedRepeats.byHash),
		MaxPending: p.cfg.MaxBundles, MaxBytes: p.cfg.MaxBytes,
	}
	s.Executed = p.archive.executed
	s.Finished += p.archive.safe
	for _, r := range p.active {
		switch r.state {
		case Executed:
			s.Executed++
		case Undone:
			s.Undone++
		}
	}
	return s
}
