package lineup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// withFinished has some chains set aside at half of the operators, and a finished block of each. The others have just had a slot.
func withFinished(operators int, aside, others group) *script {
	s := newScript(operators)
	for _, id := range aside {
		c := &s.here[id-1]
		c.Head -= 10
		c.Ready, c.Off, c.Finished = false, true, c.Head+1
	}
	s.wait(time.Second)
	s.list(others, min(1, operators-1))
	s.agree(0, others)
	return s
}

func TestOffersLeaveTheOthersTheirEarlySubblocks(t *testing.T) {
	for subblocks, spare := range map[int]bool{1: true, 4: false} {
		s := withFinished(4, group{1}, group{2, 3})
		s.SetSubblocks(subblocks)
		require.Equal(t, sequence.ChainID(1), s.Choose(true).Offer, "it takes its turn")
		require.Zero(t, s.Choose(false).Offer)
		s.Offered(1)
		s.wait(200 * time.Millisecond)
		require.Equal(t, spare, s.Choose(true).Offer != 0, "%d subblocks", subblocks)
		require.Equal(t, group{2, 3}, s.Choose(true).Chains)
	}
}

func TestLostOffersKeepNoOtherChainOut(t *testing.T) {
	s := withFinished(4, group{1, 2}, group{3})
	var offers group
	for range 4 {
		s.wait(10 * time.Millisecond)
		offers = append(offers, s.Choose(true).Offer)
		s.Offered(s.Choose(true).Offer)
	}
	require.Equal(t, group{1, 2, 1, 2}, offers)
}

func TestOfferGoesFirstWhileTheOthersStall(t *testing.T) {
	s := withFinished(4, group{1}, group{2, 3})
	s.agree(0, group{1})
	s.here[0].Finished++
	s.wait(limits.StarvedAfter - time.Millisecond)
	require.Zero(t, s.Choose(true).Offer)
	s.wait(time.Millisecond)
	require.Equal(t, sequence.ChainID(1), s.Choose(true).Offer)
}

func TestOnlyASetEndsSlotsEarly(t *testing.T) {
	for operators, want := range map[int]int{1: 0, 4: 2} {
		s, early := withFinished(operators, group{1}, group{2, 3}), 0
		for range 2 * limits.EndEarlyEvery {
			if s.EndsEarly(group{2, 3}) {
				early++
			}
			s.wait(time.Second)
			s.agree(0, group{2, 3})
		}
		require.Equal(t, want, early, "%d operators", operators)
	}
}
