package main

import (
	"fmt"
	"slices"
	"strings"
)

// lane is a kind of work. Its value is the niceness of its processes: devnets mostly wait for the clock, and the other
// lanes use the processor time that they leave.
type lane int

const (
	timed    lane = 0  // has timeouts, or has to keep up with the clock
	building lane = 8  // one at a time, as two would compile the same packages
	idle     lane = 19 // nothing waits for it, and it has no timeouts: beside a devnet it hardly runs
)

// tier says which runs have a stage.
type tier int

const (
	short  tier = iota // `make test`, and `make test-all`
	more               // `make test-more`, and `make test-all`. CI always runs these too
	extra              // `make test-all`
	byName             // a run that names it
)

type stage struct {
	name    string
	command string // for bash
	tier    tier
	lane    lane
	wide    bool   // it counts as two
	needs   string // stages that have to pass first, separated by spaces
	after   string // stages that have to end first if they run at all: they fill Go's cache
}

// schedule runs each stage when those before it have ended and its lane has room. A failure stops only what needs that stage.
// Once it is late, the stages that have not started are left.
func schedule(all []stage, jobs int, late func() bool, execute func(stage) result, ended func(result)) []result {
	room := map[lane]int{timed: jobs, building: 1, idle: 3}
	width := func(s stage) int {
		if s.wide {
			return min(2, jobs)
		}
		return 1
	}
	open := map[string]stage{}
	for _, s := range all {
		open[s.name] = s
	}
	isOpen := func(name string) bool { return open[name].name != "" }
	started := map[string]bool{}
	done := make(chan result, len(all))
	var results []result
	for len(open) > 0 {
		full := map[lane]bool{} // so that narrow stages do not overtake a wide one for ever
		for _, s := range all {
			if started[s.name] || full[s.lane] || slices.ContainsFunc(strings.Fields(s.needs+" "+s.after), isOpen) {
				continue
			}
			if room[s.lane] < width(s) {
				full[s.lane] = true
				continue
			}
			started[s.name] = true
			room[s.lane] -= width(s)
			if err := unmet(s, results); err != nil || late() {
				done <- result{stage: s.name, err: err, left: err == nil}
				continue
			}
			go func() { done <- execute(s) }()
		}
		r := <-done
		s := open[r.stage]
		delete(open, s.name)
		room[s.lane] += width(s)
		results = append(results, r)
		ended(r)
	}
	return results
}

func unmet(s stage, results []result) error {
	for _, r := range results {
		if r.err != nil && slices.Contains(strings.Fields(s.needs), r.stage) {
			return fmt.Errorf("did not run: it needs %s", r.stage)
		}
	}
	return nil
}
