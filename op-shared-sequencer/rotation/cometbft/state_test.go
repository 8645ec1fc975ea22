package cometbft

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"

	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
)

func testGenesis(n int) *operators.Genesis {
	g := &operators.Genesis{Set: "test", Time: time.Unix(1_700_000_000, 0), Chains: []sequence.ChainID{901}}
	for i := range n {
		key := ed25519.GenPrivKeyFromSecret([]byte{byte(i)}).PubKey().Bytes()
		g.Operators = append(g.Operators, operators.Operator{
			Name: fmt.Sprint(i), Address: common.Address{byte(i + 1)}, ConsensusKey: operators.ConsensusKey(key), Power: 10,
		})
	}
	return g
}

// history drives a state as blocks would.
type history struct {
	t     require.TestingT
	state *agreed.State
	round int32                 // that the newest block was agreed on in
	down  map[agreed.Voter]bool // who does not vote or lead
	seen  tallies
}

func newHistory(t require.TestingT, n int) *history {
	return &history{t: t, state: agreed.Genesis(testGenesis(n)), down: map[agreed.Voter]bool{}}
}

// next agrees on a block in the first round whose leader is up.
func (h *history) next() {
	votes := []abci.VoteInfo{}
	if last := h.state.Last; last != nil {
		for _, v := range last.Validators {
			flag := cmtproto.BlockIDFlagCommit
			if h.down[agreed.Voter(v.Address)] {
				flag = cmtproto.BlockIDFlagAbsent
			}
			votes = append(votes, abci.VoteInfo{Validator: types.TM2PB.Validator(v), BlockIdFlag: flag})
		}
	}
	commit := abci.CommitInfo{Round: h.round, Votes: votes}
	if h.state.Height > 0 {
		h.seen.count(h.state, commit, nil)
	}
	vals := h.state.Now.Copy()
	h.round = 0
	for h.down[agreed.Proposer(vals)] || h.round == 0 && h.state.Turns[agreed.Proposer(vals)].Short {
		vals.IncrementProposerPriority(1)
		h.round++
	}
	sub := &sequence.Subblock{Slot: sequence.Slot(h.state.Height + 1)}
	after, _, err := h.state.Advance(&agreed.Block{Signed: &operators.SignedSubblock{Subblock: sub}, Creator: agreed.Proposer(vals), Votes: commit}, agreed.Rules{Misses: 3, Signs: 20})
	require.NoError(h.t, err)
	h.state = after
}

// What operators did is counted a height later, when the votes are there.
func TestTallies(t *testing.T) {
	h := newHistory(t, 4)
	for range 11 {
		h.next()
	}
	gone := agreed.Proposer(h.state.Next)
	h.down[gone] = true
	at := h.state.Height
	var led uint64
	for range 12 {
		h.next()
	}
	heights, leader, _ := h.seen.counted()
	require.Equal(t, h.state.Height-1, heights, "the newest height's votes are not there yet")
	require.NotEqual(t, gone, leader)
	for _, v := range h.state.Now.Validators {
		n := h.seen.get(agreed.Voter(v.Address))
		led += n.Led
		if agreed.Voter(v.Address) != gone {
			require.Equal(t, Tally{Led: n.Led, Voted: heights, Last: heights, Heights: heights}, n)
			continue
		}
		// Its votes for the height at which it stopped did not come either.
		require.Equal(t, at-1, n.Voted)
		require.Equal(t, at-1, n.Last)
		require.InDelta(t, 3, n.Passed, 1)
	}
	require.Equal(t, heights, led, "each height has one leader")
	require.Zero(t, h.seen.get(agreed.Voter{}))
}

func TestConfigCheck(t *testing.T) {
	good := func() *Config {
		c := &Config{Dir: "d", Genesis: testGenesis(4), Listen: "127.0.0.1:0", Log: testflags.Log(t), Fatal: func(error) {}}
		c.setDefaults()
		return c
	}
	require.NoError(t, good().Check())
	for want, change := range map[string]func(*Config){
		"no directory":          func(c *Config) { c.Dir = "" },
		"no genesis":            func(c *Config) { c.Genesis = nil },
		"set name":              func(c *Config) { c.Genesis.Set = "" },
		"no log":                func(c *Config) { c.Fatal = nil },
		"must be host:port":     func(c *Config) { c.Listen = "here" },
		"nodeID@host:port":      func(c *Config) { c.Peers = []string{"127.0.0.1:1"} },
		"node ID of 40":         func(c *Config) { c.Peers = []string{"ABCD@127.0.0.1:1"} },
		"above Margin":          func(c *Config) { c.Timeouts.Margin = time.Second },
		"must be positive, and": func(c *Config) { c.Gossip.Queue = -1 },
	} {
		c := good()
		change(c)
		require.ErrorContains(t, c.Check(), want)
	}
}

