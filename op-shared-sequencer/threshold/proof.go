package threshold

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

const proofSize = 2 * p256.ScalarSize

// claim says that first = x·G and second = x·base for one x. Its proof is Chaum and Pedersen's.
type claim struct {
	purpose string
	context [][]byte // must determine base
	first   p256.Point
	base    func(p256.Scalar) p256.Point // multiplies; for prove in constant time
	second  p256.Point
}

func (c *claim) challenge(w, w2 p256.Point) p256.Scalar {
	return hashToScalar(c.purpose, slices.Concat(c.context, [][]byte{c.first.Bytes(), w.Bytes(), c.second.Bytes(), w2.Bytes()})...)
}

// prove returns e ‖ f. The nonce is secret, and serves no other claim.
func (c *claim) prove(x, nonce p256.Scalar) []byte {
	e := c.challenge(p256.Base(nonce), c.base(nonce))
	return slices.Concat(e.Bytes(), nonce.Add(x.Mul(e)).Bytes())
}

func (c *claim) proven(proof []byte) bool {
	e, err := p256.ParseScalar(proof[:p256.ScalarSize])
	f, err2 := p256.ParseScalar(proof[p256.ScalarSize:])
	return err == nil && err2 == nil && e.Equal(c.challenge(p256.Base(f).Sub(c.first.Mul(e)), c.base(f).Sub(c.second.Mul(e))))
}
