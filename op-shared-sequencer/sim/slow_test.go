package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// slowFor has some operators' clients of the first chain slow for a minute, and returns how many blocks that chain gets in
// the last 20 s. The other chain must keep time.
func slowFor(t *testing.T, s *sim, operators ...int) (blocks uint64) {
	const end = time.Minute
	slow := s.ids[0]
	for _, i := range operators {
		s.ops[i].settings.chains[slow] = slowClient
		s.ops[i].setHook(slow, nil)
	}
	s.events, s.plan.calm = nil, end
	s.plan.discord.from, s.plan.discord.until, s.plan.discord.slowBlock = 3*time.Second, end+time.Second, 2*time.Second
	head := func() uint64 { return s.ops[0].drivers[slow].head.Number }
	var before uint64
	s.schedule(end-20*time.Second, nil, func() { before = head() })
	for at := end - 20*time.Second; at < end; at += 300 * time.Millisecond {
		s.schedule(at, nil, func() { require.Less(t, s.lag(s.ids[1]), 2*time.Second, "at %v", s.now) })
	}
	s.schedule(end, nil, func() { s.fail("over") })
	require.Equal(t, &Violation{s.seed, end, "over"}, s.run())
	return head() - before
}

// Every leader has failed to build the chain, so each only tries it in spare time. That makes no other chain late.
func TestChainGoesOnThatIsSlowAfterAFailure(t *testing.T) {
	s := fourAlike(2, 0)
	s.plan.discord.slowFrom = 25 * time.Second
	require.GreaterOrEqual(t, slowFor(t, s, 0, 1, 2, 3), uint64(3))
}

// Only a leader that opens a slot can offer a block. With four operators and an even number of subblocks, the same ones would
// always do that.
func TestSlowOperatorsGetToOpenASlot(t *testing.T) {
	for _, subblocks := range []int{2, 4, 5} {
		for _, slow := range [][]int{{0, 2}, {1, 3}} {
			t.Run(fmt.Sprintf("%d subblocks, operators %v", subblocks, slow), func(t *testing.T) {
				s := fourAlike(2, 0)
				s.plan.discord.slowFrom = 0
				s.plan.amendment.subblocks = subblocks
				require.GreaterOrEqual(t, slowFor(t, s, slow...), uint64(2))
			})
		}
	}
}
