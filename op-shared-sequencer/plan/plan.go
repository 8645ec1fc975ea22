// Package plan decides when the parts of a slot are made. It is pure: everything follows from the time and the configuration.
package plan

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Config has the times of a slot.
type Config struct {
	// FillLead and SealLead are how long before a slot's timestamp plain transactions are
	// taken from the pools at the latest, and the blocks are sealed.
	FillLead, SealLead time.Duration
	// Subblocks is how many subblocks a slot has while the set keeps time.
	Subblocks int
}

// Poll is how often chains that are not ready are looked at again. Two virtual nodes become
// ready milliseconds apart; nothing tells when.
const Poll = 20 * time.Millisecond

// Early is how long before the time of a chain's head its next block is begun, so that
// the first of several subblocks can be cut in time.
func (c *Config) Early() time.Duration {
	if c.Subblocks == 1 {
		return 0
	}
	return c.SealLead
}

// Cut is when a subblock is complete: the last one SealLead before the slot's timestamp, the others
// at even distances before. interval is the time between two slots.
func (c *Config) Cut(slot sequence.Slot, interval time.Duration, index uint64) time.Time {
	last := time.Duration(c.Subblocks - 1)
	left := last - min(time.Duration(index), last)
	return time.Unix(int64(slot), 0).Add(-c.SealLead - left*c.apart(interval))
}

// IsLast says whether a subblock is its slot's last: by its index, or because the slot is late
// and the time for more subblocks is over.
func (c *Config) IsLast(now time.Time, slot sequence.Slot, interval time.Duration, index uint64) bool {
	last := uint64(c.Subblocks - 1)
	return index >= last || !now.Before(c.Cut(slot, interval, last))
}

// apart is the time between two subblocks of a slot.
func (c *Config) apart(interval time.Duration) time.Duration {
	return interval / time.Duration(c.Subblocks)
}

// LongestFill is how long before the cut a fill begins at the earliest while bundles wait. They have the other half of the
// time between two subblocks.
func (c *Config) LongestFill(interval time.Duration) time.Duration { return c.apart(interval) / 2 }
