package service

import (
	"context"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const testSlot = sequence.Slot(1_700_000_000)

func testBundle(nonce uint64, expiry sequence.Slot) *sequence.Bundle {
	chain := enginetest.NewChain(901, 1)
	return &sequence.Bundle{Expiry: expiry, Items: []sequence.BundleItem{{Chain: 901, Transaction: chain.Transfer(0, nonce, enginetest.Recipient(0))}}}
}

type fixedTurns struct{ rotation.Rotation }

func (fixedTurns) Schedule(n int) []rotation.Turn {
	turns := make([]rotation.Turn, n)
	for i := range turns {
		turns[i] = rotation.Turn{Height: uint64(7 + i), Leader: common.Address{byte(i)}}
	}
	return turns
}

func TestLeaderScheduleTimes(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	due := now.Add(100 * time.Millisecond)
	a := &agreement{rotation: fixedTurns{}, nextCut: func() time.Time { return due }, interval: func() time.Duration { return 200 * time.Millisecond }, now: func() time.Time { return now }}
	turns := a.LeaderSchedule(3)
	for i, want := range []uint64{1_000_100, 1_000_300, 1_000_500} {
		require.EqualValues(t, want, *turns[i].Expected)
		require.EqualValues(t, 7+i, turns[i].Height)
		require.Equal(t, common.Address{byte(i)}, turns[i].Leader)
	}
	due = now.Add(-time.Second)
	for _, turn := range a.LeaderSchedule(3) {
		require.Nil(t, turn.Expected, "the set is behind")
	}
}

// The whole host runs as the only operator of a set. Its RPC describes the set, and accepts changes.
func TestOperator(t *testing.T) {
	cfg, engines := realConfig(t)
	ss := &cfg.SharedSequencer
	key, err := crypto.ToECDSA(crypto.Keccak256([]byte("operator")))
	require.NoError(t, err)
	keys, err := cometbft.CreateKeys(config.ConsensusDir(ss.DataDir), cometbft.Protection{Password: "correct horse", Cost: keyfile.Light})
	require.NoError(t, err)
	self := crypto.PubkeyToAddress(key.PublicKey)
	genesis := &operators.Genesis{
		Set: "test", Time: time.Now().UTC(), Chains: ss.Chains,
		Operators: []operators.Operator{{Name: "self", Address: self, ConsensusKey: keys.ConsensusKey, Power: 3}},
	}
	ss.Rotation = config.CometBFT
	ss.Agreement.Operators, ss.Agreement.OperatorKey, ss.Agreement.Listen = genesis, key, "127.0.0.1:0"
	ctx, cancel := context.WithTimeout(context.Background(), pace.Hung())
	defer cancel()
	for password, want := range map[keyfile.Password]error{"": keyfile.ErrProtected, "wrong": keyfile.ErrWrongPassword} {
		ss.Agreement.Password = password
		s, err := New(log.NewLogger(log.DiscardHandler()), cfg, Options{Engines: engines})
		require.NoError(t, err)
		require.ErrorIs(t, s.Start(ctx), want)
	}
	ss.Agreement.Password = "correct horse"

	for range 2 { // it starts again where it was
		s := running(t, cfg, Options{Engines: engines})
		c, err := rpc.Dial(ctx, s.SharedSequencerURL())
		require.NoError(t, err)
		st, err := c.Status(ctx)
		require.NoError(t, err)
		require.True(t, st.Leader, "nobody else can")
		require.Equal(t, keys.NodeID, st.Agreement.NodeID)
		require.Equal(t, self, st.Agreement.Operator)
		require.EqualValues(t, 3, st.Agreement.Power)
		require.Zero(t, st.Agreement.Height, "no L1, no slots")
		require.Zero(t, st.Agreement.LastLeader)
		require.Equal(t, []string{}, st.Agreement.Connected)
		require.Zero(t, st.Bundles)

		turns, err := c.LeaderSchedule(ctx, 2)
		require.NoError(t, err)
		require.EqualValues(t, 1, turns[0].Height)
		require.Equal(t, self, turns[1].Leader)

		set, err := c.Operators(ctx)
		require.NoError(t, err)
		require.Equal(t, genesis.ID(), set.Set)
		require.Len(t, set.Operators, 1)
		require.Equal(t, "self", set.Operators[0].Name)
		require.Equal(t, []hexutil.Uint64{901, 902}, set.Chains)

		change, err := operators.SignChange(genesis.ID(), operators.Change{Kind: operators.LeaveChain, Chain: 902, Expiry: 60}, key) // no slot was sealed yet
		require.NoError(t, err)
		for range 2 {
			id, err := c.SubmitChange(ctx, change)
			require.NoError(t, err, "also a second time")
			require.Equal(t, change.ID(), id)
		}
		evidence, err := c.Evidence(ctx)
		require.NoError(t, err)
		require.Empty(t, evidence.Subblocks)
		c.Close()
		stop(t, s)
	}

	// Another set's genesis does not fit the data.
	other := *genesis
	other.Set = "other"
	ss.Agreement.Operators = &other
	s, err := New(log.NewLogger(log.DiscardHandler()), cfg, Options{Engines: engines})
	require.NoError(t, err)
	require.ErrorContains(t, s.Start(ctx), "set")
}

// One of two operators never starts. The other one says that the quorum is lost and who is missing.
func TestQuorumLost(t *testing.T) {
	t.Parallel() // it is sure after some seconds
	cfg, engines := realConfig(t)
	ss := &cfg.SharedSequencer
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	keys, err := cometbft.CreateKeys(config.ConsensusDir(ss.DataDir), cometbft.Protection{})
	require.NoError(t, err)
	self, absent := crypto.PubkeyToAddress(key.PublicKey), common.Address{7}
	ss.Rotation = config.CometBFT
	ss.Agreement.OperatorKey, ss.Agreement.Listen = key, "127.0.0.1:0"
	ss.Agreement.Operators = &operators.Genesis{Set: "test", Time: time.Now().UTC(), Chains: ss.Chains, Operators: []operators.Operator{
		{Name: "self", Address: self, ConsensusKey: keys.ConsensusKey, Power: 1},
		{Name: "absent", Address: absent, ConsensusKey: operators.ConsensusKey{7}, Power: 1},
	}}
	o := observe(t, cfg, Options{Engines: engines})

	quorum := o.says(func(st *rpc.Status) bool { return st.Agreement.Quorum.Lost }).Agreement.Quorum
	require.EqualValues(t, 1, quorum.Voting)
	require.EqualValues(t, 2, quorum.Power)
	require.Equal(t, []rpc.MissingOperator{{Name: "absent", Address: absent, Power: 1}}, quorum.Missing)
	set, err := o.client.Operators(t.Context())
	require.NoError(t, err)
	require.True(t, set.Quorum.Lost)
	for _, operator := range set.Operators {
		require.Equal(t, operator.Address == self, operator.Votes, operator.Name)
	}
}

// Status says that this operator was removed from the set, and since when another one is missing, unless that one was
// never there.
func TestAgreementOf(t *testing.T) {
	gone := time.Unix(1_700_000_000, 0)
	since := hexutil.Uint64(gone.Unix())
	st := agreementOf(&cometbft.Status{Removed: true, Quorum: cometbft.Quorum{
		Missing: []cometbft.Missing{{Name: "gone", Since: gone}, {Name: "absent"}},
	}})
	require.True(t, st.Removed)
	require.Equal(t, []rpc.MissingOperator{{Name: "gone", Since: &since}, {Name: "absent"}}, st.Quorum.Missing)
}
