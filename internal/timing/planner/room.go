package planner

import "time"

const (
	// usedShare is the part of its time that a fill usually gets.
	usedShare = 7.0 / 8
	// leastRoom is gas that any client runs in moments. A long fill with less has stalled, and shows no demand.
	leastRoom = 2_000_000
)

// Room is the gas for which a block would have had time, at the rate of its own fills. It is 0 unless the witnesses' fills
// need more time than a slot has, so no single leader's claim makes time scarce.
func (p *Planner) Room(fills Work, interval time.Duration) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	capacity := max(p.capacity(interval), Noticeable)
	if fills.Took < Noticeable || !p.backlog() || p.demand() < capacity {
		return 0
	}
	return max(leastRoom, uint64(fills.gasPerSecond()*capacity.Seconds()*usedShare))
}
