package signing

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// newRemoteNode has nothing on its disk but a reference.
func newRemoteNode(t *testing.T) (*node, *signertest.Signer) {
	n, votes := newNode(t), signertest.Privval(t, "test", filepath.Join(t.TempDir(), "s"))
	votes.Reference.Timeout = pace.Of(10 * time.Second).String()
	ref, err := json.Marshal(votes)
	require.NoError(t, err)
	n.config.Dir = t.TempDir()
	require.NoError(t, makeDirs(n.config.Dir))
	require.NoError(t, os.WriteFile(filepath.Join(n.config.Dir, VoteKeyFile), ref, 0o600))
	n.config.Genesis.Operators[0].ConsensusKey = operators.ConsensusKey(common.HexToHash(votes.Reference.PublicKey))
	n.reconnect()
	return n, votes
}

func (n *node) reconnect() {
	require.NoError(n.t, n.restart())
	wait.Until(n.t, func() bool { return n.CheckVoter() == nil })
}

func blockID(n byte) cmtproto.BlockID {
	return cmtproto.BlockID{Hash: common.Hash{n}.Bytes(), PartSetHeader: cmtproto.PartSetHeader{Total: 1, Hash: common.Hash{n}.Bytes()}}
}

func precommit(height int64, block byte) *cmtproto.Vote {
	return &cmtproto.Vote{Type: cmtproto.PrecommitType, Height: height, BlockID: blockID(block), Timestamp: time.Now().UTC(), Extension: []byte{block}}
}

// A signer that would sign anything is never asked to contradict itself.
func TestRemoteGuard(t *testing.T) {
	n, signer := newRemoteNode(t)
	signer.Set(signertest.Forgetful)
	propose := func(block byte) error {
		return n.SignProposal("test", &cmtproto.Proposal{Type: cmtproto.ProposalType, Height: 5, PolRound: -1, BlockID: blockID(block), Timestamp: time.Now()})
	}
	require.NoError(t, propose(1))
	require.NoError(t, propose(1))
	require.ErrorIs(t, propose(2), errConflict)
	first, again := precommit(5, 1), precommit(5, 1)
	require.NoError(t, n.SignVote("test", first))
	n.reconnect()
	require.ErrorIs(t, n.SignVote("test", precommit(5, 2)), errConflict)
	require.Error(t, n.SignVote("test", precommit(4, 2)))
	require.Error(t, propose(1))
	require.Equal(t, 3, signer.Signed())
	require.NoError(t, n.SignVote("test", again))
	require.Equal(t, first, again)

	signer.Set(signertest.Down)
	require.ErrorIs(t, n.SignVote("test", precommit(6, 1)), keys.ErrAway)
	n.saw(position{7, 0, prevoting}, nil)
	signer.Set(signertest.Forgetful)
	wait.Until(t, func() bool { return n.ready() == nil })
	require.Nil(t, n.Missed(6, 0))
	require.ErrorIs(t, n.SignVote("test", precommit(8, 1)), ErrHeld)

	require.NoError(t, os.Remove(filepath.Join(n.config.Dir, VoteStateFile)))
	require.ErrorContains(t, CheckKeys(n.config.Dir, ""), "could vote twice")
}

// A claim passes the signer's own guard between two heights, and counts from protocol version 3 on.
func TestRemoteClaim(t *testing.T) {
	n, _ := newRemoteNode(t)
	for _, version := range []uint64{protocol.V2, protocol.V3} {
		g, height := n.config.Genesis, 10+version
		g.Params.Version, g.Params.Registry = version, common.Address{1}
		set, more := operators.NewSet(g), g.Operators[0]
		more.Name, more.Power = "a", 2
		require.NoError(t, set.Update(&operators.Update{Entries: []operators.Entry{{Operator: more}}}, 1))
		require.NoError(t, n.SignVote("test", precommit(int64(height), 1)))
		made, err := n.SignClaim(height)
		require.NoError(t, err)
		c, err := operators.DecodeClaim(made.Encode())
		require.NoError(t, err)
		if version == protocol.V2 {
			require.ErrorContains(t, set.CheckClaim(&c, height), "protocol version 3")
			continue
		}
		require.NoError(t, set.CheckClaim(&c, height))
		for _, c.ChainID = range []string{"", "other"} {
			require.ErrorIs(t, set.CheckClaim(&c, height), operators.ErrClaim)
		}
	}
}

// awayAtFirst is a key whose signer misses the first request.
type awayAtFirst struct {
	keys.Key
	asked bool
}

func (k *awayAtFirst) Sign(message []byte) ([]byte, error) {
	if !k.asked {
		k.asked = true
		return nil, keys.ErrAway
	}
	return k.Key.Sign(message)
}

func TestPeersAnswerALateGreetingFirst(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.config.OperatorKey = &awayAtFirst{Key: n.config.OperatorKey}
		require.NoError(t, n.restart())
		require.NotNil(t, n.Greeting())
		require.ErrorIs(t, n.SignVote("test", precommit(5, 1)), errNotGreeted)
		time.Sleep(answerTime + time.Second)
		require.NotNil(t, n.Missed(5, 0))
	})
}
