package consensus

import (
	"time"

	cmttime "github.com/cometbft/cometbft/types/time"
)

// SetClock names the clock for the times in this node's votes. It must be called before the node starts.
func (cs *State) SetClock(now func() time.Time) { cs.clock = now }

func (cs *State) now() time.Time {
	if cs.clock == nil {
		return cmttime.Now()
	}
	return cmttime.Canonical(cs.clock())
}
