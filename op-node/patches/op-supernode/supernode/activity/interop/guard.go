package interop

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/config"
)

// A node's own failure must not become a verdict on a chain. Upstream replaces a block if its index of logs lacks a message.
// Under a guard the index is only a cache: receipts decide what it denies (confirm.go), it is rebuilt where it is wrong
// (rebuild.go), and the operator can see what holds the verifier up.

// FaultKind is what is wrong with a verifier.
type FaultKind uint8

const (
	// IndexRebuilding: a chain's index was wrong from a block on, and no block becomes safe until it is whole again.
	IndexRebuilding FaultKind = iota
	// IndexRebuilt: that has ended, less than rebuiltFor ago.
	IndexRebuilt
	// ReceiptsMissing: no client gives the receipts of a block, without which the verifier cannot go on.
	ReceiptsMissing
	// ResultsDamaged: the file of results is damaged.
	ResultsDamaged
	// DenyListDamaged: a chain's list of replaced blocks is damaged.
	DenyListDamaged
	// Stalled: every round has failed for stalledAfter, for another reason.
	Stalled
)

const (
	// rebuiltFor gives an operator the time to hear of a disk that damages files.
	rebuiltFor = time.Hour
	// stalledAfter is longer than a client or a virtual node takes to restart.
	stalledAfter = 2 * time.Minute
)

// Fault has a chain and a block if its kind names them.
type Fault struct {
	Kind  FaultKind
	Chain eth.ChainID
	Block uint64
}

// guard is the state of all that.
type guard struct {
	on    bool
	spare map[eth.ChainID]config.Receipts
	// wrongFrom has the lowest block at which a chain's index was found wrong. Only the goroutine of the rounds uses it.
	wrongFrom map[eth.ChainID]uint64

	mu           sync.Mutex
	rebuilds     map[eth.ChainID]rebuild
	failingSince time.Time // zero: the last round has succeeded
	missing      *missingReceipts
}

type rebuild struct {
	from  uint64
	ended time.Time // zero: not yet
}

// Guard is called before Start. spare has other clients of some chains, for receipts that their own have pruned.
func (i *Interop) Guard(spare map[eth.ChainID]config.Receipts) {
	i.guard.on = true
	i.guard.spare = spare
	i.guard.wrongFrom = map[eth.ChainID]uint64{}
	i.guard.rebuilds = map[eth.ChainID]rebuild{}
}

// noteRound takes the outcome of each round.
func (i *Interop) noteRound(err error) {
	g := &i.guard
	if !g.on {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.missing = nil
	errors.As(err, &g.missing)
	if err == nil {
		g.failingSince = time.Time{}
	} else if g.failingSince.IsZero() {
		g.failingSince = i.clock.Now()
	}
}

// Faults returns what is wrong now. It waits for nothing.
func (i *Interop) Faults() (faults []Fault) {
	g := &i.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case i.verifiedDB.memory.damaged.Load():
		faults = append(faults, Fault{Kind: ResultsDamaged})
	case g.missing != nil:
		faults = append(faults, Fault{ReceiptsMissing, g.missing.chain, g.missing.block})
	case !g.failingSince.IsZero() && i.clock.Since(g.failingSince) >= stalledAfter:
		faults = append(faults, Fault{Kind: Stalled})
	}
	for _, id := range slices.SortedFunc(maps.Keys(g.rebuilds), eth.ChainID.Cmp) {
		if r := g.rebuilds[id]; r.ended.IsZero() {
			faults = append(faults, Fault{IndexRebuilding, id, r.from})
		} else if i.clock.Since(r.ended) < rebuiltFor {
			faults = append(faults, Fault{IndexRebuilt, id, r.from})
		}
	}
	return faults
}

// beginAgainAt is called when the first result is taken back, which empties the indexes. Upstream halts then if they have
// older logs, which it tells by a first result after the activation. Receipts answer for those, so this returns the activation.
func (i *Interop) beginAgainAt(first uint64) uint64 {
	i.verificationStartTimestamp = first // a restart may have set it to the end of the results
	if i.guard.on {
		return i.activationTimestamp
	}
	return first
}
