package interop

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// Each engine controller asks for the finalized head at least six times for each block. For each answer
// upstream searches back from the newest result through all that L1 has not finalized (VerifiedBlockAtL1).
// These are some 900 on mainnet, one a second, and each is read and decoded. With the memory of this file, only
// the first search for each finalized block of L1 reads them. Later ones only read new results.

// remembered bounds the number of decoded results and of searches in memory. Only the newest and the finalized
// result are needed. Searches can be for different blocks, as chains may know different finalized blocks of L1.
const remembered = 16

// verifiedMemory has results and searches until results are taken back. Its zero value is empty. It can be used
// after the database is closed.
type verifiedMemory struct {
	searching sync.Mutex  // so that other chains wait for a search instead of repeating it
	damaged   atomic.Bool // a read has found the file damaged

	mu       sync.Mutex
	results  *simplelru.LRU[uint64, VerifiedResult] // by timestamp
	searches *simplelru.LRU[uint64, verifiedSearch] // by number of the L1 block
	rewinds  uint64
}

// verifiedSearch is the outcome of a search for an L1 block: L1 includes no result after found, up to and
// including upTo, at or below that block.
type verifiedSearch struct{ found, upTo uint64 }

func (m *verifiedMemory) get(ts uint64) (r VerifiedResult, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.results == nil {
		return r, false
	}
	return m.results.Get(ts)
}

// add is called while results cannot be taken back.
func (m *verifiedMemory) add(ts uint64, r VerifiedResult) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.results == nil {
		m.results, _ = simplelru.NewLRU[uint64, VerifiedResult](remembered, nil) // fails for sizes below 1
	}
	m.results.Add(ts, r)
}

// forget is called while nothing can be read.
func (m *verifiedMemory) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.results, m.searches = nil, nil
	m.rewinds++
}

func (m *verifiedMemory) searched(l1 uint64) (s verifiedSearch, rewinds uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.searches != nil {
		s, _ = m.searches.Get(l1)
	}
	return s, m.rewinds
}

// addSearch remembers a search, unless results were taken back in the meantime.
func (m *verifiedMemory) addSearch(l1 uint64, s verifiedSearch, rewinds uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.rewinds != rewinds {
		return
	}
	if m.searches == nil {
		m.searches, _ = simplelru.NewLRU[uint64, verifiedSearch](remembered, nil)
	}
	m.searches.Add(l1, s)
}

// LatestAtL1 returns the timestamp from which VerifiedBlockAtL1 can begin to search back: that of the newest
// result, up to last, that L1 includes at or below block l1. It returns lowest if there is none above lowest. If
// a result cannot be read, it returns the timestamp of that one.
func (v *VerifiedDB) LatestAtL1(l1, last, lowest uint64) uint64 {
	v.memory.searching.Lock()
	defer v.memory.searching.Unlock()
	before, rewinds := v.memory.searched(l1)
	first, _ := v.FirstTimestamp()
	ts, upTo := last, last
	for ; ts > max(lowest, before.upTo); ts-- {
		if ts < first { // there are no results below
			ts = lowest
			break
		}
		r, err := v.Get(ts)
		if errors.Is(err, ErrNotFound) { // taken back after the caller has read last: another may come
			upTo = ts - 1
			continue
		} else if err != nil {
			return ts
		}
		if r.L1Inclusion.Number <= l1 {
			break
		}
	}
	if ts <= before.upTo {
		ts = min(ts, before.found)
	}
	if upTo >= before.upTo {
		v.memory.addSearch(l1, verifiedSearch{found: ts, upTo: upTo}, rewinds)
	}
	return ts
}
