package threshold

import (
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

// ShareSize is the length of a share in bytes.
const ShareSize = 1 + p256.PointSize + proofSize

// Share is what a part x of a key gives towards one ciphertext: its index ‖ x·U ‖ a proof of that.
type Share [ShareSize]byte

// Index is that of the part.
func (s *Share) Index() uint8 { return s[0] }

func (s *Share) point() (p256.Point, error) { return p256.ParsePoint(s[1 : 1+p256.PointSize]) }

// Errors of Combine.
var (
	// ErrShares says that the shares are not the right ones. Others may open the ciphertext.
	ErrShares = errors.New("wrong shares")
	// ErrNoMessage says that the shares are right, and that the sender has made a ciphertext that does not open.
	ErrNoMessage = errors.New("the ciphertext does not open")
)

// Share makes the share of a part, the same each time.
func (c *Ciphertext) Share(p Part) Share {
	u := c.u.Bytes()
	cl := claim{"share", [][]byte{u}, p256.Base(p.Secret), c.u.Mul, c.u.Mul(p.Secret)}
	return Share(slices.Concat([]byte{p.Index}, cl.second.Bytes(), cl.prove(p.Secret, hashToScalar("nonce", p.Secret.Bytes(), u))))
}

// CheckShare says whether a share was made for this ciphertext, with the part that it names.
func (c *Ciphertext) CheckShare(s Share) bool {
	p, err := s.point()
	cl := claim{"share", [][]byte{c.u.Bytes()}, c.key.publicPart(s.Index()), c.u.Mul, p}
	return err == nil && cl.proven(s[1+p256.PointSize:])
}

// Combine returns the message from as many shares as the key's threshold, of different parts. They need not have been
// checked: whatever they are, there is either one message or ErrNoMessage for a ciphertext, never both. Errors:
// ErrShares, ErrNoMessage.
func (c *Ciphertext) Combine(shares []Share) ([]byte, error) {
	if len(shares) != c.key.Threshold() {
		return nil, fmt.Errorf("%w: %d, expected %d", ErrShares, len(shares), c.key.Threshold())
	}
	values := map[int64]p256.Point{}
	for _, s := range shares {
		p, err := s.point()
		x := int64(s.Index()) + 1
		if _, seen := values[x]; err != nil || seen {
			return nil, fmt.Errorf("%w: that of part %d is no point, or comes twice", ErrShares, s.Index())
		}
		values[x] = p
	}
	sum := atZero(values)
	seed := masked(c.data[:seedSize], "mask", sum.Bytes())
	// Without the second comparison, a sender could forge shares that open what the right ones do not.
	if r := hashToScalar("r", c.key.public, c.label, seed); p256.Base(r).Equal(c.u) && c.key.Public().Mul(r).Equal(sum) {
		return masked(c.data[seedSize:], "stream", seed), nil
	}
	for _, s := range shares {
		if !c.CheckShare(s) {
			return nil, fmt.Errorf("%w: that of part %d is forged", ErrShares, s.Index())
		}
	}
	return nil, ErrNoMessage
}

// atZero interpolates a polynomial from its values. Over their common denominator Lagrange's factors are small numbers, so it
// takes one full multiplication at most.
func atZero(values map[int64]p256.Point) (sum p256.Point) {
	factors, denominator := map[int64]*big.Rat{}, big.NewInt(1)
	for x := range values {
		above, below := big.NewInt(1), big.NewInt(1)
		for other := range values {
			if other != x {
				above.Mul(above, big.NewInt(other))
				below.Mul(below, big.NewInt(other-x))
			}
		}
		factors[x] = new(big.Rat).SetFrac(above, below)
		denominator.Mul(denominator, new(big.Rat).SetFrac(denominator, factors[x].Denom()).Denom()) // the least common multiple
	}
	for x, f := range factors {
		sum = sum.Add(values[x].MulVarTime(f.Mul(f, new(big.Rat).SetInt(denominator)).Num()))
	}
	if denominator.BitLen() == 1 {
		return sum
	}
	return sum.Mul(p256.Reduce(denominator.Bytes()).InverseVarTime())
}
