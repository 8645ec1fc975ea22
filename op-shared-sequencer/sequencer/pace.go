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

func (s *Sequencer) pace() turns.Pace {
	fastest := slices.MinFunc(s.attendance.chains, func(a, b *chains.Chain) int { return cmp.Compare(a.Rollup.BlockTime, b.Rollup.BlockTime) })
	return turns.Pace{Block: time.Duration(fastest.Rollup.BlockTime) * time.Second, Subblocks: s.Rules().Subblocks}
}
