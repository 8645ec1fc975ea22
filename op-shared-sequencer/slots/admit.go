package slots

import (
	"context"
	"fmt"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
)

// measure notes the size of the candidate, whose subblock is complete.
func (c *Candidate) measure() {
	c.size = budget.Of(c.Subblock)
	sl := c.slot
	sl.mu.Lock()
	defer sl.mu.Unlock()
	sl.sizes = append(sl.sizes[:c.Subblock.Index], c.size.Bytes)
}

// earlier is the size of the slot's subblocks before the candidate, in bytes.
func (c *Candidate) earlier() (bytes int) {
	c.slot.mu.Lock()
	defer c.slot.mu.Unlock()
	for _, size := range c.slot.sizes[:c.Subblock.Index] {
		bytes += size
	}
	return bytes
}

func (c *Candidate) checkSize() error {
	c.measure()
	return c.slot.rules.Limits.Check(c.Subblock, c.size, c.earlier())
}

func (c *Candidate) checkPlaces() error {
	_, err := c.Subblock.Places()
	if err == nil {
		err = c.Subblock.CheckKinds(c.slot.rules.Version)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrPlace, err)
	}
	return nil
}

// admit applies the followers' rules to the leader's own subblock, before it is signed: a leader cannot replace what it
// has signed. Attributes, execution and messages are not checked again, as building ran the followers' code for them.
func (l *leading) admit(ctx context.Context, c *Candidate) error {
	sl, sub := c.slot, c.Subblock
	for _, check := range []func() error{sub.Check, c.checkSize, c.checkPlaces} {
		if err := check(); err != nil {
			return err
		}
	}
	if sub.Lane != nil {
		if _, err := l.lane.Check(sub); err != nil {
			return err
		}
	}
	rest := *sub
	rest.Steps = c.order.Steps
	review, err := l.review(ctx, sl, &rest, l.contents(c))
	if err != nil {
		return err
	}
	return review.After(c.order.Results)
}

// fitOpenings fails if the blocks' deposits do not fit into one subblock. The chains with the most then build alone.
func (l *leading) fitOpenings(sl *Slot) error {
	sizes := map[*block]budget.Size{}
	for _, b := range sl.blocks {
		sizes[b] = budget.Of(&b.opening)
	}
	bySize := slices.SortedStableFunc(slices.Values(sl.blocks), func(x, y *block) int { return sizes[x].Bytes - sizes[y].Bytes })
	room := sl.rules.Limits.Room(0)
	var total budget.Size
	var err error
	for _, b := range bySize {
		total = total.Plus(sizes[b])
		if total.Within(room) {
			continue
		}
		l.lineup.Failed(b.ID, true)
		err = fmt.Errorf("%w: with chain %s, the deposits of slot %d have %d bytes in %d items, at most %d in %d fit",
			budget.ErrExceeded, b.ID, sl.Time, total.Bytes, total.Items, room.Bytes, room.Items)
	}
	return err
}
