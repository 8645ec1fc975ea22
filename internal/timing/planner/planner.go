// Package planner decides how long a leader takes transactions from the mempools. It does no I/O and reads no clock.
//
// A fill should begin late, so that what users have just sent is in the next block. Under a backlog it should be as long as
// possible. But the rest of a slot grows with its fills, and all of it has to fit into one block time:
//
//	|------ fills ------|- gaps -|-- seal --|-- votes and storing --|
//
// A leader that simply filled until the cut would take the next slot's time, so large and small blocks would alternate. The
// planner therefore measures what a second of filling costs in each of the other parts, and solves for the fills that fit.
//
// A busy client also admits transactions, indexes logs and writes to disk. That work hits now one part and now another, so each
// part varies much more than their sum. All averages therefore give a slot the same weight, and under a backlog a fill aims for
// the gas that its time is usually good for, instead of taking whatever that time happens to bring.
//
// Every operator measures every agreed subblock, whoever has led it, on its own clock and clients. So the next leader reacts
// to a burst at once, and a slow voter shrinks only its own blocks. Only the time of the fills is the leader's, within bounds.
package planner

import (
	"sync"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Noticeable is how long a slot's fills must take to say anything about the cost of transactions. Shorter ones show the
// fixed costs of a slot.
const Noticeable = 25 * time.Millisecond

// backlogSlots is for how many slots one fill that was long or cut short indicates a backlog.
const backlogSlots = 4

// punctualSlots is for how many slots a leader plans without slack, after it has lost a proposal under a backlog.
const punctualSlots = 100

// Planner is one operator's. Safe for concurrent use.
type Planner struct {
	least time.Duration // the configured time between the begin of a fill and the cut

	mu sync.Mutex
	// demand is how long a subblock's fill would take if it had the time. It rises at once, and falls slowly, since one empty
	// block does not mean that the mempools are empty.
	demand time.Duration
	// slotDemand is the highest demand that the subblocks of the open slot have shown.
	slotDemand time.Duration
	// backlogFor is for how many more slots a backlog is assumed, after a fill that was long or cut short.
	backlogFor int
	// punctualFor is for how many more slots this operator's fills end by the cut.
	punctualFor int

	gaps, seal, finish cost
	rates              rates
	trend              trend
}

// New makes a planner whose fills begin at least so long before the cut.
func New(least time.Duration) *Planner { return &Planner{least: least, rates: rates{}} }

// Fill is what the plain transactions of one subblock took.
type Fill struct {
	Took time.Duration
	// CutShort says that the mempools still had transactions when the fill had to end.
	CutShort bool
}

// Believed returns as much of a leader's statement as is plausible, given how long the same transactions ran here. Taking
// them from a mempool is slower than repeating them, but not many times.
func (stated Fill) Believed(ran time.Duration) Fill {
	return Fill{Took: min(max(stated.Took, ran), 2*ran), CutShort: stated.CutShort && ran >= Noticeable/2}
}

// Slot is what the parts of an agreed slot took.
type Slot struct {
	Fills time.Duration // of all its subblocks together
	Gaps  time.Duration // between those fills
	Seal  time.Duration
	// Finish lasts from the last proposal until the chains have their blocks.
	Finish time.Duration
	Chains Works
}

// Filled notes the fill of an agreed subblock. apart is the time between two subblocks.
func (p *Planner) Filled(f Fill, apart time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	demand := min(f.Took, apart)
	if f.CutShort {
		demand = apart
	}
	if f.CutShort || f.Took > p.least { // a long fill keeps the clients as busy, even if it empties their mempools
		p.backlogFor = backlogSlots
	}
	p.slotDemand = max(p.slotDemand, demand)
	p.demand = max(p.demand, demand)
}

// Finished notes an agreed slot, after the fills of its subblocks.
func (p *Planner) Finished(s Slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.demand -= (p.demand - p.slotDemand) / 4
	p.slotDemand = 0
	p.backlogFor = max(0, p.backlogFor-1)
	p.punctualFor = max(0, p.punctualFor-1)
	s.Gaps = min(s.Gaps, s.Fills) // longer gaps are mostly idle time
	weight := p.weigh(s)
	p.gaps.observe(s.Fills, s.Gaps, weight)
	p.seal.observe(s.Fills, s.Seal, weight)
	p.finish.observe(s.Fills, s.Finish, weight)
	p.rates.observe(s.Chains, weight)
}

// weigh compares a whole slot with what the averages say of its gas.
func (p *Planner) weigh(s Slot) float64 {
	fills, known := p.rates.usualTime(s.Chains)
	if !known {
		return changedLoad
	}
	estimate := fills + p.gaps.of(fills) + p.seal.of(fills) + p.finish.of(fills)
	return p.trend.weigh(estimate, s.Fills+s.Gaps+s.Seal+s.Finish)
}

// GasRates returns how much gas the fills of each busy chain usually take in a second. Without a backlog it is empty.
func (p *Planner) GasRates() map[sequence.ChainID]float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.backlogFor == 0 {
		return nil
	}
	perSecond := make(map[sequence.ChainID]float64, len(p.rates))
	for chain, average := range p.rates {
		perSecond[chain] = average.gasPerSecond()
	}
	return perSecond
}

