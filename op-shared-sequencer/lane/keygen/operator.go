package keygen

import (
	"bytes"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"maps"

	"github.com/drand/kyber"
	"github.com/drand/kyber/share"
	"github.com/drand/kyber/share/dkg"
	"github.com/drand/kyber/sign/schnorr"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

// Operator is a member's side of runs. It has no state.
type Operator struct {
	Address common.Address
	key     keys.Key // signs
	// secret is what its parts are encrypted to, and its choices in a run follow from. older is the one before, or nil.
	secret, older *ecdsa.PrivateKey
}

// NewOperator makes the operator that has a key.
func NewOperator(key *ecdsa.PrivateKey) *Operator {
	return NewOperatorWith(keys.Local(key))
}

// NewOperatorWith is NewOperator for a key that may be remote. A remote one needs WithEncryptionKey.
func NewOperatorWith(key keys.Key) *Operator {
	return &Operator{Address: key.Address(), key: key, secret: keys.Secret(key)}
}

// WithEncryptionKey returns the operator with another key for its secrets, unless that is nil. It still has the parts, and
// finishes the run, that it began without.
func (o *Operator) WithEncryptionKey(key *ecdsa.PrivateKey) *Operator {
	if key == nil {
		return o
	}
	return &Operator{Address: o.Address, key: o.key, secret: key, older: o.secret}
}

// before returns the operator with its secrets exchanged.
func (o *Operator) before() *Operator {
	return &Operator{Address: o.Address, key: o.key, secret: o.older, older: o.secret}
}

// asJoined returns the operator with the secret that it has joined a run with. With another it would contradict itself.
func (o *Operator) asJoined(r *Run, part uint8) (*Operator, error) {
	joined, has := maps.Collect(r.about(Join))[uint32(part)]
	with := func(o *Operator) bool {
		return bytes.HasPrefix(joined, p256.Base(scalarOf(o.secrets("join", r.ID, part, nil).Scalar().Pick(nil))).Bytes())
	}
	switch {
	case !has || with(o):
		return o, nil
	case o.older != nil && with(o.before()):
		return o.before(), nil
	}
	return nil, errors.New("this operator has joined with another encryption key")
}

// secrets returns a suite whose randomness is this operator's for one purpose, run and part.
func (o *Operator) secrets(purpose string, run common.Hash, part uint8, context []byte) suite {
	return newSuite([]byte("op-shared-sequencer/keygen/1/"+purpose+"/"), crypto.FromECDSA(o.secret), run[:], []byte{part}, context)
}

// wrap encrypts a part of a key for this operator, or decrypts it.
func (o *Operator) wrap(run common.Hash, part uint8, commitments, data []byte) []byte {
	out := make([]byte, len(data))
	o.secrets("wrap", run, part, commitments).random.XORKeyStream(out, data)
	return out
}

// Parts returns the parts of a key that this operator has, and can decrypt.
func (o *Operator) Parts(k *Key) []threshold.Part {
	parts := o.unwrap(k)
	if len(parts) == 0 && o.older != nil {
		return o.before().unwrap(k)
	}
	return parts
}

func (o *Operator) unwrap(k *Key) (parts []threshold.Part) {
	place := k.Place(o.Address)
	h := k.holder(place)
	key, err := threshold.ParseKey(k.Commitments)
	if h == nil || err != nil {
		return nil
	}
	for i, index := range k.partsOf(place) {
		secret, err := p256.ParseScalar(o.wrap(k.ID, index, k.Commitments, h.Parts[i]))
		if part := (threshold.Part{Index: index, Secret: secret}); err == nil && key.Has(part) {
			parts = append(parts, part)
		}
	}
	return parts
}

// Ask returns the message that asks for this operator's parts of a key, nil if it lacks none.
func (o *Operator) Ask(k *Key) ([]byte, error) {
	place := k.Place(o.Address)
	if k.holder(place) != nil && len(k.partsOf(place)) > 0 && len(o.Parts(k)) == 0 {
		return nil, errors.New("its parts are encrypted to another key: start it with the encryption key that it had when they were made")
	}
	if !k.Expects(place, Ask) {
		return nil, nil
	}
	return o.sign(Message{Run: k.ID, Phase: Ask, From: uint8(place), Parts: make([][]byte, len(k.partsOf(place)))})
}

// Say returns this operator's message for the run's phase, nil if none is expected. After an error it sits the run out.
func (o *Operator) Say(r *Run) ([]byte, error) {
	place := r.Place(o.Address)
	if !r.Expects(place, r.Phase) {
		return nil, nil
	}
	m, nodes := Message{Run: r.ID, Phase: r.Phase, From: uint8(place)}, r.nodes()
	for _, part := range r.partsOf(place) {
		said, key, err := o.play(r, nodes, part)
		if err != nil {
			return nil, fmt.Errorf("phase %q, part %d: %w", r.Phase, part, err)
		}
		m.Parts, m.Key = append(m.Parts, said), key
	}
	return o.sign(m)
}

func (o *Operator) sign(m Message) (_ []byte, err error) {
	if m.Signature, err = o.key.Sign(m.signed()); err != nil {
		return nil, err
	}
	return encode(&m), nil
}

// play takes a part through the run from its beginning, and returns what it says in the present phase.
func (o *Operator) play(r *Run, nodes []dkg.Node, part uint8) (said, key []byte, err error) {
	if o, err = o.asJoined(r, part); err != nil {
		return nil, nil, err
	}
	joining := o.secrets("join", r.ID, part, nil)
	own := joining.Scalar().Pick(nil)
	if r.Phase == Join {
		proof, err := schnorr.Sign(joining, own, r.proofText(Join, uint32(part)))
		return append(p256.Base(scalarOf(own)).Bytes(), proof...), nil, err
	}
	cfg := o.config(r, nodes, part, own)
	g, err := dkg.NewDistKeyHandler(cfg)
	if err != nil {
		return nil, nil, err
	}
	if r.Before == nil || cfg.Share != nil {
		if said, err = o.deal(r, g, cfg, part); err != nil {
			return nil, nil, err
		}
	}
	if r.Phase == Deal {
		return said, nil, nil
	}
	complaints, err := g.ProcessDeals(r.deals(nodes))
	if err != nil || r.Phase == Complain {
		return writeComplaints(complaints), nil, err
	}
	result, justification, err := g.ProcessResponses(r.complaints(nodes))
	if err != nil || r.Phase == Justify {
		return writeJustification(justification), nil, err
	}
	if result == nil {
		if result, err = g.ProcessJustifications(r.justifications(nodes)); err != nil {
			return nil, nil, err
		}
	}
	key = writePoints(result.Key.Commits)
	return o.wrap(r.ID, part, key, scalarOf(result.Key.Share.V).Bytes()), key, nil
}

func (o *Operator) dealing(r *Run, part uint8) suite {
	return o.secrets("deal", r.ID, part, encode(r.in(Join)))
}

func (o *Operator) deal(r *Run, g *dkg.DistKeyGenerator, cfg *dkg.Config, part uint8) ([]byte, error) {
	deal, err := g.Deals()
	if err != nil {
		return nil, err
	}
	secret := o.dealing(r, part).Scalar().Pick(nil) // kyber does not give it out. It is the first thing that it draws
	if cfg.Share != nil {
		secret = cfg.Share.Share.V
	}
	proof, err := schnorr.Sign(o.secrets("proof", r.ID, part, scalarOf(secret).Bytes()), secret, r.proofText(Deal, uint32(part)))
	return r.writeDeal(deal, proof), err
}

func (o *Operator) config(r *Run, nodes []dkg.Node, part uint8, own kyber.Scalar) *dkg.Config {
	s := o.dealing(r, part)
	// kyber's signatures are not sent: a message has the operator's.
	cfg := &dkg.Config{Suite: s, Longterm: own, NewNodes: nodes, Threshold: int(r.Threshold), Nonce: r.ID[:], Auth: schnorr.NewScheme(s)}
	if r.Before == nil {
		return cfg
	}
	cfg.OldNodes, cfg.OldThreshold, cfg.PublicCoeffs = r.dealers(nodes), cfg.Threshold, readPoints(r.Before.Commitments)
	for _, p := range o.Parts(r.Before) {
		if p.Index == part {
			cfg.Share = &dkg.DistKeyShare{Commits: cfg.PublicCoeffs, Share: &share.PriShare{I: int(part), V: &scalar{v: p.Secret}}}
		}
	}
	return cfg
}
