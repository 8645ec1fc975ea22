// Package doubt keeps a leader from proposing again what is not agreed on. Two execution clients may differ about one
// transaction, for example: as long as it is in a block, nobody gets enough votes for that.
package doubt

import (
	"encoding/binary"
	"math"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// List has the transactions and bundles that a leader leaves out for a while. Nobody knows which of a block's
// transactions was the reason, so each of them is tried again at another time. Those that were not are in other blocks
// then, which are agreed on.
type List struct {
	now func() time.Time

	mu    sync.Mutex
	found map[common.Hash]suspicion
	bare  map[sequence.ChainID]bool
	lost  int // own subblocks in a row
}

type suspicion struct {
	times int // that it was in something that was not agreed on
	until time.Time
}

// The first time, something is tried again within window, and each time after that within growth times as long, up to
// longest: in one of growth cases, who was not the reason meets the reason again.
const (
	window  = 8 * time.Second
	growth  = 4
	longest = 2 * time.Hour
)

// remembered is how long it counts that something was not agreed on.
const remembered = 2 * longest

// tolerated is how many subblocks in a row may be lost for other reasons, such as a slow network.
const tolerated = 1

// New makes an empty list.
func New(now func() time.Time) *List {
	return &List{now: now, found: map[common.Hash]suspicion{}, bare: map[sequence.ChainID]bool{}}
}

// Differs notes that two clients differ about a chain's block with the content of a subblock.
func (l *List) Differs(chain sequence.ChainID, sub *sequence.Subblock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bare[chain] = true
	for i := range sub.Steps {
		if sub.Steps[i].Chain == chain {
			l.suspect(&sub.Steps[i])
		}
	}
}

// Lost notes that an own subblock was proposed and not agreed on.
func (l *List) Lost(sub *sequence.Subblock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lost++
	if l.lost <= tolerated {
		return
	}
	for i := range sub.Steps {
		l.suspect(&sub.Steps[i])
	}
}

// suspect puts off what is in a step. A bundle is one thing.
func (l *List) suspect(st *sequence.Step) {
	now := l.now()
	for hash, s := range l.found {
		if now.After(s.until.Add(remembered)) {
			delete(l.found, hash)
		}
	}
	if st.Bundle != (common.Hash{}) {
		l.putOff(st.Bundle, now)
		return
	}
	for _, tx := range st.Transactions {
		l.putOff(crypto.Keccak256Hash(tx), now)
	}
}

func (l *List) putOff(hash common.Hash, now time.Time) {
	s := l.found[hash]
	if now.Before(s.until) {
		return // a bundle's steps count once
	}
	within := min(float64(window)*math.Pow(growth, float64(s.times)), float64(longest))
	// The hash is the source of randomness: each time, another part of it.
	random := binary.BigEndian.Uint64(crypto.Keccak256(hash[:], []byte{byte(s.times)}))
	s.times++
	s.until = now.Add(time.Duration(within * float64(random) / math.MaxUint64))
	l.found[hash] = s
}

// Agreed notes that a subblock was agreed on. own: this operator proposed it.
func (l *List) Agreed(sub *sequence.Subblock, own bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if own {
		l.lost = 0
	}
	for _, seal := range sub.Seals {
		if !seal.Deferred() {
			delete(l.bare, seal.Chain)
		}
	}
}

// Bare says whether the chain's next block is to have forced transactions only: it makes sure that the chain goes on.
func (l *List) Bare(chain sequence.ChainID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bare[chain]
}

// Skip returns the transactions and bundles to leave out now.
func (l *List) Skip() (out []common.Hash) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	for hash, s := range l.found {
		if now.Before(s.until) {
			out = append(out, hash)
		}
	}
	return out
}

// lately is more than a turn takes, from the leader's first step to the votes.
const lately = 3 * time.Second

// Lately says whether something is left out now, or was when another leader began the subblock that is voted on.
func (l *List) Lately(hash common.Hash) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, ok := l.found[hash]
	return ok && l.now().Before(s.until.Add(lately))
}
