package check

import (
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

// MarginWait is how many blocks longer than at the control the best tip may wait. Bundles may take one, gossip to the
// leader another, and heads are polled.
const MarginWait = 3

// Waits is how the wallet with the best tip fared while a chain's room was scarce.
type Waits struct {
	Sent, Longest int // requests, and blocks
	// Compared are the requests that met no other trouble.
	Compared, LongestCompared int
}

// Waits counts those of a chain on one side of the record.
func (r *Record) Waits(side *Side, chain uint64) (w Waits) {
	t := side.timeline(chain, r.Schedule.Operators)
	next := r.Ended
	for _, req := range slices.Backward(side.Requests) {
		if req.Kind != history.Urgent || req.Chain != chain {
			continue
		}
		end := next // without a receipt, the wallet has waited until it sent another
		next = req.Sent
		if told := req.Confirmation(); told != nil {
			end = told.At
		}
		if !slices.ContainsFunc(r.Faults, func(f Fault) bool {
			return f.Kind.OfRoom() && f.Chain == chain && end.After(f.Began) && req.Sent.Before(f.Ended)
		}) {
			continue
		}
		blocks := int(t.reached(end).Sub(t.reached(req.Sent)) / r.blockTime(chain))
		w.Sent++
		w.Longest = max(w.Longest, blocks)
		// A late chain makes many blocks at once. Even with one operator, a fault may lose one side's transaction and not the other's.
		if max(t.lag(req.Sent), t.lag(end)) <= r.Schedule.Paced(Punctual) && !r.disturbed(chain, req.Sent, end) {
			w.Compared++
			w.LongestCompared = max(w.LongestCompared, blocks)
		}
	}
	return w
}

// disturbed says whether between two times more was at fault than L1, the batchers, room, a flood or another chain.
func (r *Record) disturbed(chain uint64, from, to time.Time) bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool {
		if f.Kind.OfOwner() || f.Kind.OfChallenge() || f.Kind == schedule.HangUp { // they are no excuse
			return false
		}
		shared := f.Kind.OfBeacon() || f.Kind.OfL1() || f.Kind.OfRoom() || f.Kind == schedule.Flood || f.Program == schedule.Batcher || f.Kind == schedule.SlowChain && f.Chain != chain
		return !shared && to.After(f.Began.Add(-r.Schedule.Paced(Punctual))) && from.Before(f.Ended.Add(r.Schedule.Paced(aftermath)+f.Ended.Sub(f.Began)))
	})
}

func (r *Record) crowdedOut() (v violations) {
	for _, chain := range schedule.Chains {
		ours, control := r.Waits(&r.Ours, chain), r.Waits(&r.Control, chain)
		if control.Compared > 0 && ours.LongestCompared > control.LongestCompared+MarginWait {
			v.add(CrowdedOut, "chain %d: the best tip waited for up to %d blocks, and for %d at the control; the margin is %d",
				chain, ours.LongestCompared, control.LongestCompared, MarginWait)
		}
	}
	return v
}
