// Package report has what the reports of long runs share: the progress that they print, and spreads of times.
package report

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"time"
)

// Progress prints what happens in a run, a line at a time, with the time since its start.
type Progress struct {
	out      io.Writer
	start    time.Time
	failures *[]string
}

// NewProgress starts a run. Its failures are added to the given list.
func NewProgress(out io.Writer, failures *[]string) *Progress {
	return &Progress{out: out, start: time.Now(), failures: failures}
}

// Say prints a line.
func (p *Progress) Say(format string, args ...any) {
	t := time.Since(p.start).Round(time.Second)
	fmt.Fprintf(p.out, "%02d:%02d  %s\n", int(t.Minutes()), int(t.Seconds())%60, fmt.Sprintf(format, args...))
}

// Fail prints a failure and adds it to the list. The run may go on.
func (p *Progress) Fail(format string, args ...any) {
	why := fmt.Sprintf(format, args...)
	p.Say("FAILED: %s", why)
	*p.failures = append(*p.failures, why)
}

// Spread of times in milliseconds, by nearest rank.
type Spread struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
	Max float64 `json:"max"`
}

// SpreadOf is the spread of some times, all 0 if there are none.
func SpreadOf(values []time.Duration) Spread {
	return Spread{
		P50: Milliseconds(Percentile(values, 50)), P99: Milliseconds(Percentile(values, 99)),
		Max: Milliseconds(Percentile(values, 100)),
	}
}

// Milliseconds is a duration in milliseconds, to a tenth.
func Milliseconds(d time.Duration) float64 { return math.Round(float64(d.Microseconds())/100) / 10 }

// Percentile is the smallest of the values that at least p percent of them do not
// exceed (nearest rank); 0 of none. p is in (0, 100].
func Percentile(values []time.Duration, p float64) time.Duration {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.SortedFunc(slices.Values(values), cmp.Compare[time.Duration])
	rank := int(math.Ceil(p / 100 * float64(len(sorted))))
	return sorted[min(max(rank, 1), len(sorted))-1]
}
