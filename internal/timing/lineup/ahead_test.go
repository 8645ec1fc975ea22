package lineup

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Derivation has put chain 3's head 25 minutes ahead of the clock. Chain 1 keeps time, also after it was away for three seconds.
func TestChainAhead(t *testing.T) {
	for _, c := range []struct{ ahead, first, second uint64 }{{0, 1, 2}, {1500, 1, 2}, {1500, 2, 2}} {
		t.Run(fmt.Sprintf("chain 3 is %d s ahead, blocks of %d and %d s", c.ahead, c.first, c.second), func(t *testing.T) {
			s := newScript(4)
			s.here[0].BlockTime, s.here[1].BlockTime, s.here[2].Head = c.first, c.second, start+c.ahead
			s.Table = New(timeOf(start), grace, fill)
			s.wait(0)
			s.Hear(s.reports)
			for s.now.Before(timeOf(start + 300)) {
				s.here[0].Ready = s.now.Before(timeOf(start+10)) || s.now.After(timeOf(start+13))
				s.wait(10 * time.Millisecond)
				next := s.Choose(true)
				if len(next.Chains) == 0 {
					continue
				}
				s.wait(max(0, timeOf(uint64(next.Slot)).Sub(s.now)-100*time.Millisecond) + 50*time.Millisecond)
				s.Ended(Round{Agreed: true, Prevotes: s.votes(nil)})
				s.Agreed(subblock(uint64(next.Slot), 0, true, next.Chains))
				for _, id := range next.Chains {
					s.here[id-1].Head = uint64(next.Slot)
				}
				s.Hear(s.reports)
			}
			require.Less(t, s.now.Sub(timeOf(s.here[0].Head)), 3*time.Second, "chain 1 is behind, after five minutes")
		})
	}
}

// The rotation asks when the next height is due just after a commit, and sleeps until then, for up to a minute. Chains 1 and 2
// are taking their last blocks at that moment. The next slot is theirs all the same.
func TestChainAheadSetsThePace(t *testing.T) {
	for _, ahead := range []uint64{0, 1500} {
		s := newScript(4)
		s.here[2].Head += ahead
		s.wait(0)
		s.here[0].Ready, s.here[0].Busy, s.here[1].Ready, s.here[1].Busy = false, true, false, true
		s.wait(10 * time.Millisecond)
		for _, leads := range []bool{true, false} {
			require.EqualValues(t, 1, s.Choose(leads).Slot-start, "seconds until the next slot, with chain 3 ahead by %d s", ahead)
		}
	}
}

func TestSetDoesNotSleepUntilAChainAhead(t *testing.T) {
	s := newScript(4)
	s.here[2].Head += 1500
	s.list(group{3}, 1, 2)
	s.wait(2 * grace)
	require.Zero(t, s.Choose(false).Slot)
}

func TestNobodyWaitsForAChainAhead(t *testing.T) {
	s := newScript(4)
	s.here[2] = Chain{ID: 3, Head: start + 2, BlockTime: 1, Deriving: true}
	s.wait(0)
	require.Equal(t, group{1, 2}, s.leads())
}

func TestChainAheadExcusesNoOmission(t *testing.T) {
	s := newScript(4)
	s.here[2].Head += 1500
	s.wait(time.Second)
	require.True(t, s.refuses(group{1}))
}
