package client

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/strictsig"
)

// ErrUnproven wraps every reason why a certificate or a proof does not show what it claims.
var ErrUnproven = errors.New("not proven")

func unproven(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrUnproven, fmt.Sprintf(format, args...))
}

// Certificate is a statement with the signatures of more than two thirds of its signers' power.
type Certificate struct {
	Statement  Statement       `json:"statement"`
	Signers    Signers         `json:"signers"`
	Signatures []hexutil.Bytes `json:"signatures"` // of the statement's digest, ascending by signer
}

// Trust names the signers that a verifier believes in. It has to come from elsewhere than the node whose answers it checks.
type Trust struct {
	Set     common.Hash    `json:"set"`
	Epoch   hexutil.Uint64 `json:"epoch"`
	Signers common.Hash    `json:"signers"`
}

// Trust returns the trust in these signers of a set.
func (s *Signers) Trust(set common.Hash) Trust { return Trust{set, s.Epoch, s.Hash()} }

// Check says whether the trusted signers made a certificate. Error: ErrUnproven.
func (t Trust) Check(c *Certificate) error {
	s := &c.Statement
	switch {
	case s.Set != t.Set:
		return unproven("height %d is of set %s, trusted is %s", s.Height, s.Set, t.Set)
	case c.Signers.Epoch < t.Epoch:
		return unproven("height %d is of epoch %d, before the trusted epoch %d", s.Height, c.Signers.Epoch, t.Epoch)
	case c.Signers.Epoch > t.Epoch:
		return unproven("height %d is of epoch %d, and the hand-over of epoch %d is missing", s.Height, c.Signers.Epoch, t.Epoch)
	case s.Signers != t.Signers || c.Signers.Hash() != t.Signers:
		return unproven("height %d has other signers than the trusted %s", s.Height, t.Signers)
	}
	digest := s.Digest()
	left := c.Signers.Members
	var power uint64
	for i, signature := range c.Signatures {
		signer, err := RecoverSigner(digest, signature)
		if err != nil {
			return fmt.Errorf("signature %d of height %d: %w", i, s.Height, err)
		}
		at := slices.IndexFunc(left, func(m Signer) bool { return m.Address == signer })
		if at < 0 {
			return unproven("signature %d of height %d is of another statement, of a stranger, repeated or out of order", i, s.Height)
		}
		power += uint64(left[at].Power)
		left = left[at+1:]
	}
	if need := c.Signers.Quorum(); power < need {
		return unproven("height %d is signed with power %d, and needs %d", s.Height, power, need)
	}
	return nil
}

// Follow checks hand-overs in their order, and returns the trust after the last one. Error: ErrUnproven.
func (t Trust) Follow(handOvers []Certificate) (Trust, error) {
	for i := range handOvers {
		c := &handOvers[i]
		if err := t.Check(c); err != nil {
			return Trust{}, fmt.Errorf("hand-over: %w", err)
		}
		if !c.Statement.HandsOver() {
			return Trust{}, unproven("height %d hands nothing over", c.Statement.Height)
		}
		t = Trust{t.Set, t.Epoch + 1, c.Statement.Next}
	}
	return t, nil
}

// RecoverSigner returns who signed a statement's digest. A signature has one form: r, s in the lower half, and v 27 or 28.
// Error: ErrUnproven.
func RecoverSigner(digest common.Hash, signature []byte) (common.Address, error) {
	signer, err := strictsig.Recover(digest, signature)
	if err != nil {
		return common.Address{}, unproven("%v", err)
	}
	return signer, nil
}
