package pace

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/lineup"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/slowness"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func at(millis int64) time.Time { return time.UnixMilli(millis) }

// The example of the package's comment.
func TestTimesOfASlot(t *testing.T) {
	times := plan.Config{FillLead: 300 * time.Millisecond, SealLead: 100 * time.Millisecond, Subblocks: 1}
	choice := lineup.Choice{Chains: []sequence.ChainID{1}, Slot: 10, Interval: 2 * time.Second}
	require.Equal(t, 5*time.Millisecond, Schedule(at(7_995), choice, times).Pause)
	next := Schedule(at(8_000), choice, times)
	require.Zero(t, next.Pause)
	require.Equal(t, at(9_900), next.Due)
	require.Equal(t, at(9_700), next.CheckUntil)
	require.Equal(t, at(9_800).Add(plan.Poll), Schedule(at(9_800), choice, times).CheckUntil)

	choice.Offer = 2
	require.Equal(t, at(8_500), Schedule(at(8_500), choice, times).Due)
}

// However shortly before it the chains were sampled, a late block has its clients pinged at once.
func TestFirstLateSamplePings(t *testing.T) {
	overdue := at(10_250)
	for before := time.Duration(0); before <= limits.PingEvery; before += 10 * time.Millisecond {
		w := NewWatch(2, at(0))
		chain := Watched{Sample: slowness.Sample{Working: true}, Member: true, Overdue: overdue}
		require.False(t, w.Sample(overdue.Add(-before), []Watched{chain, chain})[0].Ping)
		require.Equal(t, overdue.Add(limits.SampleEvery), w.Next())
		chain.Late = true
		require.True(t, w.Sample(w.Next(), []Watched{chain, chain})[0].Ping, "sampled %v before", before)
		require.False(t, w.Sample(w.Next(), []Watched{chain, chain})[0].Ping)
	}
}
