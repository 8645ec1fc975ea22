package soak

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// filterLife is how long op-geth keeps an abandoned filter at most: it looks every five minutes for those unused for as long.
const filterLife = 10*time.Minute + 30*time.Second

// tally is what visitors have done. A method that never worked could hide a leak. It is safe for concurrent use.
type tally struct {
	mu        sync.Mutex
	first     time.Time
	outcomes  map[string]error // nil once it has worked
	abandoned []time.Time      // filters
}

func newTally() *tally { return &tally{outcomes: map[string]error{}} }

func (t *tally) note(what string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.first.IsZero() {
		t.first = time.Now()
	}
	if before, tried := t.outcomes[what]; !tried || before != nil {
		t.outcomes[what] = err
	}
}

func (t *tally) began() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.first
}

func (t *tally) neverServed() (out []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for what, err := range t.outcomes {
		if err != nil {
			out = append(out, fmt.Sprintf("%s has never worked: %v", what, err))
		}
	}
	slices.Sort(out)
	return out
}

func (t *tally) abandonFilter() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.abandoned = append(t.abandoned, time.Now())
}

func (t *tally) liveFilters() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.abandoned = slices.DeleteFunc(t.abandoned, func(at time.Time) bool { return time.Since(at) > filterLife })
	return len(t.abandoned)
}
