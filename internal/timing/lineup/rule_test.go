package lineup

import (
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

type group = []sequence.ChainID

const (
	grace = 5 * time.Second
	fill  = 300 * time.Millisecond
	start = 10_000
)

func subblock(slot, index uint64, last bool, chains group) *sequence.Subblock {
	sub := &sequence.Subblock{Slot: sequence.Slot(slot), Index: index}
	for _, id := range chains {
		sub.Results = append(sub.Results, sequence.Result{Chain: id})
		if last {
			sub.Seals = append(sub.Seals, sequence.Seal{Chain: id, BlockHash: common.Hash{1}})
		}
	}
	return sub
}

// script is the table of operator 0, with chains 1, 2 and 3, whose next blocks are due in a second.
type script struct {
	*Table
	here    []Chain
	reports []Report
}

func newScript(operators int) *script {
	s := &script{Table: New(timeOf(start), grace, fill)}
	for id := range sequence.ChainID(3) {
		s.here = append(s.here, Chain{ID: id + 1, Head: start, BlockTime: 1, Ready: true})
	}
	for i := range operators {
		s.reports = append(s.reports, Report{Voter: Voter{byte(i)}, Name: string(rune('a' + i)), Power: 1, Self: i == 0, Chains: group{1, 2, 3}, Known: true, Fresh: true})
	}
	s.wait(0)
	s.Hear(s.reports)
	return s
}

func (s *script) wait(d time.Duration) { s.Observe(s.now.Add(d), s.here) }

func (s *script) list(chains group, operators ...int) {
	for _, o := range operators {
		s.reports[o].Chains = chains
	}
	s.Hear(s.reports)
}

func (s *script) votes(against []int) map[Voter]bool {
	votes := map[Voter]bool{}
	for i, r := range s.reports {
		votes[r.Voter] = !slices.Contains(against, i)
	}
	return votes
}

func (s *script) next(chains group) uint64 { return s.chain(chains[0]).next() }

func (s *script) loses(chains group, against ...int) {
	s.Ended(Round{Own: true, Lost: subblock(s.next(chains), 0, true, chains), Prevotes: s.votes(against)})
}

func (s *script) miss(leaders ...byte) {
	for _, l := range leaders {
		s.Ended(Round{Leader: Voter{l}})
	}
}

func (s *script) agree(leader byte, chains group, against ...int) {
	s.Ended(Round{Leader: Voter{leader}, Agreed: true, Prevotes: s.votes(against)})
	s.Agreed(subblock(s.next(chains), 0, true, chains))
	for _, id := range chains {
		s.here[id-1].Head = s.chain(id).Head
	}
	s.Hear(s.reports)
	s.wait(0)
}

func (s *script) leads() group { return s.Choose(true).Chains }

func (s *script) refuses(chains group) bool {
	_, refused := s.Omitted(sequence.Slot(s.next(chains)), chains)
	return refused
}

var all = group{1, 2, 3}

func TestLeaderCannotSplitChains(t *testing.T) {
	s := newScript(4)
	s.list(group{1}, 3)
	s.Ended(Round{Leader: Voter{3}, Lost: subblock(start+1, 0, true, all), Prevotes: s.votes([]int{1, 2})}) // shown to few
	s.wait(time.Second)
	require.True(t, s.refuses(group{1}))
	s.wait(2 * grace)
	require.Equal(t, all, s.leads())
}

func TestChainIsNotBuiltEarly(t *testing.T) {
	s := newScript(4)
	s.here[2].Head++
	s.wait(0)
	require.True(t, s.refuses(group{3}))
	s.wait(time.Second)
	require.False(t, s.refuses(group{3}), "the others are behind")
}

func TestGrace(t *testing.T) {
	s := newScript(4)
	s.list(group{2, 3}, 1, 2)
	s.wait(grace - 1)
	require.Equal(t, all, s.leads())
	s.wait(1)
	require.Equal(t, group{2, 3}, ids(s.where(s.alive)))
}

func TestFlappingRenewsNoGrace(t *testing.T) {
	s := newScript(1)
	for range 2 {
		s.here[0].Ready = true
		s.wait(0)
		s.here[0].Ready = false
		s.wait(0)
		require.Empty(t, s.leads())
		s.wait(3 * time.Second)
	}
	require.Equal(t, group{2, 3}, s.leads())
}

func TestFalseListsAreStruck(t *testing.T) {
	s := newScript(4)
	s.loses(all, 1, 2)
	s.wait(grace)
	require.True(t, s.Choose(true).Try)
	require.Len(t, s.leads(), 1)
	s.agree(0, group{1}, 1)
	s.agree(0, group{2}, 2)
	s.agree(0, group{3})
	require.True(t, s.Together(group{1, 3}) && s.Together(group{2, 3}))
	require.False(t, s.Together(group{1, 2}))
	require.Equal(t, "b lists it as ready but does not vote for its blocks", s.Lacking(1, ""))
}

func TestSilenceLiftsNoStrike(t *testing.T) {
	s := newScript(4)
	s.loses(all, 1, 2)
	s.wait(grace)
	s.reports[1].Fresh = false
	s.Ended(Round{Agreed: true})
	s.Agreed(subblock(start+1, 0, true, all))
	s.Hear(s.reports)
	require.Equal(t, "b lists it as ready but does not vote for its blocks", s.Lacking(1, ""))
}

// flip has operators refuse the group, and vote for each chain alone, twice.
func (s *script) flip(operators ...int) {
	for range 2 {
		s.loses(all, operators...)
		s.wait(grace)
		for _, id := range all {
			s.agree(0, group{id})
		}
	}
}

func TestLiarVotesForSingleChains(t *testing.T) {
	s := newScript(7)
	s.list(group{2, 3}, 1)
	s.list(group{1, 3}, 2)
	s.flip(6)
	require.False(t, s.Together(all))
	require.True(t, s.Together(group{1, 3}))
	s.wait(limits.MarkHolds)
	require.True(t, s.Together(all))
}

func TestSuspectsLeaveAQuorum(t *testing.T) {
	s := newScript(4)
	s.reports[3].Gone = true
	s.Hear(s.reports)
	s.flip(2)
	require.Equal(t, all, s.leads())
	require.Equal(t, "d is offline", s.Lacking(1, ""))
}

func TestStaleLists(t *testing.T) {
	t.Run("without a chain", func(t *testing.T) {
		s := newScript(4)
		s.list(nil, 1, 2)
		s.wait(grace)
		require.Equal(t, all, s.leads())
	})
	t.Run("with a chain that nobody has", func(t *testing.T) {
		s := newScript(4)
		s.here[0].Ready = false
		s.wait(0)
		s.wait(grace)
		require.Equal(t, group{2, 3}, s.leads())
	})
}

func TestNobodyWaitsForAChainHoursBehind(t *testing.T) {
	s := newScript(4)
	s.here[0].Head -= 7200
	s.wait(0)
	require.Equal(t, group{1}, s.leads(), "in spare time")
	s.wait(4 * time.Second)
	require.Equal(t, group{2, 3}, s.leads())
	s.agree(0, group{2, 3})
	require.Equal(t, group{1}, s.leads(), "it does not starve")
	s.agree(0, group{1})
	require.Equal(t, group{2, 3}, s.leads())
}

func TestSpareTimeGoesToLateChains(t *testing.T) {
	s := newScript(4)
	s.here[0].Head -= 40
	s.wait(0)
	_, seal := s.Continue(group{2, 3})
	require.True(t, seal)
	s.here[0].Ready = false
	s.wait(0)
	s.agree(1, group{1})
	require.Empty(t, s.leads(), "the next leader may have it")
	s.wait(time.Second)
	require.Equal(t, group{2, 3}, s.leads())
}

func TestLiarsHoldNoSlotOpen(t *testing.T) {
	s := newScript(4)
	s.Agreed(subblock(start+1, 0, false, all))
	s.Ended(Round{Own: true, Lost: subblock(start+1, 1, true, all), Prevotes: s.votes([]int{2, 3})})
	going, _ := s.Continue(all)
	require.Equal(t, all, going)
	require.False(t, s.Stalled())
	s.wait(grace)
	going, _ = s.Continue(all)
	require.Empty(t, going)
	require.True(t, s.Stalled())
}

func TestLeniency(t *testing.T) {
	s := newScript(4)
	s.miss(1, 2, 1, 2)
	require.True(t, s.refuses(group{1}), "no slot was due")
	s.wait(time.Second)
	s.miss(1, 2)
	require.True(t, s.refuses(group{1}), "one turn each")
	s.miss(1)
	require.True(t, s.refuses(group{1}), "it may be a liar")
	s.miss(2)
	for i := range byte(150) {
		require.False(t, s.refuses(group{1}), "after %d s", i)
		s.agree(1+i%2, group{1})
		s.agree(0, group{2, 3})
		s.wait(time.Second)
	}
	s.agree(1, all)
	require.True(t, s.refuses(group{1}), "that leader has all chains again")
	s.wait(grace)
	require.False(t, s.refuses(group{1}), "in a stall")
}

func TestQuorum(t *testing.T) {
	lists := func(power int64, chains ...sequence.ChainID) Report {
		return Report{Power: power, Known: true, Chains: chains}
	}
	both, first, silent := lists(1, 1, 2), lists(1, 1), Report{Power: 1}
	require.Nil(t, Quorum([]Report{silent, silent}))
	require.Equal(t, group{}, Quorum([]Report{first, first, lists(1)}), "exactly two thirds are not enough")
	require.Equal(t, group{2}, Quorum([]Report{lists(30, 2), first, first}))
	require.Equal(t, group{1, 2}, Quorum([]Report{both, first, both, silent}))
	require.Equal(t, group{1}, Quorum([]Report{both, first, both, {Power: 1, Gone: true}}))
}

func TestStrikesLeaveWithTheirChain(t *testing.T) {
	s := newScript(4)
	s.loses(group{3}, 1, 2)
	s.wait(grace)
	require.False(t, s.Together(all))
	s.Observe(s.now, s.here[:2])
	s.wait(0)
	require.True(t, s.Together(all))
}

func TestDeadChainExcusesNoSplitAfterAReorg(t *testing.T) {
	s := newScript(4)
	s.here[2].Ready, s.here[2].Off = false, true
	s.here[0].Head, s.here[1].Head = start-60, start-60
	s.wait(0)
	require.True(t, s.refuses(group{1}))
}

// While the others leave no spare time, a late chain gets a block in each block time, but at most every second height.
func TestLateChainKeepsPaceWithoutSpareTime(t *testing.T) {
	const heights = 40
	for heightTime, want := range map[time.Duration]int{
		250 * time.Millisecond: heights / 4,
		400 * time.Millisecond: heights * 2 / 5,
		500 * time.Millisecond: heights / 2,
		time.Second:            heights / 2,
	} {
		s := newScript(4)
		s.here[0].Head -= 7200
		s.wait(time.Minute) // the others have blocks to make up for until the end
		s.agree(0, group{2, 3})
		blocks := 0
		for range heights {
			chosen := s.leads()
			s.wait(heightTime)
			if slices.Contains(chosen, 1) {
				blocks++
			}
			s.agree(0, chosen)
		}
		require.InDelta(t, want, blocks, 1, "with heights of %s", heightTime)
	}
}

// The set has stalled for a minute, and a leader's rest has grown to the longest.
func TestChainIsTriedWhileTheOthersCatchUp(t *testing.T) {
	s := newScript(4)
	for range 6 {
		s.loses(group{1}, 1, 2)
		s.wait(10 * time.Second)
	}
	s.loses(group{1}, 1, 2)
	s.agree(0, group{2, 3})
	require.Equal(t, group{2, 3}, s.leads())
	s.wait(limits.StarvedAfter)
	s.agree(0, group{2, 3})
	require.Equal(t, group{1}, s.leads())
}
