package gossip

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// A sentry can withhold its operator's heartbeats, and neither change nor outlast them.
func TestHeartbeats(t *testing.T) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	address, node := crypto.PubkeyToAddress(key.PublicKey), &p2p.NodeKey{PrivKey: ed25519.GenPrivKey()}
	set := operators.NewSet(&operators.Genesis{Set: "set", Operators: []operators.Operator{{Name: "a", Address: address, Power: 1}}})
	greeting, err := crypto.Sign(GreetingDigest(set.ID(), node.ID()).Bytes(), key)
	require.NoError(t, err)
	clk := clock.NewDeterministicClock(time.Unix(1e9, 0))
	p := NewPresence(set.ID(), clk, func() {})
	beat := func(node *p2p.NodeKey) []byte {
		return p.ownBeat(&Self{
			Node: node, Operator: address, Greeting: func() [][]byte { return [][]byte{greeting} },
			Announcement: func() protocol.Announcement { return protocol.Announcement{Newest: 3} },
			State:        func() (*operators.Set, uint64) { return set, 7 },
		})[0]
	}
	first := beat(node)
	for i := range first {
		changed := slices.Clone(first)
		changed[i] ^= 1
		require.Error(t, p.takeBeat(changed, set), "byte %d", i)
		require.Error(t, p.takeBeat(first[:i], set))
	}
	require.Error(t, p.takeBeat(beat(&p2p.NodeKey{PrivKey: ed25519.GenPrivKey()}), set), "the sentry's own key")
	require.False(t, p.Reachable(address))
	require.NoError(t, p.takeBeat(first, set))
	require.True(t, p.Reachable(address))
	require.False(t, p.Connected(address))
	clk.AdvanceTime(repeatEvery/2 - time.Millisecond)
	require.ErrorIs(t, p.takeBeat(beat(node), set), ErrKnown, "too many")

	p.operators[node.ID()], p.connections[address] = address, 1
	p.Left(node.ID())
	require.True(t, p.Gone(address), "a crash is noticed at once")
	clk.AdvanceTime(repeatEvery)
	last := beat(node)
	require.NoError(t, p.takeBeat(last, set))
	require.False(t, p.Gone(address), "it has moved behind a sentry")

	clk.AdvanceTime(silence + time.Millisecond)
	require.ErrorIs(t, p.takeBeat(last, set), ErrNotNow)
	require.False(t, p.Reachable(address))
	require.Empty(t, p.relayed())
}

func TestBehindSentriesNoSeatIsAPeer(t *testing.T) {
	seat, sentry := p2p.ID(strings.Repeat("a", 40)), p2p.ID(strings.Repeat("b", 40))
	l := &Peers{seats: map[p2p.ID]string{seat: "seat.example:1"}}
	require.True(t, l.Admits(seat))
	require.NoError(t, l.Set([]string{SentryPrefix + string(sentry) + "@sentry.example:1"}))
	require.False(t, l.Admits(seat))
	require.Equal(t, map[p2p.ID]string{sentry: "sentry.example:1"}, l.All())
}
