package signing

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/cometbft/cometbft/libs/protoio"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
)

// remoteVoter keeps the same record as a key in a file does. So the guard does not rely on the signer's own.
type remoteVoter struct{ *VoteKey }

var errConflict = errors.New("something else was signed for this height, round and step")

func (r remoteVoter) SignVote(chainID string, v *cmtproto.Vote) error {
	var before cmtproto.CanonicalVote
	err := protoio.UnmarshalDelimited(r.LastSignState.SignBytes, &before)
	sameStep := before.Type == v.Type && before.Height == v.Height && before.Round == int64(v.Round)
	if err == nil && sameStep {
		v.Timestamp = before.Timestamp
	}
	at := positionOf(&types.Vote{Type: v.Type, Height: v.Height, Round: v.Round})
	return r.sign(at, &v.Signature, func() []byte { return types.VoteSignBytes(chainID, v) }, func() error { return r.remote.SignVote(v) })
}

func (r remoteVoter) SignProposal(chainID string, p *cmtproto.Proposal) error {
	var before cmtproto.CanonicalProposal
	err := protoio.UnmarshalDelimited(r.LastSignState.SignBytes, &before)
	sameStep := before.Type == p.Type && before.Height == p.Height && before.Round == int64(p.Round)
	if err == nil && sameStep {
		p.Timestamp = before.Timestamp
	}
	at := position{p.Height, p.Round, proposing}
	return r.sign(at, &p.Signature, func() []byte { return types.ProposalSignBytes(chainID, p) }, func() error { return r.remote.SignProposal(p) })
}

// sign asks also for a repetition, as the extension may be new. The first signature stands: a threshold signer's second differs.
func (r remoteVoter) sign(at position, signature *[]byte, message func() []byte, ask func() error) error {
	last := &r.LastSignState
	again, err := last.CheckHRS(at.height, at.round, at.step)
	if err != nil {
		return err
	}
	if !again || bytes.Equal(message(), last.SignBytes) {
		err = ask()
	}
	switch {
	case err != nil:
		return err
	case !again:
		return r.record(at, message(), *signature)
	case !bytes.Equal(message(), last.SignBytes):
		return errConflict
	}
	*signature = last.Signature
	return nil
}

// signClaim has a signer of votes sign a claim's digest as a proposal (operators.Claim). Its position is after all votes of a
// committed height and before those of the next, so the signer's guard allows both.
func signClaim(v *remotekey.Validator, height uint64, digest common.Hash) ([]byte, error) {
	p := &cmtproto.Proposal{
		Type: cmtproto.ProposalType, Height: int64(height), Round: math.MaxInt32, PolRound: -1, Timestamp: time.Unix(1, 0),
		BlockID: cmtproto.BlockID{Hash: digest[:], PartSetHeader: cmtproto.PartSetHeader{Total: 1, Hash: digest[:]}},
	}
	err := v.SignProposal(p)
	return p.Signature, err
}

// Missed signs the vote of a round that failed for want of a signer. It returns nil if there is none, or if that fails again.
// CometBFT asks only once, so a set that needs the vote would wait for ever.
func (g *Guard) Missed(height int64, round int32) *types.Vote {
	missed := g.missed.Load()
	ofThisRound := missed != nil && missed.Height == height && missed.Round == round
	if !ofThisRound || g.ready() != nil {
		return nil
	}
	vote := *missed
	if g.lacksExtension(&vote) { // a precommit for nothing is always safe, and the next round has the block again
		vote.BlockID = cmtproto.BlockID{}
	}
	err := g.sign(func() error { return g.key.voter().SignVote(g.cfg.Genesis.Set, &vote) })
	if !errors.Is(err, keys.ErrAway) {
		g.missed.CompareAndSwap(missed, nil)
	}
	if err != nil {
		return nil
	}
	signed, _ := types.VoteFromProto(&vote) // CometBFT has made its block ID
	return signed
}

// Peers tell a node its newest vote once they know whose node it is. So it signs nothing before it has greeted them.
var errNotGreeted = fmt.Errorf("%w: the operator key has not signed since the start", keys.ErrAway)

// answerTime is how long a node waits for that after a late greeting, when it has synced already.
const answerTime = 2 * time.Second

// ready says at once why an operator's signers would probably fail.
func (g *Guard) ready() error {
	if g.cfg.OperatorKey == nil {
		return errNoKey
	}
	if err := g.cfg.OperatorKey.Ready(); err != nil {
		return err
	}
	if !g.greeted.Load() {
		return errNotGreeted
	}
	if g.key.remote != nil {
		return g.key.remote.Ready()
	}
	return nil
}

// CheckVoter says at once what is wrong with the consensus key's remote signer.
func (g *Guard) CheckVoter() error {
	if g.key.remote == nil {
		return nil
	}
	return g.key.remote.Check()
}

// MaxExtension is the longest vote extension that the consensus key signs.
func (g *Guard) MaxExtension() int {
	if g.key.remote == nil {
		return math.MaxInt
	}
	return g.key.remote.MaxExtension
}

// repeating is a key that remembers its last signature, so that it can be asked ahead, and often.
type repeating struct {
	keys.Key

	mu                 sync.Mutex
	message, signature []byte
}

func (r *repeating) Sign(message []byte) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !bytes.Equal(message, r.message) {
		signature, err := r.Key.Sign(message)
		if err != nil {
			return nil, err
		}
		r.message, r.signature = message, signature
	}
	return bytes.Clone(r.signature), nil
}
