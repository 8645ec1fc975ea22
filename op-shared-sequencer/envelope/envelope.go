// Package envelope is the form in which an encrypted bundle travels: what everybody may read of it, its ciphertext, and
// its sender's signature. It does no I/O.
package envelope

import (
	"bytes"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"slices"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/strictsig"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

// Limits of an envelope. They are part of the rules: operators with other ones disagree.
const (
	// MinBytes and MaxBytes bound an encoded bundle after it is padded with zeros to a power of two.
	MinBytes = 512
	MaxBytes = 32 << 10
	// MaxEncoded is above the length of every envelope.
	MaxEncoded = MaxBytes + 1024
	// MaxItems bounds the items of the bundle, and so its chains.
	MaxItems = 32
	// The gas of an envelope is a multiple of GasStep, up to MaxGas.
	GasStep = 100_000
	MaxGas  = 8_000_000
	// RelayGas is what each message counts, and may use, that a relay step of the bundle executes.
	RelayGas = 1_000_000
	// MaxRelayBytes bounds the data of these messages together.
	MaxRelayBytes = 16 << 10
	// MaxConditionCost bounds the cost of the bundle's conditions.
	MaxConditionCost = 10
)

// ErrMalformed wraps every reason why an envelope is not well formed.
var ErrMalformed = errors.New("malformed envelope")

// Header is what everybody may read. Its RLP is the label of the ciphertext, so nobody can change it.
type Header struct {
	Set    common.Hash    // the ID of the set of operators
	Epoch  uint64         // of the key
	Sender common.Address // whose limits it counts against. It need not have signed any of the transactions
	Bundle common.Hash    // the bundle's hash, under which it has its status
	Chains []uint64       // the bundle's, ascending
	Gas    uint64         // at least the gas limits of the bundle's transactions, and RelayGas for each message
	Expiry uint64         // the bundle's last slot
}

// Label returns the label of the ciphertext.
func (h *Header) Label() []byte { return encode(h) }

// Envelope is an encrypted bundle. Its encoding is the RLP of the fields in their order.
type Envelope struct {
	Header
	Ciphertext []byte
	// Signature is the sender's, over Text as a personal message (EIP-191): r ‖ s ‖ v, with a low s, and 27 or 28 as v.
	Signature [crypto.SignatureLength]byte
}

// Seal encrypts an encoded bundle to a public key, and signs. It sets the header's sender, sorts its chains, and rounds
// its gas up.
func Seal(random io.Reader, publicKey []byte, h Header, bundle []byte, sender *ecdsa.PrivateKey) (*Envelope, error) {
	key, err := p256.ParsePoint(publicKey)
	if err != nil {
		return nil, fmt.Errorf("the encryption key: %w", err)
	}
	if len(bundle) > MaxBytes {
		return nil, fmt.Errorf("the bundle has %d bytes, an encrypted one may have %d", len(bundle), MaxBytes)
	}
	if h.Gas > MaxGas {
		return nil, fmt.Errorf("the bundle needs %d gas, an encrypted one may have %d: lower the gas limits of its transactions", h.Gas, MaxGas)
	}
	h.Sender, h.Chains = crypto.PubkeyToAddress(sender.PublicKey), slices.Sorted(slices.Values(h.Chains))
	h.Gas = (h.Gas + GasStep - 1) / GasStep * GasStep
	message := make([]byte, padded(len(bundle)))
	copy(message, bundle)
	e := &Envelope{Header: h}
	if e.Ciphertext, err = threshold.Encrypt(random, key, h.Label(), message); err != nil {
		return nil, err
	}
	if err := e.check(); err != nil {
		return nil, err
	}
	return e, e.Sign(sender)
}

func padded(size int) int { return 1 << bits.Len(uint(max(size, MinBytes)-1)) }

// Unpad returns the encoded bundle in the message of a ciphertext.
func Unpad(message []byte) ([]byte, error) {
	_, rest, err := rlp.SplitList(message)
	if err != nil || len(bytes.TrimLeft(rest, "\x00")) > 0 {
		return nil, errors.New("expected a bundle in RLP, and zeros after it")
	}
	return message[:len(message)-len(rest)], nil
}

// ID identifies the envelope: keccak256(label ‖ ciphertext).
func (e *Envelope) ID() common.Hash { return crypto.Keccak256Hash(e.Label(), e.Ciphertext) }

// Text is what the sender signs.
func (e *Envelope) Text() string { return "Encrypted bundle " + e.ID().Hex() }

// Sign sets the signature.
func (e *Envelope) Sign(sender *ecdsa.PrivateKey) error {
	signature, err := crypto.Sign(accounts.TextHash([]byte(e.Text())), sender)
	copy(e.Signature[:], signature)
	e.Signature[crypto.RecoveryIDOffset] += 27
	return err
}

// CheckSignature says whether the sender has signed.
func (e *Envelope) CheckSignature() error {
	if signer, err := strictsig.Recover(common.Hash(accounts.TextHash([]byte(e.Text()))), e.Signature[:]); err == nil && signer == e.Sender {
		return nil
	}
	return fmt.Errorf("%w: expected the signature of %s over %q", ErrMalformed, e.Sender, e.Text())
}

// Encode returns the only encoding.
func (e *Envelope) Encode() []byte { return encode(e) }

// Decode reads an envelope and checks its form and limits. It checks neither the signature nor the ciphertext.
func Decode(data []byte) (*Envelope, error) {
	if len(data) > MaxEncoded {
		return nil, fmt.Errorf("%w: %d bytes, expected at most %d", ErrMalformed, len(data), MaxEncoded)
	}
	e := new(Envelope)
	if rlp.DecodeBytes(data, e) != nil { // its error names types of this program
		return nil, fmt.Errorf("%w: expected the RLP of [header, ciphertext, signature]", ErrMalformed)
	}
	return e, e.check()
}

func (e *Envelope) check() error {
	switch size := len(e.Ciphertext) - threshold.Overhead; {
	case size != padded(size) || size > MaxBytes:
		return fmt.Errorf("%w: a ciphertext of %d bytes, expected %d more than a power of two from %d to %d", ErrMalformed, len(e.Ciphertext), threshold.Overhead, MinBytes, MaxBytes)
	case len(e.Chains) == 0 || len(e.Chains) > MaxItems || !strictlyAscending(e.Chains):
		return fmt.Errorf("%w: expected 1 to %d chains, ascending and each once", ErrMalformed, MaxItems)
	case e.Gas == 0 || e.Gas > MaxGas || e.Gas%GasStep != 0:
		return fmt.Errorf("%w: %d gas, expected a multiple of %d up to %d", ErrMalformed, e.Gas, GasStep, MaxGas)
	}
	return nil
}

func encode(v any) []byte {
	enc, err := rlp.EncodeToBytes(v)
	if err != nil { // every field has an RLP form
		panic(err)
	}
	return enc
}

func strictlyAscending(chains []uint64) bool {
	for i := 1; i < len(chains); i++ {
		if chains[i] <= chains[i-1] {
			return false
		}
	}
	return true
}
