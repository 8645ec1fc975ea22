package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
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

// further says that CI may leave a stage of this tier. The others are required.
func (t tier) further() bool { return t >= extra }

type stage struct {
	name    string
	command string // for bash
	tier    tier
	lane    lane
	wide    bool   // it counts as two
	needs   string // stages that have to pass first, separated by spaces
	after   string // stages that never run beside it: they fill Go's cache, or write its files
	watches string // the files and directories that it is there to test, for the order of further stages

	overlaps  string // a stage that runs most of its tests too
	remainder string // its command in a run that has that stage
}

func lists(names, name string) bool { return slices.Contains(strings.Fields(names), name) }

// limit ends the time in which further stages start. Its zero value never does.
type limit struct {
	startBefore time.Time
	atLeast     time.Duration // from the turn of the first further stage, however late that is
}

func (l limit) set() bool { return !l.startBefore.IsZero() }

func (l limit) reached(firstTurn time.Time) bool {
	return l.set() && time.Now().After(l.startBefore) && time.Since(firstTurn) >= l.atLeast
}

// schedule runs each stage when nothing holds it back and its lane has room. A failure stops only what needs that stage.
// Required stages come first, and know no limit. The further ones that have not started at the limit are left.
func schedule(all []stage, jobs int, until limit, execute func(stage) result, ended func(result)) []result {
	room := map[lane]int{timed: jobs, building: 1, idle: 3}
	width := func(s stage) int {
		if s.wide {
			return min(2, jobs)
		}
		return 1
	}
	began := time.Now()
	var firstTurn time.Time
	open := slices.Concat(ofTiers(all, short, more), ofTiers(all, extra, byName))
	started := map[string]time.Duration{}
	done := make(chan result, len(all))
	var results []result
	for len(open) > 0 {
		full := map[lane]bool{} // so that narrow stages do not overtake a wide one for ever
		kept := map[lane]int{}  // for further stages that wait for a build: long ones that overtook them would use up the time
		for i, s := range open {
			if _, running := started[s.name]; running || full[s.lane] {
				continue
			}
			held := slices.ContainsFunc(open[:i], func(earlier stage) bool {
				_, running := started[earlier.name]
				return holdsBack(earlier, running, s)
			})
			if held {
				if s.tier.further() && until.set() {
					kept[s.lane] += width(s)
				}
				continue
			}
			if room[s.lane]-kept[s.lane] < width(s) {
				full[s.lane] = true
				continue
			}
			started[s.name] = time.Since(began)
			room[s.lane] -= width(s)
			if s.tier.further() && firstTurn.IsZero() {
				firstTurn = time.Now()
			}
			late := s.tier.further() && until.reached(firstTurn)
			if err := unmet(s, results); err != nil || late {
				done <- result{stage: s.name, err: err, left: err == nil}
				continue
			}
			go func() { done <- execute(s) }()
		}
		r := <-done
		i := slices.IndexFunc(open, func(s stage) bool { return s.name == r.stage })
		s := open[i]
		open = slices.Delete(open, i, i+1)
		room[s.lane] += width(s)
		r.start = started[s.name]
		r.further = s.tier.further()
		results = append(results, r)
		ended(r)
	}
	return results
}

// holdsBack says whether s has to wait for a stage that comes before it in the run, and has not ended.
func holdsBack(earlier stage, running bool, s stage) bool {
	switch {
	case lists(s.needs, earlier.name), lists(s.after, earlier.name):
		return true
	case lists(earlier.after, s.name): // a change has turned their order
		return true
	case s.tier.further() && !earlier.tier.further():
		// It would take the room of a required stage that waits, and the processor from one that is nice.
		return !running || earlier.lane != timed
	}
	return false
}

func unmet(s stage, results []result) error {
	for _, r := range results {
		if r.err != nil && lists(s.needs, r.stage) {
			return fmt.Errorf("did not run: it needs %s", r.stage)
		}
	}
	return nil
}
