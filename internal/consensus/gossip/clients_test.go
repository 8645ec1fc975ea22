package gossip

import (
	"slices"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/mempool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// heardClients has the operator of each node that has named its clients.
type heardClients map[string]common.Address

func (heardClients) Own() []byte { return nil }

func (h heardClients) Take(node string, operator common.Address, _ []byte) error {
	h[node] = operator
	return nil
}

func TestClientsCountForTheOperatorThatNamesTheirNode(t *testing.T) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	address := crypto.PubkeyToAddress(key.PublicKey)
	set := operators.NewSet(&operators.Genesis{Set: "set", Operators: []operators.Operator{{Name: "a", Address: address, Power: 1}}})
	newNode := func() *naming {
		node := &p2p.NodeKey{PrivKey: ed25519.GenPrivKey()}
		self := Self{Node: node, Greeting: func() [][]byte { return nil }, State: func() (*operators.Set, uint64) { return set, 7 }}
		return &naming{presence: NewPresence(set.ID(), nil, nil), self: self, peers: NewPeers(node.ID(), false), pools: heardClients{}}
	}
	id := func(n *naming) string { return string(n.self.Node.ID()) }
	tells := func(from, to *naming) error { return to.take(from.self.Node.ID(), from.own()[0]) }
	operator, sentry, other, shadow, follower := newNode(), newNode(), newNode(), newNode(), newNode()
	greeting, err := crypto.Sign(GreetingDigest(set.ID(), operator.self.Node.ID()).Bytes(), key)
	require.NoError(t, err)
	operator.self.Greeting = func() [][]byte { return [][]byte{greeting} }
	require.NoError(t, operator.peers.Set([]string{SentryPrefix + id(sentry) + "@s:1"}))
	require.NoError(t, sentry.peers.Set([]string{PrivatePrefix + id(operator), id(other) + "@o:1", FollowerPrefix + id(follower)}))
	require.NoError(t, other.peers.Set([]string{id(sentry) + "@s:1", id(shadow) + "@[::1]:1"}))
	require.Equal(t, map[string]mempool.Peer{id(operator): {Guarded: true}, id(other): {Host: "o"}}, sentry.peers.Neighbours())

	require.ErrorIs(t, tells(sentry, other), ErrNotNow, "its operator has not named it yet")
	require.NoError(t, tells(sentry, operator))
	require.Equal(t, heardClients{id(sentry): {}}, operator.pools)
	require.NoError(t, tells(operator, sentry))
	require.ErrorIs(t, tells(follower, sentry), ErrNotNow)
	require.Equal(t, heardClients{id(operator): address}, sentry.pools)

	message := sentry.own()[0]
	for i := range message {
		changed := slices.Clone(message)
		changed[i] ^= 2
		require.Error(t, other.take(sentry.self.Node.ID(), changed), "byte %d", i)
		require.Error(t, other.take(sentry.self.Node.ID(), message[:i]))
	}
	require.ErrorIs(t, tells(shadow, other), ErrNotNow)
	require.ErrorIs(t, other.take(shadow.self.Node.ID(), message), ErrNotNow, "the sentry's voucher")
	forged := *sentry.guarded.Load()
	forged.Body.Nodes = []p2p.ID{shadow.self.Node.ID()}
	data, err := rlp.EncodeToBytes(clientsMessage{Voucher: &forged})
	require.NoError(t, err)
	require.ErrorIs(t, other.take(shadow.self.Node.ID(), data), ErrGarbage)
	shadow.self.Greeting = operator.self.Greeting
	require.ErrorIs(t, tells(shadow, other), ErrNotNow, "the operator's greeting")
	require.Empty(t, other.pools)

	require.NoError(t, tells(sentry, other))
	require.Equal(t, heardClients{id(sentry): address}, other.pools)
}
