package cometbft

import (
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
)

// Two operators, each behind a sentry: neither has a connection to the other, or to the follower.
func TestBehindSentries(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 6, 2, leisurely)
	hidden, sentries, follower, joiner := c.ops[:2], c.ops[2:4], c.ops[4], c.ops[5]
	follower.peers = c.from(sentries...).Peers
	var throttles [2]inbox
	var quoted [5]quoter
	for i, o := range c.ops[:5] {
		o.serves(trueLane)
		serve := o.prepare
		o.prepare = func(m *fakeMachine, cfg *Config) {
			serve(m, cfg)
			cfg.Timeouts.Propose = 2 * time.Second
			m.forecasts = new(fakeForecasts)
			cfg.Quoter = &quoted[i]
			if i >= len(hidden) {
				cfg.OperatorKey = nil
				return
			}
			cfg.OnThrottle = func(node string, data []byte) error { return throttles[i].take(append([]byte(node), data...)) }
		}
	}
	for i, o := range hidden {
		o.peers = []string{SentryPrefix + follower.peers[i]}
		sentries[i].peers = append(c.from(sentries[1-i], joiner).Peers, PrivatePrefix+o.keys.NodeID, FollowerPrefix+follower.keys.NodeID)
	}
	for _, o := range c.ops[:5] {
		o.start()
	}
	c.reach(4 * int(c.perSlot))
	for _, o := range hidden {
		require.NoError(t, o.rotation.SubmitChange(o.approval(c.amendment(1))))
	}
	c.awaitRevision(1)
	connected := func(at *operator) int {
		return len(slices.DeleteFunc(at.rotation.Status().Operators, func(o OperatorStatus) bool { return !o.Connected }))
	}
	c.wait("all to hear both", func() bool { return connected(hidden[0])+connected(hidden[1])+connected(follower) == 6 })
	require.Len(t, hidden[0].rotation.Status().Peers, 1)
	require.False(t, hidden[0].rotation.app.direct(), "it needs its sentry to relay blocks")

	sentries[0].rotation.SendThrottle([]byte("of no follower"))
	c.wait("the follower's links", func() bool { return len(follower.rotation.Status().Peers) == 2 })
	follower.rotation.SendThrottle([]byte("limits"))
	for i := range hidden {
		c.wait("the limits", func() bool { return len(throttles[i].all()) > 0 })
		require.Equal(t, []string{follower.keys.NodeID + "limits"}, throttles[i].all())
	}

	c.wait("both operators' quotes", func() bool { return len(slices.Compact(slices.Sorted(slices.Values(quoted[4].all())))) == 2 })

	told := hidden[0].machine.make(0)
	hidden[0].machine.forecasts.tell(told)
	c.wait("a forecast", func() bool { return hidden[1].machine.forecasts.inbox.Stream(hidden[0].address(), told.Parent) != nil })
	require.False(t, sentries[0].row(gossip.Forecast).Public, "followers get none")

	require.NoError(t, joiner.fetch(c.from(sentries...), hidden[0]), "sentries have their operators attest")

	follower.machine.mu.Lock()
	defer follower.machine.mu.Unlock()
	c.wait("the follower to notice its lag", func() bool { return follower.rotation.Lag() > 2 })
}

// quoter notes whose quotes it gets.
type quoter struct{ inbox }

func (*quoter) Own() []byte { return []byte("quotes") }

func (q *quoter) Take(operator common.Address, _ []byte) error {
	_ = q.take(operator[:]) // operators repeat them
	return nil
}
