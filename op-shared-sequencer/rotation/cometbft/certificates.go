package cometbft

import (
	"errors"
	"fmt"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// From protocol version 2 on, a precommit carries its operator's signature of the statement of the height before. So the
// votes that commit a height are a certificate of the one before. Everything that the signature needs is in the state,
// which every voter has: after a replay, a block sync or a snapshot as well.

// collector returns the signatures of the newest height's statement so far. The state must have one.
func (a *app) collector(s *state) *certify.Collector {
	if !a.collected.Of(s.stated) {
		a.collected = certify.NewCollector(s.stated)
	}
	return a.collected
}

// signStatement returns the signature for this node's precommits at the next height, nil if they need none.
func (a *app) signStatement(s *state) ([]byte, error) {
	switch {
	case s.stated == nil:
		return nil, nil
	case a.signer == nil || a.signer.Address() != s.operator(a.self):
		return nil, fmt.Errorf("its consensus key belongs to operator %s, whose operator key it does not have: restart it with that key", s.operator(a.self))
	}
	return a.collector(s).Sign(a.cfg.OperatorKey)
}

// takeSignature checks and keeps the signature in a precommit at the next height.
func (a *app) takeSignature(s *state, from voter, signature []byte) error {
	if s.stated == nil {
		return nil
	}
	if err := a.collector(s).Add(s.operator(from), signature); err != nil {
		return fmt.Errorf("its signature of height %d: %w", s.height, err)
	}
	return nil
}

// certify stores the certificate of the newest height, given the extensions of the votes that commit the next one. Those
// of a block sync or a replay have not passed VerifyVoteExtension. A failure costs this node a certificate, and no more.
func (a *app) certify(s *state, extensions [][]byte) {
	if s.stated == nil {
		return
	}
	for i, data := range extensions {
		if e, err := decodeExtension(data, s.nextVersion()); err == nil {
			_ = a.takeSignature(s, voter(s.now.Validators[i].Address), e.signature) // the others may be a quorum
		}
	}
	c := a.collector(s).Certificate()
	if c == nil {
		a.log.Warn("Height has no certificate here: the votes from a peer lack valid signatures", "height", s.height)
		return
	}
	if s.stated.Statement.Extension != (common.Hash{}) {
		a.standing.Store(&client.CertifiedStanding{Certificate: *c, Standing: s.stated.Standing})
	}
	if err := a.certificates.Put(c); err != nil {
		a.log.Error("Certificate cannot be stored: check the disk", "height", s.height, "err", err)
	}
}

// extendedVoter refuses to sign a precommit that ExtendVote could not extend. ExtendVote cannot refuse: an error ends
// CometBFT. And CometBFT would count a vote of its own that all others reject.
type extendedVoter struct {
	types.PrivValidator
	extended bool // votes have extensions
}

// SignVote implements types.PrivValidator.
func (v extendedVoter) SignVote(chainID string, vote *cmtproto.Vote) error {
	if v.extended && vote.Type == cmtproto.PrecommitType && !types.ProtoBlockIDIsNil(&vote.BlockID) && len(vote.Extension) == 0 {
		return errors.New("the precommit has no extension")
	}
	return v.PrivValidator.SignVote(chainID, vote)
}

// ErrNoCertificate says that this node does not have a certificate.
var ErrNoCertificate = certify.ErrMissing

// Certified returns the newest height that can have a certificate: the one before the newest agreed one. sealed is the
// height that the ledger ends with. ok is false while the set is at protocol version 1.
func (r *Rotation) Certified() (newest, sealed uint64, ok bool) {
	s := r.app.current()
	return s.height - min(s.height, 1), r.app.durable.Load(), s.nextVersion() >= protocol.V2
}

// Certificate returns the certificate of a height. Error: ErrNoCertificate.
func (r *Rotation) Certificate(height uint64) (*client.Certificate, error) {
	return r.app.certificates.At(height)
}

// HandOver returns the last certificate of an epoch. Error: ErrNoCertificate.
func (r *Rotation) HandOver(epoch uint64) (*client.Certificate, error) {
	return r.app.certificates.HandOver(epoch)
}
