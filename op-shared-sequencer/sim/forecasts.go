package sim

import (
	"math"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Simulated fills take no time, so leaders would stream nothing. Instead each voter gets a forecast that is made from the
// proposal, just before it verifies that. The checks of a run then show that no forecast changes a verdict or leaves a trace.

// foresee gives this operator a leader's forecast of a subblock. A liar's is of something else.
func (c *consensus) foresee(leader int, proposed *sequence.Subblock) {
	s, rng := c.o.s, c.o.s.forecasts
	if rng == nil || leader == c.o.index {
		return
	}
	told := story{steps: slices.Clone(proposed.Steps), end: &forecast.End{Seals: proposed.Last()}}
	if rng.Intn(4) == 0 { // the proposal has overtaken the stream's end
		told.end = nil
	}
	s.count["forecasts"]++
	if s.ops[leader].isLying() {
		s.count["lie: "+c.distort(&told, proposed)]++
	}
	c.tell(leader, proposed, told)
}

// foreseeNext has the liars stream a subblock on top of one that is not agreed on yet. They never propose it.
func (c *consensus) foreseeNext(verified *sequence.Subblock) {
	s, rng := c.o.s, c.o.s.forecasts
	if rng == nil || verified.Last() {
		return
	}
	for _, o := range s.ops {
		if !o.isLying() || o == c.o || rng.Intn(2) == 0 {
			continue
		}
		s.count["lie: forecast without a proposal"]++
		next := &sequence.Subblock{Slot: verified.Slot, Index: verified.Index + 1, Parent: verified.Hash(), Version: verified.Version}
		c.tell(o.index, next, story{steps: c.strangeSteps(verified, 1), end: &forecast.End{Seals: rng.Intn(2) == 0}})
	}
}

func (o *operator) isLying() bool { return o.lies != nil && !o.lies.done }

// story is what a leader streams.
type story struct {
	steps   []sequence.Step
	end     *forecast.End
	damaged bool
}

// distort draws a lie, and returns its name.
func (c *consensus) distort(told *story, proposed *sequence.Subblock) string {
	rng := c.o.s.forecasts
	switch rng.Intn(5) {
	case 0:
		told.steps = append(c.strangeSteps(proposed, 1), told.steps...)
		return "forecast of other transactions"
	case 1:
		told.steps = told.steps[:rng.Intn(len(told.steps)+1)]
		told.end = &forecast.End{Seals: true, FillMillis: math.MaxUint16, CutShort: true}
		return "forecast that seals too early"
	case 2:
		for i, st := range told.steps {
			told.steps[i] = sequence.Step{Chain: st.Chain, Transactions: st.Transactions}
		}
		return "forecast without the rules of bundles"
	case 3:
		told.steps = append(told.steps, c.strangeSteps(proposed, 8)...)
		told.end = nil
		return "forecast without end"
	default:
		told.damaged = true
		return "damaged forecast"
	}
}

// strangeSteps have transactions that can run after a subblock, and that nobody has sent.
func (c *consensus) strangeSteps(after *sequence.Subblock, n uint64) (steps []sequence.Step) {
	if len(after.Results) == 0 {
		return nil
	}
	chain := after.Results[0].Chain
	nonce := c.o.nonce(chain, lastSender, after)
	for i := range n {
		raw := transaction(lastSender, chain, nonce+i, enginefake.Log("only foretold"))
		steps = append(steps, sequence.Step{Chain: chain, Transactions: [][]byte{raw}})
	}
	return steps
}

func (c *consensus) tell(leader int, sub *sequence.Subblock, told story) {
	rng, now := c.o.s.forecasts, epoch.Add(c.o.s.now)
	teller := forecast.NewTeller(sub, func() time.Time { return now }, func(f forecast.Fragment) {
		if told.damaged {
			f.Data[rng.Intn(len(f.Data))]++
		}
		before := c.o.clock.ahead // the work is done beside the leader's, and delays nothing
		c.o.part.Foresee(addresses()[leader], f)
		c.o.clock.ahead = before
	})
	if teller == nil {
		return
	}
	for work := range sequence.Works(told.steps) {
		teller.Add(work.Steps...)
		teller.Send()
		now = now.Add(time.Duration(rng.Intn(20)) * time.Millisecond)
	}
	if told.end != nil {
		teller.End(told.steps, *told.end)
	}
}
