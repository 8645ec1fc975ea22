package soak

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// The bounds on a process's growth. They count visitors and blocks, and never seconds.
var (
	// slack is for what a process happens to be doing, and for small caches.
	slack = Usage{Heap: 8e6, Goroutines: 40, Descriptors: 20}
	// perVisitor is what the visited operator may keep beyond the control.
	perVisitor = Usage{Heap: 1e3}
	// perFilter is what a client keeps until an abandoned filter expires.
	perFilter = Usage{Heap: 16e3, Goroutines: 1}
	// The control may keep each visitor's cancelled bundle, and what caches hold of a block.
	perBundle = Usage{Heap: 4e3}
	perBlock  = Usage{Heap: 60e3}
)

// Report is the growth of each process.
type Report struct {
	Visitors   int      `json:"visitors"`
	Blocks     int      `json:"blocks"`
	Rows       []Row    `json:"rows"`
	Violations []string `json:"violations"`
	Logs       string   `json:"logs,omitempty"`
}

// Row is one process.
type Row struct {
	Process string `json:"process"`
	Growth  Usage  `json:"growth"`
	Bound   Usage  `json:"bound"`
}

func compare(before, after *measurement) *Report {
	r := &Report{Visitors: after.visitors - before.visitors, Blocks: after.blocks - before.blocks}
	for i, p := range after.pairs {
		visited, control := p.visited.plus(-1, before.pairs[i].visited), p.control.plus(-1, before.pairs[i].control)
		shared := Usage{max(control.Heap, 0), max(control.Goroutines, 0), max(control.Descriptors, 0)}
		bound := slack.plus(1, shared).plus(r.Visitors, perVisitor)
		if p.hasFilters {
			bound = bound.plus(after.filters, perFilter)
		}
		r.add(Row{"visited " + p.name, visited, bound})
		r.add(Row{"control " + p.name, control, slack.plus(r.Visitors, perBundle).plus(r.Blocks, perBlock)})
	}
	return r
}

func (r *Report) add(row Row) {
	r.Rows = append(r.Rows, row)
	check := func(what string, growth, bound int) {
		if growth > bound {
			r.Violations = append(r.Violations, fmt.Sprintf("%s has %d more %s after %d visitors, expected at most %d", row.Process, growth, what, r.Visitors, bound))
		}
	}
	check("bytes of live heap", row.Growth.Heap, row.Bound.Heap)
	check("goroutines", row.Growth.Goroutines, row.Bound.Goroutines)
	check("descriptors", row.Growth.Descriptors, row.Bound.Descriptors)
}

func (r *Report) summary() string {
	var heaps []string
	for _, row := range r.Rows {
		heaps = append(heaps, fmt.Sprintf("%s %+.1f", row.Process, float64(row.Growth.Heap)/1e6))
	}
	return fmt.Sprintf("%d visitors, MB of heap: %s", r.Visitors, strings.Join(heaps, ", "))
}

// Print writes the table, and the violations.
func (r *Report) Print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	fmt.Fprintf(w, "growth and (bound) after %d visitors and %d blocks\nprocess\tlive heap, MB\tgoroutines\tdescriptors\n", r.Visitors, r.Blocks)
	for _, row := range r.Rows {
		g, b := row.Growth, row.Bound
		fmt.Fprintf(w, "%s\t%+.1f (%.1f)\t%+d (%d)\t%+d (%d)\n", row.Process, float64(g.Heap)/1e6, float64(b.Heap)/1e6, g.Goroutines, b.Goroutines, g.Descriptors, b.Descriptors)
	}
	for _, v := range r.Violations {
		fmt.Fprintln(w, "FAILED:", v)
	}
	return w.Flush()
}
