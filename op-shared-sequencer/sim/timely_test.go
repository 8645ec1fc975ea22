package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// lasting has the operators' differences last two minutes. Long after they began, a chain with a quorum has caught up, and
// further checks hold.
func lasting(t *testing.T, s *sim, checks ...func()) {
	const end = 120 * time.Second
	s.events, s.plan.discord.until = nil, end+time.Second
	s.plan.calm = end
	for at := end / 4; at <= end; at += 700 * time.Millisecond {
		for _, check := range append(checks, s.checkHealthyChains) {
			s.schedule(at, nil, check)
		}
	}
	s.schedule(end, nil, func() { s.fail("over") }) // the last checks expect that the differences have ended
	require.Equal(t, &Violation{s.seed, end, "over"}, s.run())
	require.Positive(t, s.count["chains with a healthy quorum"])
}

// In these plans, operators differ on several chains at once.
func TestLastingDifferences(t *testing.T) {
	for _, seed := range []int64{6618, 17090, 20436} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { lasting(t, drawSim(seed, nil, variety{})) })
	}
}

// fourAlike returns four operators at the newest version, without a fault yet. third is the third chain's block time, if it has one.
func fourAlike(chains int, third uint64) *sim {
	for seed := int64(discordSeed + families); ; seed += 3 * families {
		s := drawSim(seed, nil, variety{})
		if p := s.plan; p.operators != 4 || p.chains != chains || p.subblocks != 1 || chains == 3 && p.blockTimes[2] != third {
			continue
		}
		s.plan.faults, s.plan.discord.batcherAway = faults{}, 0
		for _, o := range s.ops {
			o.clock.skew, o.settings.core, o.settings.failsafe = 0, s.core, false
			clear(o.settings.chains)
		}
		return s
	}
}

// Two operators have each lost the client of another chain. Every chain still has a quorum, and pays the grace once.
func TestTwoDeadClients(t *testing.T) {
	for third, chains := range []int{2, 3, 3} {
		for second := range 4 { // 0 is the control: one operator has lost both
			t.Run(fmt.Sprintf("%d chains, third of %d s, operators 0 and %d", chains, third, second), func(t *testing.T) {
				s := fourAlike(chains, uint64(third))
				s.ops[0].settings.chains[s.ids[chains-1]], s.ops[second].settings.chains[s.ids[0]] = deadEngine, deadEngine
				lasting(t, s, func() {
					for _, id := range s.ids {
						require.Less(t, s.lag(id), 2*time.Second, "chain %s at %v", id, s.now)
					}
				})
			})
		}
	}
}

func TestStatusNamesWhoLacksAChain(t *testing.T) {
	s := fourAlike(3, 1)
	s.ops[0].settings.chains[901], s.ops[1].settings.chains[901] = deadEngine, stopped
	s.ops[0].settings.chains[902], s.ops[1].settings.chains[902] = otherConfig, otherConfig
	lasting(t, s)
	status := s.ops[2].seq.Status()
	for _, name := range []string{"0", "1"} {
		require.Contains(t, status[0].Lacking, name+" is not ready for chains [901]")
		require.Contains(t, status[1].Lacking, name+" lists it as ready but does not vote for its blocks")
	}
	require.NotContains(t, status[0].Lacking+status[1].Lacking, " 3 ")
	require.Empty(t, status[2].Lacking)
	require.Contains(t, s.ops[0].seq.Status()[0].Lacking, "0 (this operator) is not ready for it (engine)")
}
