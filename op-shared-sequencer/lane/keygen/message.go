package keygen

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

// Message is what a member says in a phase.
type Message struct {
	Run       common.Hash
	Phase     Phase
	From      uint8    // the member's place
	Parts     [][]byte // about each of its parts
	Key       []byte   // with Confirm: the commitments
	Signature []byte   // with the operator key
}

const (
	proofSize = p256.PointSize + p256.ScalarSize // a Schnorr signature
	joinSize  = p256.PointSize + proofSize
	dealSize  = p256.PointSize + p256.ScalarSize + 16 // a value under kyber's ECIES
	// MaxMessageBytes is above the length of every message.
	MaxMessageBytes = MaxParts * MaxParts * 128
)

func (m Message) signed() []byte {
	m.Signature = nil
	return slices.Concat([]byte("op-shared-sequencer/keygen/1"), encode(&m))
}

// dealBytes is the length of a part's deal, the longest thing said about one.
func (c *Committee) dealBytes() int {
	return proofSize + int(c.Threshold)*p256.PointSize + len(c.Owners)*dealSize
}

// MessageBytes is above the length of every member's message.
func (c *Committee) MessageBytes() int { return 256 + (len(c.Owners)+1)*(c.dealBytes()+3) }

// Read decodes a message of a run, and checks its size and signature. expected says whether it is the time for it. What
// it says is left to the operators, to whom nonsense is the same as silence.
func (c *Committee) Read(run common.Hash, expected func(member int, p Phase) bool, data []byte) (m Message, _ error) {
	if len(data) > MaxMessageBytes || rlp.DecodeBytes(data, &m) != nil || int(m.From) >= len(c.Members) {
		return m, errors.New("not a member's message about a key")
	}
	from := c.Members[m.From].Address
	if m.Run != run || !expected(int(m.From), m.Phase) {
		return m, fmt.Errorf("the message %q of %s is not expected now", m.Phase, from)
	}
	keySize := int(c.Threshold) * p256.PointSize
	limit := c.dealBytes()
	if m.Phase == Confirm { // it is kept for as long as the key
		limit = p256.ScalarSize
	}
	if len(m.Key) > keySize || !c.fits(m.From, m.Parts) || slices.ContainsFunc(m.Parts, func(p []byte) bool { return len(p) > limit }) {
		return m, fmt.Errorf("the message %q of %s has the wrong size", m.Phase, from)
	}
	if key, err := crypto.SigToPub(crypto.Keccak256(m.signed()), m.Signature); err != nil || crypto.PubkeyToAddress(*key) != from {
		return m, fmt.Errorf("the message %q is not signed by %s", m.Phase, from)
	}
	return m, nil
}

func encode(v any) []byte {
	enc, err := rlp.EncodeToBytes(v)
	if err != nil { // every field has an RLP form
		panic(err)
	}
	return enc
}
