package lineup

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

// Ahead says whether the chain's head is in the future, and the set has not put it there. Derivation accepts blocks up to the
// sequencer drift ahead, so any owner can do that. Such a chain tells nothing about the present, and no other waits for it.
func (c *Chain) Ahead(now time.Time) bool {
	return c.Head > c.Agreed && timeOf(c.Head).Sub(now) > limits.ClockSkew
}

func (t *Table) ahead(c *chain) bool { return c.Ahead(t.now) }

// onlyAhead says whether no chain of a group is in the present or the past.
func (t *Table) onlyAhead(group []*chain) bool { return len(filter(group, t.ahead)) == len(group) }
