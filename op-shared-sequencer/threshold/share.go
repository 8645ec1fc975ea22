package threshold

import (
	"errors"
	"fmt"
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
	cl := claim{"share", [][]byte{u}, p256.Base(p.Secret), c.u, c.u.Mul(p.Secret)}
	return Share(slices.Concat([]byte{p.Index}, cl.second.Bytes(), cl.prove(p.Secret, hashToScalar("nonce", p.Secret.Bytes(), u))))
}

// CheckShare says whether a share was made for this ciphertext, with the part that it names.
func (c *Ciphertext) CheckShare(s Share) bool {
	p, err := s.point()
	cl := claim{"share", [][]byte{c.u.Bytes()}, c.key.publicPart(s.Index()), c.u, p}
	return err == nil && cl.proven(s[1+p256.PointSize:])
}

// Combine returns the message from as many shares as the key's threshold, of different parts. They need not have been
// checked: whatever they are, there is either one message or ErrNoMessage for a ciphertext, never both. Errors:
// ErrShares, ErrNoMessage.
func (c *Ciphertext) Combine(shares []Share) ([]byte, error) {
	if len(shares) != c.key.Threshold() {
		return nil, fmt.Errorf("%w: %d, expected %d", ErrShares, len(shares), c.key.Threshold())
	}
	var sum p256.Point
	var seen [256]bool
	for i, s := range shares {
		p, err := s.point()
		if err != nil || seen[s.Index()] {
			return nil, fmt.Errorf("%w: that of part %d is no point, or comes twice", ErrShares, s.Index())
		}
		seen[s.Index()] = true
		sum = sum.Add(p.Mul(lagrange(shares, i)))
	}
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

// lagrange returns the factor of a share in the polynomial's value at 0.
func lagrange(shares []Share, of int) p256.Scalar {
	x := func(i int) p256.Scalar { return p256.Int(uint64(shares[i].Index()) + 1) }
	above, below := p256.Int(1), p256.Int(1)
	for i := range shares {
		if i != of {
			above, below = above.Mul(x(i)), below.Mul(x(i).Sub(x(of)))
		}
	}
	return above.Mul(below.InverseVarTime())
}
