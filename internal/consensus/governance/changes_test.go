package governance

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Approvals wait until they are agreed on. Their number is bounded, and those that no longer fit are dropped.
func TestChangePool(t *testing.T) {
	key, _ := crypto.GenerateKey()
	g := &operators.Genesis{Set: "s", Time: time.Unix(1_700_000_000, 0), Chains: []sequence.ChainID{1}, Operators: []operators.Operator{
		{Name: "a", Address: crypto.PubkeyToAddress(key.PublicKey), ConsensusKey: operators.ConsensusKey{1}, Power: 1}}}
	require.NoError(t, g.Check())
	set := operators.NewSet(g)
	pool := newChangePool(set)
	sign := func(chain int, expiry sequence.Slot) *operators.SignedChange {
		c, err := operators.SignChange(g.ID(), operators.Change{Kind: operators.JoinChain, Chain: sequence.ChainID(chain), Expiry: expiry}, key)
		require.NoError(t, err)
		return c
	}
	require.NoError(t, pool.add(sign(2, 100), 0))
	require.ErrorIs(t, pool.add(sign(2, 100), 0), gossip.ErrKnown)
	require.ErrorIs(t, pool.add(sign(1, 100), 0), operators.ErrNotApplicable)
	stranger, _ := crypto.GenerateKey()
	c, err := operators.SignChange(g.ID(), operators.Change{Kind: operators.JoinChain, Chain: 9, Expiry: 100}, stranger)
	require.NoError(t, err)
	require.ErrorIs(t, pool.add(c, 0), operators.ErrNotOperator)
	for i := range maxWaitingPerSigner - 1 {
		require.NoError(t, pool.add(sign(3+i, 10), 0))
	}
	require.ErrorIs(t, pool.add(sign(900, 100), 0), operators.ErrLimit)
	require.Len(t, pool.all(), maxWaitingPerSigner)

	valid := pool.valid(set, 5, agreed.MaxCarried)
	require.Len(t, valid, operators.MaxPendingPerOperator, "as many as the set takes")
	require.NoError(t, set.Apply(valid[0], 5))
	pool.committed(set, valid[:1])
	require.Len(t, pool.all(), maxWaitingPerSigner-1)
	set = set.Clone()
	set.Boundary(11)
	pool.committed(set, nil)
	require.Empty(t, pool.all(), "expired")
}