func TestKeys(t *testing.T) {
	dir := t.TempDir()
	a, err := InitKeys(dir)
	require.NoError(t, err)
	require.Len(t, a.NodeID, 40)
	require.NotZero(t, a.ConsensusKey)
	b, err := InitKeys(dir)
	require.NoError(t, err)
	require.Equal(t, a, b)
	other, err := InitKeys(t.TempDir())
	require.NoError(t, err)
	require.NotEqual(t, a.NodeID, other.NodeID)
	require.NotEqual(t, a.ConsensusKey, other.ConsensusKey)
}

// Protected keys open only with their password, and vote as plain ones do.
func TestProtectedKeys(t *testing.T) {
	dir := t.TempDir()
	p := Protection{"correct horse", keyfile.Light}
	a, err := CreateKeys(dir, p)
	require.NoError(t, err)
	require.True(t, a.Protected)
	_, err = CreateKeys(dir, p)
	require.ErrorIs(t, err, os.ErrExist)
	require.NoError(t, CheckUnused(dir))
	require.NoError(t, CheckKeys(dir, "correct horse"))
	require.ErrorIs(t, CheckKeys(dir, "wrong"), keyfile.ErrWrongPassword)
	require.ErrorIs(t, CheckKeys(dir, ""), keyfile.ErrProtected)
	require.ErrorIs(t, CheckKeys(t.TempDir(), ""), os.ErrNotExist)
	_, vote, err := signing.LoadKeys(dir, signing.Protection(p))
	require.NoError(t, err)
	require.Equal(t, a.ConsensusKey[:], vote.Key.PubKey.Bytes())
	v := &cmtproto.Vote{Type: cmtproto.PrevoteType, Height: 1}
	require.NoError(t, vote.SignVote("test", v))
	require.ErrorIs(t, CheckUnused(dir), ErrUsed)
	data, err := os.ReadFile(VoteKeyPath(dir))
	require.NoError(t, err)
	require.NotContains(t, string(data), "priv_key", "also after it has voted")

	require.NoError(t, ProtectKeys(dir, "correct horse", Protection{}))
	again, err := InitKeys(dir)
	require.NoError(t, err)
	require.False(t, again.Protected)
	require.Equal(t, a.ConsensusKey, again.ConsensusKey)
	_, vote, err = signing.LoadKeys(dir, signing.Protection{})
	require.NoError(t, err)
	require.EqualValues(t, 1, vote.LastSignState.Height, "the state of the votes stays")

	other := t.TempDir()
	data, err = os.ReadFile(VoteKeyPath(dir))
	require.NoError(t, err)
	state, err := os.ReadFile(filepath.Join(dir, signing.VoteStateFile))
	require.NoError(t, err)
	_, err = ImportKeys(other, data, []byte("nonsense"), "", p)
	require.ErrorContains(t, err, "the state of its votes")
	_, err = ImportKeys(other, []byte("{}"), state, "", p)
	require.ErrorContains(t, err, "the consensus key")
	imported, err := ImportKeys(other, data, state, "", p)
	require.NoError(t, err)
	require.True(t, imported.Protected)
	require.Equal(t, a.ConsensusKey, imported.ConsensusKey)
	_, vote, err = signing.LoadKeys(other, signing.Protection(p))
	require.NoError(t, err)
	require.EqualValues(t, 1, vote.LastSignState.Height)
}

// CometBFT's log is written a level lower, and the end of its consensus is noticed.
func TestLogger(t *testing.T) {
	var out strings.Builder
	var failure string
	l := &logger{to: log.NewLogger(log.NewTerminalHandlerWithLevel(&out, log.LevelInfo, false)), failed: func(r string) { failure = r }}
	l.Debug("one")
	l.Info("two")
	require.Empty(t, out.String())
	l.With("module", "m").Error("three", "k", "v")
	require.Contains(t, out.String(), "WARN")
	require.Contains(t, out.String(), "module=m")
	require.Empty(t, failure)
	l.With("module", "consensus").Error("CONSENSUS FAILURE!!!", "err", "broken", "stack", "…")
	require.Equal(t, "broken", failure)
	require.True(t, l.to.Enabled(context.Background(), log.LevelInfo))
}

// Later rounds are longer, up to eleven times the first.
func TestRounds(t *testing.T) {
	t.Parallel()
	o := newCluster(t, 4, 4).ops[0]
	o.open()
	a := o.rotation.app
	for round, want := range map[int32]time.Duration{0: 1, 4: 2, 40: 11, 10000: 11} {
		require.Equal(t, want*a.cfg.Timeouts.Propose, a.Timeout(cstypes.RoundStepPropose, round))
		require.Equal(t, want*a.cfg.Timeouts.Vote, a.Timeout(cstypes.RoundStepPrevoteWait, round))
		require.Equal(t, want*a.cfg.Timeouts.Vote, a.Timeout(cstypes.RoundStepPrecommitWait, round))
	}
}
