package sequencer

import (
	"cmp"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/turns"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
)

var _ turns.Paced = driven{}

func (d driven) Pace() turns.Pace { return d.pace() }

// pace goes by the chains that build the set's slots, if any does. The planner fills those for their own block time.
func (s *Sequencer) pace() turns.Pace {
	building := slices.DeleteFunc(slices.Clone(s.attendance.chains), func(c *chains.Chain) bool { return !c.Member.Load() || c.LeftOut.Load() })
	if len(building) == 0 {
		building = s.attendance.chains
	}
	fastest := slices.MinFunc(building, func(a, b *chains.Chain) int { return cmp.Compare(a.Rollup.BlockTime, b.Rollup.BlockTime) })
	return turns.Pace{Block: time.Duration(fastest.Rollup.BlockTime) * time.Second, Subblocks: s.Rules().Subblocks}
}
