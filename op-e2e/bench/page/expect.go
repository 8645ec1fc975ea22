package main

import (
	"cmp"
	"fmt"
	"slices"
)

// What is expected. These are stated before a run, and not changed to fit one.
const (
	leastGasRatio      = 2    // of gas per CPU second, at saturation
	mostOverhead       = 1.02 // of latency and of CPU, when nothing crosses chains
	leastClientRate    = 1    // of transfers a second, on an unpatched client
	leastClientGas     = 0.75 // of gas per CPU second, there
	mostClientOverhead = 1.25 // of CPU for a block with a few transfers, there
	mostFollowerRatio  = 0.8  // of verifying to building
	manyOperators      = 10
	mostSent           = 3   // by one of manyOperators, to the subblock's size
	mostBigCommit      = 5   // of a big slot, to a small one
	mostTail           = 1.7 // p99 to p50 of a bundle's latency
	fewChains          = 2   // what scaling is measured against
	manyChains         = 29  // at which no slot may be missed
	leastStockDistance = 1   // slots from a message to its execution; else there is nothing to gain
)

type verdict string

const (
	met         verdict = "met"
	notMet      verdict = "**not met**"
	notMeasured verdict = "not measured"
)

func verdictOf(ok bool) verdict {
	if ok {
		return met
	}
	return notMet
}

// expectation is a row of the summary.
type expectation struct {
	what, expected, measured string
	verdict                  verdict
}

// expectations are those of the parts that were run.
func expectations(r *Report) []expectation {
	return slices.Concat(
		expectSaturation(r.Saturation),
		expectOverhead(r.Overhead),
		expectOnClient(r.OnClient),
		expectFollower(r.Follower),
		expectNetwork(r.Operators, r.BigSlot),
		expectLatency(r.Latency),
		expectGrowth(r.Mixed),
		expectMessages(r.CrossChain),
		expectScale(r.Scale),
	)
}

func expectSaturation(rows []Saturation) (es []expectation) {
	for _, s := range rows {
		v, ok := s.GasPerCPU.ratio()
		es = append(es, atLeast("Saturation, "+s.Workload+": gas for a CPU second, ours/stock", v, leastGasRatio, ok))
	}
	return es
}

func expectOverhead(o *Overhead) []expectation {
	if o == nil {
		return nil
	}
	latency, hasLatency := o.LatencyP50.ratio()
	cpu, hasCPU := o.CPU.ratio()
	return []expectation{
		atMost("Overhead: median latency, ours/stock", latency, mostOverhead, hasLatency),
		atMost("Overhead: CPU for a block, ours/stock", cpu, mostOverhead, hasCPU),
	}
}

func expectOnClient(c *OnClient) []expectation {
	if c == nil {
		return nil
	}
	rate, hasRate := c.Saturation.GasPerSecond.ratio()
	gas, hasGas := c.Saturation.GasPerCPU.ratio()
	cpu, hasCPU := c.Overhead.CPU.ratio()
	on := "On " + c.Engines + ": "
	return []expectation{
		atLeast(on+"transfers a second, ours/stock", rate, leastClientRate, hasRate),
		atLeast(on+"gas for a CPU second, ours/stock", gas, leastClientGas, hasGas),
		atMost(on+fmt.Sprintf("CPU for a block with %d transfers, ours/stock", c.Overhead.Rate), cpu, mostClientOverhead, hasCPU),
	}
}

func expectNetwork(rows []Operators, big *BigSlot) (es []expectation) {
	for _, o := range rows {
		if o.Operators == manyOperators {
			what := fmt.Sprintf("Bytes that one of %d operators sends, to the subblock's size", o.Operators)
			es = append(es, atMost(what, o.Sent/float64(o.Bytes), mostSent, o.Bytes > 0))
		}
		if big != nil && o.Operators == big.Operators {
			what := "Commit of a big slot, to that of " + size(float64(o.Bytes))
			es = append(es, atMost(what, big.CommitP50/o.P50, mostBigCommit, o.P50 > 0))
		}
	}
	return es
}

func expectLatency(rows []Latency) (es []expectation) {
	for _, l := range rows {
		es = append(es, atMost("Latency of a bundle on "+l.Engines+", p99/p50", l.BundleP99/l.BundleP50, mostTail, l.BundleP50 > 0))
	}
	return es
}

