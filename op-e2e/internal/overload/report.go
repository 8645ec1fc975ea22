package overload

import (
	"fmt"
	"io"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/target"
)

// Report has rates in transactions a second, over both chains, and times in seconds.
type Report struct {
	Capacity float64 `json:"capacity"`
	Given    bool    `json:"given"` // and not found in this run
	// Half is at half the capacity, Over at three times, and After at half again.
	Half  Phase `json:"half"`
	Over  Phase `json:"over"`
	After Phase `json:"after"`
	// BlocksBack is from the end of the overload until the last late block, and SendsBack until the last new send that was not
	// accepted promptly. Recovered says that some seconds without either have followed.
	BlocksBack float64 `json:"blocksBack"`
	SendsBack  float64 `json:"sendsBack"`
	Recovered  bool    `json:"recovered"`
	// Accepted, Lost and Health are of the whole run, with the search for the capacity.
	Accepted int           `json:"accepted"`
	Lost     int           `json:"lost"` // accepted, and in no block
	Health   target.Health `json:"health"`
	// Broken is why the run has ended early.
	Broken string `json:"broken,omitempty"`
}

// Phase is a time with one rate. Its sends are those that have ended in it.
type Phase struct {
	Offered    float64       `json:"offered"` // without retries
	Goodput    float64       `json:"goodput"` // in blocks
	Accepted   int           `json:"accepted"`
	Refused    int           `json:"refused"`    // after the library's retries
	Unanswered int           `json:"unanswered"` // in the library's time
	Retries    int           `json:"retries"`
	Health     target.Health `json:"health"`
}

func (p Phase) turnedAway() int { return p.Refused + p.Unanswered + p.Retries }

func (p Phase) String() string {
	return fmt.Sprintf("offered %4.0f/s, included %4.0f/s | %d accepted, %d refused, %d unanswered, %d retries | %s",
		p.Offered, p.Goodput, p.Accepted, p.Refused, p.Unanswered, p.Retries, p.Health)
}

// Failures leave out goodput and times, which depend on the machine.
func (r *Report) Failures() []string {
	why := r.Health.Failures()
	if r.Lost > 0 {
		why = append(why, fmt.Sprintf("%d of %d accepted transactions are in no block", r.Lost, r.Accepted))
	}
	if r.Broken != "" {
		return append(why, r.Broken)
	}
	if n := r.Half.turnedAway(); n > 0 {
		why = append(why, fmt.Sprintf("%d requests were refused or not answered at half the capacity: expected none", n))
	}
	if r.Over.Goodput == 0 {
		why = append(why, "no transaction got through at three times the capacity")
	}
	if !r.Recovered {
		why = append(why, fmt.Sprintf("the node has not recovered in %v", mostRecovery))
	}
	return why
}

// Print writes the report for people.
func (r *Report) Print(out io.Writer) {
	if r.Broken != "" {
		fmt.Fprintln(out, "Honest overload has ended early:", r.Broken)
		return
	}
	source := "found"
	if r.Given {
		source = "given"
	}
	fmt.Fprintf(out, "Honest overload of one operator on one core, whose capacity is %.0f transactions a second (%s):\n", r.Capacity, source)
	fmt.Fprintf(out, "  at half:        %s\n  at three times: %s\n  at half again:  %s\n", r.Half, r.Over, r.After)
	fmt.Fprintf(out, "  goodput to the capacity: %.2f; the latest block: %.1f s\n", r.Over.Goodput/r.Capacity, max(r.Over.Health.Latest, r.After.Health.Latest))
	fmt.Fprintf(out, "  recovered: %t; blocks were late for %.1f s more, and new sends were slow or refused for %.1f s\n", r.Recovered, r.BlocksBack, r.SendsBack)
	fmt.Fprintf(out, "  refused at half the capacity: %d; lost: %d of %d accepted; chain set aside: %t\n", r.Half.turnedAway(), r.Lost, r.Accepted, r.Health.SetAside)
}
