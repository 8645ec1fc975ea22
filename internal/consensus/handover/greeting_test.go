package handover_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/handovertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

func TestAsk(t *testing.T) {
	own, set := handovertest.NewIdentity(t), &operators.Genesis{Set: "ours"}
	saying := func(g handover.Greeting) string {
		return handovertest.StandingBy(t, func(string) handover.Greeting { return g })
	}
	good := handovertest.StandingBy(t, func(caller string) handover.Greeting {
		return handover.Greeting{Set: set.ID(), Received: caller == own.NodeID(), Heads: handover.Blocks{901: {Number: 3}}}
	})
	replies := own.Ask(t.Context(), set, []string{good})
	require.Equal(t, &handover.Greeting{Set: set.ID(), Received: true, Heads: handover.Blocks{901: {Number: 3}}}, replies[0].Greeting)
	require.False(t, handover.SetRuns(replies))
	require.True(t, handover.SetRuns(own.Ask(t.Context(), set, []string{good, handovertest.Running(t, set.Set)})))

	for peer, want := range map[string]string{
		handovertest.Running(t, "theirs"):          "runs another set",
		own.NodeID() + good[40:]:                   "ask its operator for the present card",
		handovertest.Dead(t, own.NodeID()):         "refused",
		saying(handover.Greeting{}):                "same genesis file",
		saying(handover.Greeting{Problem: "a\nb"}): `it says "a\nb"`,
	} {
		replies := own.Ask(t.Context(), set, []string{peer})
		require.ErrorContains(t, replies[0].Err, want)
		require.False(t, handover.SetRuns(replies))
	}
}