// expectGrowth compares each row with the first of its kind of engine. Nothing may grow faster than what was multiplied.
func expectGrowth(rows []Mixed) (es []expectation) {
	for i, m := range rows {
		first := slices.IndexFunc(rows, func(base Mixed) bool { return base.Engines == m.Engines })
		base := rows[first]
		if first == i {
			continue
		}
		what, factor := "the state", float64(m.State)/float64(base.State)
		if m.State == base.State {
			what, factor = "the waiting transactions and unsafe bundles", float64(m.Waiting)/float64(base.Waiting)
		}
		time, memory := m.Slot/base.Slot, m.NodeMemory/base.NodeMemory
		es = append(es, expectation{
			what:     fmt.Sprintf("Growth on %s at %s times %s: a slot's time, op-node's memory", m.Engines, number(factor), what),
			expected: "at most " + number(factor),
			measured: number(time) + ", " + number(memory),
			verdict:  verdictOf(time <= factor && memory <= factor),
		})
	}
	return es
}

func expectMessages(c *CrossChain) []expectation {
	if c == nil || c.Messages == nil {
		return nil
	}
	e := expectation{
		what:     "Messages: slots from the block that initiates one to the one that executes it, median",
		expected: fmt.Sprintf("ours 0 where stock has %d or more", leastStockDistance),
		measured: none,
		verdict:  notMeasured,
	}
	if p := c.Messages.Slots; len(p.Stock) > 0 && len(p.Ours) > 0 {
		stock, ours := p.Stock.median(), p.Ours.median()
		e.measured = fmt.Sprintf("ours %s, stock %s", number(ours), number(stock))
		e.verdict = verdictOf(ours == 0 && stock >= leastStockDistance)
	}
	return []expectation{e}
}

func expectScale(rows []Scale) []expectation {
	if len(rows) == 0 {
		return nil
	}
	es := []expectation{expectScaleCPU(rows)}
	for _, s := range rows {
		if s.Chains == manyChains {
			es = append(es, expectation{
				what:     fmt.Sprintf("Scale: slots missed with %d chains", manyChains),
				expected: "0",
				measured: fmt.Sprintf("%d, in %d s", s.Missed, s.Seconds),
				verdict:  verdictOf(s.Missed == 0),
			})
		}
	}
	return es
}

// expectScaleCPU compares the set of the most chains with that of two. Of several sets of as many
// chains it takes those that make it hardest to meet.
func expectScaleCPU(rows []Scale) expectation {
	byCost := func(a, b Scale) int { return cmp.Compare(a.CPUPerChain, b.CPUPerChain) }
	few := slices.DeleteFunc(slices.Clone(rows), func(s Scale) bool { return s.Chains != fewChains })
	many := slices.MaxFunc(rows, func(a, b Scale) int { return cmp.Or(cmp.Compare(a.Chains, b.Chains), byCost(a, b)) })

	e := expectation{
		what:     "Scale: CPU for a slot of one chain, with the most chains",
		expected: fmt.Sprintf("at most that with %d chains", fewChains),
		measured: none,
		verdict:  notMeasured,
	}
	if len(few) == 0 || many.Chains <= fewChains {
		return e
	}
	base := slices.MinFunc(few, byCost)
	e.measured = fmt.Sprintf("%s ms with %d chains (%d with traffic), %s ms with %d (%d)",
		beside(many.CPUPerChain, base.CPUPerChain), many.Chains, many.Busy,
		beside(base.CPUPerChain, many.CPUPerChain), base.Chains, base.Busy)
	e.verdict = verdictOf(many.CPUPerChain <= base.CPUPerChain)
	return e
}

func expectFollower(rows []Follower) (es []expectation) {
	for _, f := range rows {
		v, ok := ratio(f.Verify, f.Build)
		es = append(es, atMost("Following, "+f.label()+": time, verify/build", v, mostFollowerRatio, ok))
	}
	return es
}

func atLeast(what string, v, limit float64, measured bool) expectation {
	return limited(what, "at least", v, limit, measured, v >= limit)
}

func atMost(what string, v, limit float64, measured bool) expectation {
	return limited(what, "at most", v, limit, measured, v <= limit)
}

func limited(what, word string, v, limit float64, measured, ok bool) expectation {
	e := expectation{what: what, expected: word + " " + number(limit), measured: none, verdict: notMeasured}
	if measured {
		e.measured, e.verdict = beside(v, limit), verdictOf(ok)
	}
	return e
}
