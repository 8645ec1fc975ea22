package planner

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// usedShare is the part of its time that a fill usually gets.
const usedShare = 7.0 / 8

// Room is the gas for which a chain's block has time. It is 0 unless the witnesses' fills need more time than a slot has, so
// no single leader's claim makes time scarce.
func (p *Planner) Room(chain sequence.ChainID, interval time.Duration) uint64 {
	rate := p.GasRates()[chain]
	p.mu.Lock()
	defer p.mu.Unlock()
	capacity := max(p.capacity(interval), Noticeable)
	if p.demand < capacity {
		return 0
	}
	return uint64(rate * capacity.Seconds() * usedShare)
}
