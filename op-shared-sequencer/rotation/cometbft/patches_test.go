package cometbft

import (
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	dbm "github.com/cometbft/cometbft-db"
	abcicli "github.com/cometbft/cometbft/abci/client"
	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtlog "github.com/cometbft/cometbft/libs/log"
	p2pconn "github.com/cometbft/cometbft/p2p/conn"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	cmtproxy "github.com/cometbft/cometbft/proxy"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

// firstState returns CometBFT's state at the genesis of a set with these powers.
func firstState(t testing.TB, powers ...int64) sm.State {
	doc := &types.GenesisDoc{ChainID: "test-set", GenesisTime: time.Unix(1_800_000_000, 0).UTC()}
	for i, power := range powers {
		doc.Validators = append(doc.Validators, types.GenesisValidator{PubKey: ed25519.GenPrivKeyFromSecret([]byte{byte(i)}).PubKey(), Power: power})
	}
	s, err := sm.MakeGenesisState(doc)
	require.NoError(t, err)
	return s
}

// Less than a third of the power cannot make the next block's time invalid. Whenever the release has a valid
// time, that is the one proposed.
func TestProposedTime(t *testing.T) {
	differed, rescued := 0, 0
	for seed := range uint64(1000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		powers := make([]int64, 4+rng.IntN(4))
		for i := range powers {
			powers[i] = 1 + rng.Int64N(1+int64(seed%3))
		}
		s := firstState(t, powers...)
		s.LastValidators = s.Validators
		total := s.Validators.TotalVotingPower()
		commit := &types.Commit{Height: 1, Signatures: make([]types.CommitSig, len(powers))}
		var voted, dishonest int64
		for _, i := range rng.Perm(len(powers)) {
			if 3*voted > 2*total && rng.IntN(2) == 0 {
				commit.Signatures[i] = types.NewCommitSigAbsent()
				continue
			}
			v := s.Validators.Validators[i]
			voted += v.VotingPower
			after := time.Duration(1+rng.IntN(1000)) * time.Millisecond
			if 3*(dishonest+v.VotingPower) < total {
				dishonest += v.VotingPower
				after = []time.Duration{-time.Hour, 0, 1, time.Hour}[rng.IntN(4)]
			}
			commit.Signatures[i] = types.CommitSig{BlockIDFlag: types.BlockIDFlagCommit, ValidatorAddress: v.Address, Timestamp: s.LastBlockTime.Add(after)}
		}
		block, err := s.MakeBlock(2, nil, commit, nil, nil)
		require.NoError(t, err)
		require.WithinRange(t, block.Time, s.LastBlockTime.Add(1), s.LastBlockTime.Add(time.Second), "seed %d", seed)

		want, err := sm.MedianTimeLegacy(commit, s.Validators)
		require.NoError(t, err)
		strict, err := sm.MedianTime(commit, s.Validators)
		require.NoError(t, err)
		if !want.After(s.LastBlockTime) {
			want = strict
			rescued++
		} else if !want.Equal(strict) {
			differed++
		}
		require.Equal(t, want, block.Time, "seed %d", seed)
	}
	require.Positive(t, differed)
	require.Positive(t, rescued)
}

// backdater signs its votes with a time long past.
type backdater struct{ types.PrivValidator }

func (b backdater) SignVote(chain string, v *cmtproto.Vote) error {
	v.Timestamp = v.Timestamp.Add(-time.Hour)
	return b.PrivValidator.SignVote(chain, v)
}

// One of four operators of power 1 is away, and another backdates its votes.
func TestBackdatedVotes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4)
	for i := range c.genesis.Operators {
		c.genesis.Operators[i].Power = 1
	}
	for _, o := range c.ops[:3] {
		o.start()
	}
	c.reach(2)
	liar := c.ops[0].rotation
	liar.app.consensus.Load().SetPrivValidator(backdater{liar.app.keys})
	height := c.advance(9)
	c.same()

	votes := c.ops[1].rotation.app.stores.Blocks.LoadBlockCommit(int64(height - 1))
	legacy, err := sm.MedianTimeLegacy(votes, liar.app.consensus.Load().GetState().Validators)
	require.NoError(t, err)
	require.True(t, legacy.Before(c.genesis.Time), "the votes were not backdated")
}

// withoutPriorities is a store that fails the test when it has to replay proposer priorities.
type withoutPriorities struct {
	sm.Store
	t *testing.T
}

func (s withoutPriorities) LoadValidatorsFast(height int64) (*types.ValidatorSet, error) {
	return s.Store.LoadValidators(height)
}

func (s withoutPriorities) LoadValidators(height int64) (*types.ValidatorSet, error) {
	s.t.Error("proposer priorities are replayed")
	return s.Store.LoadValidators(height)
}

func TestVotersWithoutPriorities(t *testing.T) {
	s := firstState(t, 1)
	states := sm.NewStore(dbm.NewMemDB(), sm.StoreOptions{})
	require.NoError(t, states.Save(s))
	app := cmtproxy.NewAppConnConsensus(abcicli.NewLocalClient(nil, abci.BaseApplication{}), cmtproxy.NopMetrics())
	executor := sm.NewBlockExecutor(withoutPriorities{states, t}, cmtlog.NewNopLogger(), app, nil, nil, nil)
	block := types.MakeBlock(2, nil, &types.Commit{Height: 1, Signatures: []types.CommitSig{types.NewCommitSigAbsent()}}, nil)
	accepted, err := executor.ProcessProposal(block, s)
	require.NoError(t, err)
	require.True(t, accepted)
}

// hastyConn turns each deadline for reading into one that has passed.
type hastyConn struct {
	net.Conn
	allowed chan time.Duration
}

func (c hastyConn) SetReadDeadline(at time.Time) error {
	c.allowed <- time.Until(at)
	return c.Conn.SetReadDeadline(time.Now())
}

// Nobody reads the pipe, so writes block, and CometBFT's own pong timeout never fires.
func TestSilentPeerIsDropped(t *testing.T) {
	near, far := net.Pipe()
	defer far.Close()
	c, ended := hastyConn{near, make(chan time.Duration, 1)}, make(chan any, 1)
	m := p2pconn.NewMConnection(c, []*p2pconn.ChannelDescriptor{{ID: 1, Priority: 1}}, func(byte, []byte) {}, func(err any) { ended <- err })
	require.NoError(t, m.Start())
	require.LessOrEqual(t, wait.Next(t, c.allowed), 10*time.Second)
	require.ErrorIs(t, wait.Next(t, ended).(error), os.ErrDeadlineExceeded)
}
