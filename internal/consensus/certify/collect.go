package certify

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
)

// Collector gathers the signatures of one statement, and checks each of them once. Not for concurrent use.
type Collector struct {
	state      *State
	digest     common.Hash
	signatures map[common.Address][]byte
}

// NewCollector makes a collector without signatures.
func NewCollector(s *State) *Collector {
	return &Collector{s, s.Statement.Digest(), map[common.Address][]byte{}}
}

// Of says whether the collector is for this state's statement.
func (c *Collector) Of(s *State) bool { return c != nil && c.state == s }

// Sign returns an operator's signature.
func (c *Collector) Sign(key keys.Key) ([]byte, error) {
	signer := key.Address()
	if err := c.member(signer); err != nil {
		return nil, err
	}
	if c.signatures[signer] == nil {
		signature, err := key.Sign(c.state.Statement.Preimage())
		if err != nil {
			return nil, err
		}
		signature[64] += 27
		c.signatures[signer] = signature
	}
	return c.signatures[signer], nil
}

// Signature returns a signer's, nil if it is not here.
func (c *Collector) Signature(signer common.Address) []byte { return c.signatures[signer] }

// Add keeps a signer's signature, or says why it is not one.
func (c *Collector) Add(signer common.Address, signature []byte) error {
	if len(signature) == 0 {
		return errors.New("it is missing")
	}
	if bytes.Equal(c.signatures[signer], signature) {
		return nil
	}
	if err := c.member(signer); err != nil {
		return err
	}
	by, err := client.RecoverSigner(c.digest, signature)
	if err != nil {
		return err
	}
	if by != signer {
		return fmt.Errorf("it is of another statement, or of another key than %s", signer)
	}
	c.signatures[signer] = bytes.Clone(signature)
	return nil
}

func (c *Collector) member(signer common.Address) error {
	if !slices.ContainsFunc(c.state.Signers.Members, func(m client.Signer) bool { return m.Address == signer }) {
		return fmt.Errorf("%s is not among the signers", signer)
	}
	return nil
}

// Certificate returns the statement with the fewest signatures that are a quorum, since contracts pay for each.
// But see TakesAll. It is nil if there is no quorum.
func (c *Collector) Certificate() *client.Certificate {
	signers := c.state.Signers
	members := slices.DeleteFunc(slices.Clone(signers.Members), func(m client.Signer) bool { return c.signatures[m.Address] == nil })
	slices.SortStableFunc(members, func(a, b client.Signer) int { return cmp.Compare(b.Power, a.Power) })
	need := signers.Quorum()
	var power uint64
	for i, m := range members {
		power += uint64(m.Power)
		if power < need {
			continue
		}
		quorum := members[:i+1]
		if TakesAll(&c.state.Statement) {
			quorum = members
		}
		slices.SortFunc(quorum, func(a, b client.Signer) int { return a.Address.Cmp(b.Address) })
		out := &client.Certificate{Statement: c.state.Statement, Signers: signers}
		for _, m := range quorum {
			out.Signatures = append(out.Signatures, c.signatures[m.Address])
		}
		return out
	}
	return nil
}

// TakesAll says whether a statement's certificate has every signature that can be had. With a time, only signers with a bond count.
func TakesAll(s *client.Statement) bool {
	_, timed := stamp.Time(s.Extension)
	return timed
}

// merged returns the certificate that the signatures of two valid ones give. They have the same statement.
func merged(a, b *client.Certificate) *client.Certificate {
	c := NewCollector(&State{Statement: a.Statement, Signers: a.Signers})
	for _, signature := range slices.Concat(b.Signatures, a.Signatures) {
		if by, err := client.RecoverSigner(c.digest, signature); err == nil {
			c.signatures[by] = signature
		}
	}
	return cmp.Or(c.Certificate(), a)
}
