// Package p256 has the group P-256 as values that are never changed. The arithmetic is that of Go's standard library,
// as filippo.io/nistec and filippo.io/bigmod export it. It takes constant time, unless a name says otherwise.
package p256

import (
	"crypto/elliptic"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"math/big"
	"slices"

	"filippo.io/bigmod"
	"filippo.io/nistec"
)

// Sizes of the encodings, in bytes: big-endian scalars, and compressed points (SEC 1).
const (
	ScalarSize = 32
	PointSize  = 33
	// WideSize is how many random bytes make a scalar without a bias.
	WideSize = 48
)

var (
	order = must(bigmod.NewModulus(elliptic.P256().Params().N.Bytes()))
	// half is 2 to the power of the bits in half of WideSize.
	half = must(bigmod.NewNat().SetBytes(append([]byte{1}, make([]byte, WideSize/2)...), order))
)

// must is for calls that only fail for sizes that the types here rule out.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Scalar is a number modulo the group's order. The zero value is 0.
type Scalar struct{ b [ScalarSize]byte }

// ParseScalar reads what Bytes wrote.
func ParseScalar(b []byte) (Scalar, error) {
	if _, err := bigmod.NewNat().SetBytes(b, order); err != nil || len(b) != ScalarSize {
		return Scalar{}, errors.New("not a scalar of P-256")
	}
	return Scalar{[ScalarSize]byte(b)}, nil
}

// Reduce returns a big-endian number modulo the order.
func Reduce(b []byte) Scalar {
	const part = WideSize / 2
	sum := nat(nil)
	for digit := range slices.Chunk(append(make([]byte, (part-len(b)%part)%part), b...), part) {
		sum.Mul(half, order).Add(nat(digit), order)
	}
	return scalar(sum)
}

// Int returns a small number as a scalar.
func Int(n uint64) (s Scalar) {
	binary.BigEndian.PutUint64(s.b[ScalarSize-8:], n)
	return s
}

func nat(b []byte) *bigmod.Nat    { return must(bigmod.NewNat().SetBytes(b, order)) }
func scalar(n *bigmod.Nat) Scalar { return Scalar{[ScalarSize]byte(n.Bytes(order))} }

func (s Scalar) Bytes() []byte       { return s.b[:] }
func (s Scalar) Equal(t Scalar) bool { return subtle.ConstantTimeCompare(s.b[:], t.b[:]) == 1 }
func (s Scalar) Add(t Scalar) Scalar { return scalar(nat(s.b[:]).Add(nat(t.b[:]), order)) }
func (s Scalar) Sub(t Scalar) Scalar { return scalar(nat(s.b[:]).Sub(nat(t.b[:]), order)) }
func (s Scalar) Mul(t Scalar) Scalar { return scalar(nat(s.b[:]).Mul(nat(t.b[:]), order)) }

// String keeps secrets out of logs.
func (Scalar) String() string { return "scalar" }

// InverseVarTime returns 1/s of a public scalar, and 0 for 0.
func (s Scalar) InverseVarTime() (inverse Scalar) {
	n := new(big.Int).SetBytes(s.b[:])
	n.ModInverse(n, elliptic.P256().Params().N)
	n.FillBytes(inverse.b[:])
	return inverse
}

// Point is an element of the group. The zero value is the neutral one.
type Point struct{ p *nistec.P256Point }

// ParsePoint reads what Bytes wrote. It refuses the neutral element.
func ParsePoint(b []byte) (Point, error) {
	p, err := nistec.NewP256Point().SetBytes(b)
	if err != nil || len(b) != PointSize {
		return Point{}, errors.New("not a compressed point of P-256")
	}
	return Point{p}, nil
}

// Base returns s times the generator.
func Base(s Scalar) Point { return Point{must(nistec.NewP256Point().ScalarBaseMult(s.b[:]))} }

func (p Point) value() *nistec.P256Point {
	if p.p == nil {
		return nistec.NewP256Point()
	}
	return p.p
}

// Bytes has PointSize bytes. They are zero for the neutral element.
func (p Point) Bytes() []byte {
	out := make([]byte, PointSize)
	copy(out, p.value().BytesCompressed())
	return out
}

func (p Point) Equal(q Point) bool { return p.Sub(q).p.IsInfinity() == 1 }
func (p Point) Add(q Point) Point  { return Point{nistec.NewP256Point().Add(p.value(), q.value())} }
func (p Point) Sub(q Point) Point  { return p.Add(Point{nistec.NewP256Point().Negate(q.value())}) }
func (p Point) Mul(s Scalar) Point {
	return Point{must(nistec.NewP256Point().ScalarMult(p.value(), s.b[:]))}
}

// MulVarTime multiplies with a public number. For a small one it is much faster than Mul.
func (p Point) MulVarTime(n *big.Int) Point {
	if n.Sign() < 0 {
		return Point{}.Sub(p).MulVarTime(new(big.Int).Neg(n))
	}
	sum := nistec.NewP256Point()
	for i := n.BitLen() - 1; i >= 0; i-- {
		if sum.Double(sum); n.Bit(i) == 1 {
			sum.Add(sum, p.value())
		}
	}
	return Point{sum}
}

// Table has a point's multiples for each byte of a scalar. It takes 768 KiB.
type Table [ScalarSize][256]nistec.P256Point

// NewTable makes the table of a point that is multiplied often.
func NewTable(p Point) *Table {
	t := new(Table)
	for i := ScalarSize - 1; i >= 0; i-- {
		sum := nistec.NewP256Point()
		for digit := range t[i] {
			t[i][digit].Set(sum)
			sum.Add(sum, p.value())
		}
		p = Point{sum}
	}
	return t
}

// MulVarTime multiplies the table's point with a public scalar.
func (t *Table) MulVarTime(s Scalar) Point {
	sum := nistec.NewP256Point()
	for i, digit := range s.b {
		sum.Add(sum, &t[i][digit])
	}
	return Point{sum}
}