// SealLost notes a seal that was given up after some time, or whose proposal was lost. Agreed slots alone would not show a
// leader why it keeps coming too late.
func (p *Planner) SealLost(fills, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if took > p.seal.of(fills) { // a shorter one may have been interrupted
		p.seal.observe(fills, took, changedLoad)
	}
}

// Lost notes that this operator's subblock was not agreed on, perhaps because it came too late.
func (p *Planner) Lost() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.demand /= 4
}

// Refused notes that this operator has proposed a subblock, and lost the round. Its voters may give no slack, as those of v0.1.4.
func (p *Planner) Refused() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.backlogFor > 0 {
		p.punctualFor = punctualSlots
	}
}

// Plan has the times of the next subblock.
type Plan struct {
	// Window is how long before the subblock's end its fills begin. They leave Rest of it for relays and late bundles.
	Window, Rest time.Duration
	// Expected is how long the fills will take, and Left how long they may, in this subblock and the slot's later ones together.
	Expected, Left time.Duration
}

// Plan is for slots that are interval apart, and have so many subblocks. The earlier ones have filled for some time.
func (p *Planner) Plan(interval time.Duration, subblocks int, filled time.Duration) Plan {
	p.mu.Lock()
	defer p.mu.Unlock()
	apart := interval / time.Duration(subblocks)
	least := min(p.least, apart/2)
	rest := least / 3
	wanted := max(p.demand+p.demand/3, least-rest)
	left := max(p.capacity(interval), least-rest) - filled
	fill := min(wanted, apart-rest, max(left, Noticeable))
	return Plan{Window: fill + rest, Rest: rest, Expected: min(p.demand, fill), Left: left}
}

// Slack is how much longer than usual a leader may take for its proposal. Under a backlog, clients also admit and index
// transactions, so their answers come late by amounts that no plan foresees.
func (p *Planner) Slack(interval time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.backlogFor == 0 {
		return 0
	}
	return interval / 2
}

// Overrun is how long after the cut a late fill may end. The rest of the slack is for answers that come late.
func (p *Planner) Overrun(interval time.Duration) time.Duration {
	slack := p.Slack(interval)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.punctualFor > 0 {
		return 0
	}
	return slack * 2 / 3
}

// Seal returns how long any slot takes to seal, and how much longer one takes whose fills have lasted for some time.
func (p *Planner) Seal(filled time.Duration) (fixed, forTransactions time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seal.fixed, p.seal.of(filled) - p.seal.fixed
}

// capacity is how long the fills of a slot may take together, so that the whole slot takes interval.
func (p *Planner) capacity(interval time.Duration) time.Duration {
	free := interval - p.seal.fixed - p.finish.fixed
	perFill := 1 + p.gaps.slope() + p.seal.slope() + p.finish.slope()
	return time.Duration(float64(free) / perFill)
}
