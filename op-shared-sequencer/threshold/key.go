package threshold

import (
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

// Key is what is public of a key that is split: the commitments to the coefficients of a polynomial. The secret key is
// the polynomial's value at 0, and part i is its value at i+1.
type Key struct {
	commitments []p256.Point
	public      []byte
}

// ParseKey reads commitments, one after the other. The first is the public key.
func ParseKey(commitments []byte) (*Key, error) {
	if len(commitments) == 0 {
		return nil, errors.New("a key without commitments")
	}
	k := new(Key)
	for b := range slices.Chunk(commitments, p256.PointSize) {
		p, err := p256.ParsePoint(b)
		if err != nil {
			return nil, fmt.Errorf("commitment %d of the key: %w", len(k.commitments), err)
		}
		k.commitments = append(k.commitments, p)
	}
	k.public = k.Public().Bytes()
	return k, nil
}

// Public is what senders encrypt to.
func (k *Key) Public() p256.Point { return k.commitments[0] }

// Threshold is how many shares open a ciphertext.
func (k *Key) Threshold() int { return len(k.commitments) }

// Part is a secret part of a key.
type Part struct {
	Index  uint8
	Secret p256.Scalar
}

// Has says whether a part is of this key.
func (k *Key) Has(p Part) bool { return k.publicPart(p.Index).Equal(p256.Base(p.Secret)) }

func (k *Key) publicPart(index uint8) (sum p256.Point) {
	for _, c := range slices.Backward(k.commitments) {
		sum = sum.MulVarTime(big.NewInt(int64(index) + 1)).Add(c)
	}
	return sum
}
