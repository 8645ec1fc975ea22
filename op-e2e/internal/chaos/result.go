package chaos

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
)

// Result is what one run has shown.
type Result struct {
	Schedule   schedule.Schedule
	Took       time.Duration
	Overloads  time.Duration // of the machine, during the whole run
	Chains     []Chain
	Requests   map[history.Kind]Count
	Namings    []check.Naming // of the schedule's faults
	Violations []check.Violation
	Unjudged   map[check.Rule]string // why, for rules of which the run shows nothing
	LeftOut    []string              `json:",omitempty"` // faults that this machine cannot inject
	Logs       string                `json:",omitempty"`
}

// Chain is how one chain fared under one sequencer, during the faults.
type Chain struct {
	Chain   uint64
	Control bool
	check.Blocks
	Receipts int
	Latency  report.Spread // from sending a transaction to its receipt
	BestTip  check.Waits
}

func (c *Chain) sequencer() string {
	if c.Control {
		return "control"
	}
	return "ours"
}

// Count is of our side's requests of one kind.
type Count struct{ Sent, Confirmed int }

func newResult(rec *check.Record, took time.Duration) *Result {
	r := &Result{Schedule: rec.Schedule, Took: took, Requests: map[history.Kind]Count{}, Violations: rec.Violations(), Unjudged: rec.Unjudged()}
	r.Overloads = time.Duration(len(rec.Overloaded)) * loadSamples * loadPoll
	for _, chain := range rec.Schedule.WatchedChains() {
		for _, side := range []*check.Side{&rec.Ours, &rec.Control} {
			var waits []time.Duration
			for _, req := range side.Requests {
				during := req.Sent.After(rec.Began) && req.Sent.Before(rec.Ended)
				if told := req.Confirmation(); told != nil && during && req.Kind == history.Transaction && req.Chain == chain {
					waits = append(waits, told.At.Sub(req.Sent))
				}
			}
			r.Chains = append(r.Chains, Chain{chain, side == &rec.Control, rec.Blocks(side, chain), len(waits), report.SpreadOf(waits), rec.Waits(side, chain)})
		}
	}
	for _, req := range rec.Ours.Requests {
		count := r.Requests[req.Kind]
		count.Sent++
		if req.Confirmation() != nil {
			count.Confirmed++
		}
		r.Requests[req.Kind] = count
	}
	for i := range rec.Faults {
		naming, _ := rec.Naming(i)
		r.Namings = append(r.Namings, naming)
	}
	return r
}

// shown is how many violations of each rule are printed.
const shown = 4

// Print writes the result for people.
func (r *Result) Print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nchain\tsequencer\tblocks due\tmade\ton time\tcompared\tmost lag\treceipts\tlatency p50\tp99")
	for _, c := range r.Chains {
		fmt.Fprintf(w, "%d\t%s\t%d\t%d\t%d\t%d\t%.0f s\t%d\t%.0f ms\t%.0f ms\n",
			c.Chain, c.sequencer(), c.Due, c.Made, c.OnTime, c.Compared, c.MostLag.Seconds(), c.Receipts, c.Latency.P50, c.Latency.P99)
	}
	fmt.Fprintf(w, "A block is on time within %v of its timestamp. Margin: %d %% of the blocks and %v for each fault; no head %v and a block behind the control's.\n\n",
		r.Schedule.Paced(check.Punctual), check.MarginPercent, r.Schedule.Paced(check.MarginPerFault), r.Schedule.Paced(check.MarginBehind))
	for _, c := range r.Chains {
		if t := c.BestTip; t.Sent > 0 {
			fmt.Fprintf(w, "best tip in full blocks of %d, %s:\t%d sent, longest wait %d blocks;\t%d compared, longest %d\n",
				c.Chain, c.sequencer(), t.Sent, t.Longest, t.Compared, t.LongestCompared)
		}
	}
	if r.Overloads > 0 {
		fmt.Fprintf(w, "The machine was overloaded for %v. Blocks and statuses of those times are not judged.\n", r.Overloads)
	}
	fmt.Fprint(w, "confirmed:")
	for _, kind := range slices.Sorted(maps.Keys(r.Requests)) {
		fmt.Fprintf(w, " %s %d of %d;", kind, r.Requests[kind].Confirmed, r.Requests[kind].Sent)
	}
	fmt.Fprintln(w)
	for i, naming := range r.Namings {
		fmt.Fprintf(w, "status: %s\t%v\n", naming, r.Schedule.Faults[i])
	}
	for _, rule := range slices.Sorted(maps.Keys(r.Unjudged)) {
		fmt.Fprintf(w, "not judged: %s, as %s\n", rule, r.Unjudged[rule])
	}
	counts := map[check.Rule]int{}
	for _, v := range r.Violations {
		counts[v.Rule]++
		if counts[v.Rule] <= shown {
			fmt.Fprintf(w, "VIOLATION %s: %s\n", v.Rule, v.Text)
		}
	}
	fmt.Fprintf(w, "%s\n\n", r.Verdict())
	return w.Flush()
}

// Verdict is the result in one line.
func (r *Result) Verdict() string {
	text := fmt.Sprintf("seed %d, operators %d, %v: ", r.Schedule.Seed, r.Schedule.Operators, r.Took.Round(time.Second))
	if len(r.Violations) == 0 {
		return text + "passed"
	}
	counts := map[check.Rule]int{}
	for _, v := range r.Violations {
		counts[v.Rule]++
	}
	text += "FAILED:"
	for _, rule := range slices.Sorted(maps.Keys(counts)) {
		text += fmt.Sprintf(" %s %d,", rule, counts[rule])
	}
	return text + " logs in " + r.Logs
}
