package sequencer

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/planner"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/slowness"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/turns"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// callLimit is the default of cometbft.Timeouts.Call, after which the process ends.
const callLimit = time.Minute

func TestLimitsAreOrdered(t *testing.T) {
	for seconds := uint64(1); seconds <= 12; seconds++ {
		block := time.Duration(seconds) * time.Second
		pace := turns.Pace{Block: block, Subblocks: 1}
		round := pace.Round(proposeTimeout, 0)
		busy := planner.New(DefaultConfig().FillLead)
		busy.Filled(planner.Self, planner.Fill{CutShort: true}, block)
		plan := busy.Plan(block, 1, 0)
		require.Positive(t, plan.Overrun)
		turn := plan.Window + round // from the first transaction until the last vote
		for _, c := range []struct {
			shorter, longer time.Duration
			otherwise       string
		}{
			{plan.Overrun + turnMargin, round, "an honest leader under a backlog loses its round"},
			{plan.Overrun + turnMargin, proposeTimeout + block/2, "it loses its round at voters of v0.1.5"},
			{turn, pace.Follow(), "voters stop running an honest forecast"},
			{pace.Follow(), chains.AnswerTime(seconds), "a slow forecast makes a client count as down"},
			{block + round, chains.AnswerTime(seconds), "a slow proposal that comes early makes a client count as down"},
			{pace.Follow(), forecast.MaxAge, "the end of a long fill is not carried"},
			{plan.Window + plan.Overrun, forecast.LongestStream, "a long fill runs out of fragments"},
			{block + round, pace.Stall(), "a leader can wait until voters let it omit a chain"},
			{round, slowness.Patience(block), "a slow proposal alone puts the set behind"},
			{slowness.Patience(block), chains.AnswerTime(seconds), "a client counts as down while the others still wait for it"},
			{round + slowness.Patience(block), slowness.Hopeless(block), "one turn makes the next one count against a client"},
			{pace.Round(proposeTimeout, 1<<20), callLimit, "a slow proposal in a late round ends the process"},
		} {
			require.Less(t, c.shorter, c.longer, "with blocks of %v, %s", block, c.otherwise)
		}
	}
}

// After a stall, a leader may leave a healthy chain's block without an agreed hash. It cannot cause one within its round,
// whatever it streams.
func TestNoForecastOutlastsTheGrace(t *testing.T) {
	for _, seconds := range testflags.Cases([]uint64{12, 1, 2, 3, 4, 6}) {
		t.Run(fmt.Sprint(seconds, " s"), func(t *testing.T) {
			inSet(t, 3, 2, func(t *testing.T, s *set) {
				s.slot(0)
				first := s.propose(0)
				require.False(t, first.Last())
				s.agree(first)

				s.ops[0].a().sendPlain(1)
				bad := clone(t, s.propose(0))
				require.True(t, bad.Last())
				bad.Seals[1] = sequence.Seal{Chain: chainB, Number: bad.Seals[1].Number}
				bad.Results[1] = first.Result(chainB)
				require.ErrorIs(t, s.ops[1].seq.Verify(bg, bad), slots.ErrOmission, "without a forecast")

				round := s.ops[2].seq.attendance.Pace().Round(proposeTimeout, 0)
				voter := listen(s.ops[2], map[string]time.Duration{"execute": round / 2})
				voter.teller(0, bad).End(bad.Steps, forecast.End{Seals: true})
				voter.run(time.Until(voter.seq.Due(nil).Add(round)))
				require.False(t, voter.seq.attendance.Chain(chainB).Aside())
				require.ErrorIs(t, voter.seq.Verify(bg, bad), slots.ErrOmission, "with a forecast")
			}, func(w *world) {
				for _, c := range w.chains {
					c.rollup.BlockTime = seconds
				}
			})
		})
	}
}

// A critical alert follows any other reason, and a slow machine is no sign of a lie.
func TestCheckPastTheDeadlineBlamesNobody(t *testing.T) {
	inSet(t, 2, 2, func(t *testing.T, s *set) {
		for _, call := range []string{"savepoint", "execute"} {
			s.slot(0)
			s.agree(s.propose(0))
			s.ops[0].a().sendPlain(1)
			sub := s.propose(0)
			voter := listen(s.ops[1], map[string]time.Duration{call: time.Second})
			ctx, cancel := context.WithTimeout(bg, 50*time.Millisecond)
			defer cancel()
			require.Equal(t, "not_ready", RefusalReason(voter.seq.Verify(ctx, sub)))
			require.True(t, voter.seq.attendance.Chain(chainA).EngineReason().Ready(), call)
			listen(s.ops[1], nil)
			s.agree(sub)
			s.same()
		}
	})
}

// An operator serves a chain before that joins the set.
func TestPaceIsThatOfTheSetsChains(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		seq := s.ops[0].seq
		require.Equal(t, time.Second, seq.attendance.Pace().Block)
		require.NoError(t, rotation.Adapt(seq).Follow(rotation.Terms{Chains: []sequence.ChainID{chainB}}))
		require.Equal(t, 2*time.Second, seq.attendance.Pace().Block)
	}, func(w *world) { w.b().rollup.BlockTime = 2 })
}
