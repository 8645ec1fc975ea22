package audit

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/contradiction"
)

// audited returns the contradictions that have replaced blocks of the audited slots.
func (c *Config) audited() []contradiction.Contradiction {
	out := []contradiction.Contradiction{}
	for _, found := range c.Contradictions {
		if found.To >= c.From && (c.To == 0 || found.From <= c.To) {
			out = append(out, found)
		}
	}
	return out
}

func (r *Report) writeContradictions(b *strings.Builder) {
	byChain := contradiction.Summarize(r.Contradictions)
	for _, id := range slices.Sorted(maps.Keys(byChain)) {
		fmt.Fprintf(b, "CONTRADICTED %s\n", byChain[id])
	}
}
