package gossip

import (
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

type heardQuotes map[common.Address]string

func (heardQuotes) Own() []byte { return []byte("dear") }

func (h heardQuotes) Take(operator common.Address, data []byte) error {
	h[operator] += string(data)
	return nil
}

func TestOnlyAnOperatorsFreshQuotesCount(t *testing.T) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	address, node := crypto.PubkeyToAddress(key.PublicKey), &p2p.NodeKey{PrivKey: ed25519.GenPrivKey()}
	set := operators.NewSet(&operators.Genesis{Set: "set", Operators: []operators.Operator{{Name: "a", Address: address, Power: 1}}})
	greeting, err := crypto.Sign(GreetingDigest(set.ID(), node.ID()).Bytes(), key)
	require.NoError(t, err)
	clk, heard := clock.NewDeterministicClock(time.Unix(1e9, 0)), heardQuotes{}
	row := func(node *p2p.NodeKey, operator common.Address) Row {
		self := Self{Node: node, Operator: operator, Greeting: func() [][]byte { return [][]byte{greeting} }, State: func() (*operators.Set, uint64) { return set, 7 }}
		return NewPresence(set.ID(), clk, func() {}).QuotesRows(self, heard)[0]
	}
	other := &p2p.NodeKey{PrivKey: ed25519.GenPrivKey()}
	operator, follower := row(node, address), row(other, common.Address{})
	require.Empty(t, follower.Welcome())

	message := operator.Welcome()[0]
	for i := range message {
		changed := slices.Clone(message)
		changed[i] ^= 1
		require.Error(t, follower.Handle(nil, changed), "byte %d", i)
		require.Error(t, follower.Handle(nil, message[:i]))
	}
	require.Error(t, follower.Handle(nil, row(other, address).Welcome()[0]), "a sentry's own key")
	require.ErrorIs(t, operator.Handle(nil, message), ErrKnown, "operators go by their own")
	require.NoError(t, follower.Handle(nil, message))
	require.ErrorIs(t, follower.Handle(nil, message), ErrKnown)
	clk.AdvanceTime(silence + time.Millisecond)
	require.ErrorIs(t, follower.Handle(nil, message), ErrNotNow)
	require.Equal(t, heardQuotes{address: "dear"}, heard)
}
