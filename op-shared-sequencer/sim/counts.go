package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Counts are how often things happened in a run, by name. They show that a run meets what it is for.
type Counts map[string]int

func newCounts() Counts { return Counts{} }

func (c Counts) add(o Counts) {
	for k, n := range o {
		c[k] += n
	}
}

func (c Counts) String() string {
	var b strings.Builder
	for _, k := range slices.Sorted(maps.Keys(c)) {
		fmt.Fprintf(&b, "  %-40s %d\n", k, c[k])
	}
	return b.String()
}

// refusals are the reasons why a proposal is not voted for.
var refusals = []struct {
	name   string
	reason error
}{
	{"out of place", slots.ErrOutOfPlace}, {"too early", slots.ErrTooEarly}, {"omission", slots.ErrOmission},
	{"attributes", slots.ErrAttributes}, {"not ready", slots.ErrNotReady}, {"bundle", slots.ErrBundle}, {"place", slots.ErrPlace}, {"result", slots.ErrResult},
	{"encrypted", lane.ErrRefused},
}

// reject counts a refusal.
func (c Counts) reject(err error) {
	for _, r := range refusals {
		if errors.Is(err, r.reason) {
			c["refused: "+r.name]++
			return
		}
	}
	var bad *executor.MessageError
	if errors.As(err, &bad) {
		c["refused: message"]++
		return
	}
	c["refused: other"]++
}
