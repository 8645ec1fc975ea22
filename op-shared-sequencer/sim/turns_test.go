package sim

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
)

// watchTurns counts the lost rounds that the last operator excuses, and those that it charges to each leader.
func watchTurns(s *sim, excused *int, charged map[int]int) func() {
	var counted uint64
	lostInARow := map[agreed.Voter]int{}
	var watch func()
	watch = func() {
		o := s.ops[len(s.ops)-1]
		if height := o.part.State().Height; height > counted {
			counted = height
			delete(lostInARow, o.part.State().Creator)
			for round := range int32(o.disk.decided[height-1].round) {
				leader := s.check.derived[height-1].After.LeaderOf(round)
				if slices.Contains(o.part.Excused(), leader) {
					*excused++
					lostInARow[leader]++
					if lostInARow[leader] == 3 {
						s.fail("tries have had the turns of operator %d shortened", slices.Index(s.voters, leader))
					}
				} else {
					delete(lostInARow, leader)
					charged[slices.Index(s.voters, leader)]++
				}
			}
		}
		s.schedule(s.now+10*time.Millisecond, nil, watch)
	}
	return sync.OnceFunc(watch)
}

// Two of four operators have a chain in recover mode, so every try of it is lost.
func TestDisputeIsNoMissedTurn(t *testing.T) {
	for _, third := range []uint64{1, 2} {
		t.Run(fmt.Sprintf("blocks of %d s", third), func(t *testing.T) {
			s := fourAlike(3, third)
			s.ops[0].settings.chains[903], s.ops[1].settings.chains[903] = recovering, recovering
			excused, charged := 0, map[int]int{}
			lasting(t, s, watchTurns(s, &excused, charged))
			require.Empty(t, charged)
			require.Greater(t, excused, 20)
		})
	}
}

// An operator that cannot lead the chains that the others build is to blame, also during a dispute.
func TestDisputeExcusesNoOtherFault(t *testing.T) {
	s := fourAlike(2, 0)
	s.ops[0].settings.chains[902], s.ops[1].settings.chains[902] = recovering, recovering
	s.ops[2].settings.chains[901], s.ops[2].settings.chains[902] = deadEngine, deadEngine
	excused, charged := 0, map[int]int{}
	lasting(t, s, watchTurns(s, &excused, charged))
	require.Len(t, charged, 1)
	require.Greater(t, charged[2], 10)
}
