// Package timelimit remembers which of a chain's blocks time has limited. It does no I/O and reads no clock.
//
// A set usually runs out of time before its blocks run out of gas. Suggested tips follow that limit. The base fee cannot, so
// the chain's owner has to learn of a gas target that blocks never reach.
package timelimit

import (
	"fmt"
	"sync"
)

const (
	// remembered is over how many blocks Gas sums up. Time must have limited half of them, so a short burst does not count.
	remembered = 60
	// mostShrunk is for how many blocks a set may catch up. Lateness that lasts longer says nothing about the backlog before it.
	mostShrunk = 30
)

// Block is one that its chain has taken.
type Block struct {
	Used, Target, Limit uint64 // gas
	// Room is the gas for which it had time, 0 if time was not scarce.
	Room uint64
	Late bool
}

// limited says whether time was the tighter limit of a busy block.
func (b Block) limited() bool { return b.Room > 0 && b.Room < b.Limit && b.Used > b.Room/2 }

// History is that of one chain. The zero value has no blocks. Safe for concurrent use.
type History struct {
	mu     sync.Mutex
	blocks []Block // oldest first
}

// Add notes the chain's next block.
func (h *History) Add(b Block) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.blocks = append(h.blocks, b)
	h.blocks = h.blocks[max(0, len(h.blocks)-remembered):]
}

// Newest returns the newest block's room. shrunk says that the block is small because the set catches up after a backlog, and so
// tells nothing about what waits.
func (h *History) Newest() (room uint64, shrunk bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.blocks) == 0 {
		return 0, false
	}
	last := len(h.blocks) - 1
	newest := h.blocks[last]
	if !newest.Late || newest.limited() {
		return newest.Room, false
	}
	for i := last - 1; i >= max(0, last-mostShrunk); i-- {
		if h.blocks[i].limited() {
			return newest.Room, newest.Used < h.blocks[i].Room
		}
	}
	return newest.Room, false
}

// Gas compares what a chain's blocks carry with what its base fee aims for.
type Gas struct {
	// Carried is the mean gas for which the blocks have had time, 0 unless time has lately limited them.
	Carried uint64
	Target  uint64 // 0 before the first block
}

// Gas sums up the recent blocks.
func (h *History) Gas() (g Gas) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var sum, limited uint64
	for _, b := range h.blocks {
		g.Target = b.Target
		if b.limited() {
			sum += max(b.Room, b.Used)
			limited++
		}
	}
	if limited >= remembered/2 {
		g.Carried = sum / limited
	}
	return g
}

// Advice is a sentence for the owner of a chain whose base fee falls under a backlog, or "".
func (g Gas) Advice(chain fmt.Stringer) string {
	if g.Carried == 0 || g.Carried >= g.Target {
		return ""
	}
	return fmt.Sprintf("chain %s: time limits its blocks to about %.1f million gas, below its gas target of %.1f million, so its base fee falls "+
		"while transactions wait. Its owner should lower the target: see docs/fees.md#the-gas-target", chain, float64(g.Carried)/1e6, float64(g.Target)/1e6)
}
