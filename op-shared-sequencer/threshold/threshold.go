// Package threshold encrypts to a key that nobody has: it is split into parts, and it takes shares from some number
// of them to read one ciphertext. It does no I/O.
//
// The scheme is TDH2 (Shoup and Gennaro, "Securing Threshold Cryptosystems against Chosen Ciphertext Attack") on P-256.
// It encrypts a random seed, from which the stream comes that hides the message. With generators G and G2, the public
// key K, and a label L that is not secret:
//
//	r = Hs("r", K, L, seed)    s = Hs("s", K, L, seed, message)
//	U = r·G    U2 = r·G2    W = s·G    W2 = s·G2
//	data = (seed xor H("mask", r·K)) ‖ (message xor H("stream", seed))
//	e = Hs("ciphertext", K, L, data, U, W, U2, W2)    f = s + r·e
//	ciphertext = U ‖ U2 ‖ e ‖ f ‖ data
//
// (e, f) proves that the sender knows r. So nobody can derive a ciphertext from another's, or change its label, and have
// the original read that way.
//
// Unlike in the paper, r comes from the seed. So a ciphertext has one message at most, and who has found the seed sees
// that it is the right one. Proofs of shares then need checking only when a ciphertext does not open.
//
// The share of part i, with the secret x, is:
//
//	n = Hs("nonce", x, U)    e = Hs("share", U, x·G, n·G, x·U, n·U)    f = n + x·e
//	share = i ‖ x·U ‖ e ‖ f
//
// Points are compressed (33 bytes), scalars have 32 big-endian bytes, and i has one.
// H is SHAKE256 over its arguments, each after its length in four big-endian bytes. The first one has the prefix
// "op-shared-sequencer/threshold/1/". Hs is 48 bytes of H modulo the order. G2 is 0x02 ‖ H("generator", n) for the first
// byte n that gives a point.
package threshold

import (
	"cmp"
	"crypto/sha3"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

const (
	seedSize = 32
	// Overhead is how many bytes a ciphertext has more than its message.
	Overhead = 2*p256.PointSize + proofSize + seedSize
)

// ErrCiphertext says that bytes are not a ciphertext for the key and the label.
var ErrCiphertext = errors.New("invalid ciphertext")

func hash(size int, purpose string, parts ...[]byte) []byte {
	var in []byte
	for _, p := range append([][]byte{[]byte("op-shared-sequencer/threshold/1/" + purpose)}, parts...) {
		in = append(binary.BigEndian.AppendUint32(in, uint32(len(p))), p...)
	}
	return sha3.SumSHAKE256(in, size)
}

func hashToScalar(purpose string, parts ...[]byte) p256.Scalar {
	return p256.Reduce(hash(p256.WideSize, purpose, parts...))
}

// masked hides data under a secret, or brings it back.
func masked(data []byte, purpose string, secret []byte) []byte {
	out := hash(len(data), purpose, secret)
	subtle.XORBytes(out, out, data)
	return out
}

// generator2 is a point whose logarithm nobody knows.
var generator2 = func() p256.Point {
	for n := byte(0); ; n++ {
		if p, err := p256.ParsePoint(append([]byte{2}, hash(p256.PointSize-1, "generator", []byte{n})...)); err == nil {
			return p
		}
	}
}()

var table2 = sync.OnceValue(func() *p256.Table { return p256.NewTable(generator2) })

// Encrypt encrypts a message to a public key. It reads 32 random bytes.
func Encrypt(random io.Reader, key p256.Point, label, message []byte) ([]byte, error) {
	seed := make([]byte, seedSize)
	if _, err := io.ReadFull(random, seed); err != nil {
		return nil, fmt.Errorf("reading random bytes: %w", err)
	}
	return encrypt(hashToScalar("r", key.Bytes(), label, seed), seed, key, label, message), nil
}

func encrypt(r p256.Scalar, seed []byte, key p256.Point, label, message []byte) []byte {
	k := key.Bytes()
	data := append(masked(seed, "mask", key.Mul(r).Bytes()), masked(message, "stream", seed)...)
	c := claim{"ciphertext", [][]byte{k, label, data}, p256.Base(r), generator2.Mul, generator2.Mul(r)}
	return slices.Concat(c.first.Bytes(), c.second.Bytes(), c.prove(r, hashToScalar("s", k, label, seed, message)), data)
}

// Ciphertext is one that has passed Check. Shares can be made of no other.
type Ciphertext struct {
	key         *Key
	label, data []byte
	u           p256.Point
}

// Check reads a ciphertext, and checks that it was made for this key and label. Error: ErrCiphertext.
func (k *Key) Check(label, ciphertext []byte) (*Ciphertext, error) {
	if len(ciphertext) < Overhead {
		return nil, fmt.Errorf("%w: %d bytes, expected at least %d", ErrCiphertext, len(ciphertext), Overhead)
	}
	u, err := p256.ParsePoint(ciphertext[:p256.PointSize])
	u2, err2 := p256.ParsePoint(ciphertext[p256.PointSize : 2*p256.PointSize])
	if err := cmp.Or(err, err2); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCiphertext, err)
	}
	rest := ciphertext[2*p256.PointSize:]
	proof, data := rest[:proofSize], rest[proofSize:]
	if c := (claim{"ciphertext", [][]byte{k.public, label, data}, u, table2().MulVarTime, u2}); !c.proven(proof) {
		return nil, fmt.Errorf("%w: it was made for another key or label, or changed", ErrCiphertext)
	}
	return &Ciphertext{key: k, label: label, data: data, u: u}, nil
}
