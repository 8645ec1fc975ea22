package signing

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// node is the keys of a set's only operator, also over restarts.
type node struct {
	*Guard
	t      *testing.T
	config Config
	reason string // why it signs nothing
}

func newNode(t *testing.T) *node {
	n := &node{t: t}
	key, _ := crypto.GenerateKey()
	dir := t.TempDir()
	public, err := InitKeys(dir)
	require.NoError(t, err)
	n.config = Config{Dir: dir, OperatorKey: keys.Local(key), Log: testflags.Log(t), OnHeld: func(why string) { n.reason = why }, Genesis: &operators.Genesis{
		Set: "test", Time: time.Unix(1_700_000_000, 0).UTC(), Params: protocol.Default(),
		Operators: []operators.Operator{{Address: crypto.PubkeyToAddress(key.PublicKey), ConsensusKey: public.ConsensusKey, Power: 1}},
	}}
	require.NoError(t, n.restart())
	t.Cleanup(func() { n.Close() })
	return n
}

func (n *node) restart() (err error) {
	if n.Guard != nil {
		require.NoError(n.t, n.Close())
	}
	n.reason = ""
	n.Guard, err = Open(n.config)
	require.NoError(n.t, err)
	return n.OpenRecords(0, operators.NewSet(n.config.Genesis))
}

// Only a real signature that the records lack stops a node. Its keys refuse that place afterwards, also after a restart.
func TestGuard(t *testing.T) {
	o := newNode(t)
	vote := func(round int32, kind cmtproto.SignedMsgType) *cmtproto.Vote {
		return &cmtproto.Vote{Type: kind, Height: 5, Round: round, Timestamp: o.cfg.Genesis.Time, ValidatorAddress: o.key.Key.Address}
	}
	sign := func(v *cmtproto.Vote) error { return o.SignVote(o.cfg.Genesis.Set, v) }
	tell := func(v *cmtproto.Vote, sign func([]byte) ([]byte, error)) error {
		v.Signature, _ = sign(types.VoteSignBytes(o.cfg.Genesis.Set, v))
		data, err := v.Marshal()
		require.NoError(t, err)
		return o.told(data)
	}
	key := o.key.Key.PrivKey
	require.NoError(t, sign(vote(1, cmtproto.PrevoteType)))
	require.NoError(t, tell(vote(1, cmtproto.PrevoteType), key.Sign))
	require.Error(t, tell(vote(2, cmtproto.PrevoteType), ed25519.GenPrivKey().Sign))
	require.Error(t, o.told([]byte{1, 2, 3}))
	earlier := vote(9, cmtproto.PrevoteType)
	earlier.Timestamp = earlier.Timestamp.Add(-time.Second)
	require.NoError(t, tell(earlier, key.Sign), "of an earlier set")
	o.sawTwin()
	require.Empty(t, o.reason)

	require.NoError(t, tell(vote(2, cmtproto.PrevoteType), key.Sign))
	require.Contains(t, o.reason, "old copy")
	require.ErrorIs(t, sign(vote(3, cmtproto.PrevoteType)), ErrHeld)
	require.ErrorIs(t, o.SignProposal(o.cfg.Genesis.Set, &cmtproto.Proposal{Height: 6}), ErrHeld)

	require.NoError(t, o.restart())
	require.NoError(t, tell(vote(2, cmtproto.PrevoteType), key.Sign))
	require.Error(t, sign(vote(2, cmtproto.PrevoteType)))
	require.NoError(t, sign(vote(2, cmtproto.PrecommitType)))
	require.EqualValues(t, 6, o.subblocks.Height())

	require.NoError(t, o.restart())
	o.sawTwin()
	require.Contains(t, o.reason, "another node")

	require.NoError(t, o.restart())
	other := vote(2, cmtproto.PrecommitType)
	other.Timestamp = other.Timestamp.Add(time.Second)
	require.NoError(t, tell(other, key.Sign))
	require.Contains(t, o.reason, "old copy")
}

func TestPrecommitNeedsItsExtension(t *testing.T) {
	o := newNode(t)
	o.cfg.Extended = true
	block := cmtproto.BlockID{Hash: make([]byte, 32), PartSetHeader: cmtproto.PartSetHeader{Total: 1, Hash: make([]byte, 32)}}
	require.ErrorContains(t, o.SignVote("test", &cmtproto.Vote{Type: cmtproto.PrecommitType, BlockID: block}), "no extension")
}

func TestNoStatementThatHistoryPrecludes(t *testing.T) {
	o := newNode(t)
	record := func(height, time, epoch uint64, handsOver bool) error {
		require.NoError(t, o.restart())
		s := &client.Statement{Height: hexutil.Uint64(height)}
		if time > 0 {
			s.Extension = stamp.Make(time, common.Hash{})
		}
		if handsOver {
			s.Next = common.Hash{1}
		}
		return o.recordStatement(s, epoch)
	}
	require.NoError(t, record(1, 100, 0, false))
	require.NoError(t, record(2, 0, 0, false), "the set follows a first registry for a while")
	require.ErrorContains(t, record(3, 99, 0, false), "could cost its bond")
	require.NoError(t, record(3, 100, 0, true))
	require.NoError(t, record(3, 100, 0, true), "a replay")
	require.ErrorContains(t, record(4, 100, 0, false), "could cost its bond")
	require.NoError(t, record(4, 100, 1, false))
}

// After an upgrade or a resync, a node derives another statement for the height that it is voting at.
func TestOneStatementForAHeight(t *testing.T) {
	o := newNode(t)
	sign := func(height uint64, slot sequence.Slot) ([]byte, error) {
		s := agreed.Genesis(o.cfg.Genesis)
		s.Stated = s.Stated.Next(height, &operators.SignedSubblock{Subblock: &sequence.Subblock{Slot: slot}}, s.Set, s.Set)
		return NewCertificates(nil, o.Guard, nil).Sign(s)
	}
	first, err := sign(5, 100)
	require.NoError(t, err)
	require.NoError(t, o.restart())
	again, err := sign(5, 100)
	require.NoError(t, err)
	require.Equal(t, first, again)
	for _, height := range []uint64{4, 5} {
		_, err = sign(height, 101)
		require.ErrorContains(t, err, "could cost its bond")
	}

	path := filepath.Join(o.cfg.Dir, statementFile)
	require.NoError(t, os.MkdirAll(filepath.Join(path+".part", "in the way"), 0o700))
	_, err = sign(6, 101)
	require.ErrorContains(t, err, "recording the statement", "nothing is signed that is not on disk")
	require.NoError(t, os.RemoveAll(path+".part"))
	_, err = sign(6, 101)
	require.NoError(t, err)
	require.NoError(t, CheckUnused(o.cfg.Dir), "a snapshot keeps the record")

	require.NoError(t, os.WriteFile(path, []byte("{"), 0o600))
	require.ErrorContains(t, o.restart(), "then remove it")
}
