package keygen

import (
	"crypto/cipher"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"
	"math/big"

	"github.com/drand/kyber"
	"github.com/drand/kyber/share/dkg"
	"github.com/drand/kyber/xof/blake2xb"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

// suite is package p256 in kyber's terms: kyber's own P-256 computes with math/big, whose time depends on secrets.
// Everything that kyber draws comes from the suite's stream, so that an operator can do a run again after a restart.
type suite struct{ random cipher.Stream }

var _ dkg.Suite = suite{}

func newSuite(seed ...[]byte) suite { return suite{blake2xb.New(crypto.Keccak256(seed...))} }

func (suite) String() string                { return "P-256" }
func (suite) ScalarLen() int                { return p256.ScalarSize }
func (suite) PointLen() int                 { return p256.PointSize }
func (suite) Point() kyber.Point            { return new(point) }
func (suite) Hash() hash.Hash               { return sha256.New() }
func (suite) XOF(seed []byte) kyber.XOF     { return blake2xb.New(seed) }
func (s suite) Scalar() kyber.Scalar        { return &scalar{random: s.random} }
func (s suite) RandomStream() cipher.Stream { return s.random }

type scalar struct {
	v      p256.Scalar
	index  int64 // v, if it is the public place of a part; else 0
	random cipher.Stream
}

func scalarOf(s kyber.Scalar) p256.Scalar { return s.(*scalar).v }

func (s *scalar) set(v p256.Scalar) kyber.Scalar {
	s.v, s.index = v, 0
	return s
}

func (s *scalar) Equal(t kyber.Scalar) bool          { return s.v.Equal(scalarOf(t)) }
func (s *scalar) Set(a kyber.Scalar) kyber.Scalar    { return s.set(scalarOf(a)) }
func (s *scalar) Clone() kyber.Scalar                { return new(*s) }
func (s *scalar) Zero() kyber.Scalar                 { return s.set(p256.Int(0)) }
func (s *scalar) One() kyber.Scalar                  { return s.set(p256.Int(1)) }
func (s *scalar) Add(a, b kyber.Scalar) kyber.Scalar { return s.set(scalarOf(a).Add(scalarOf(b))) }
func (s *scalar) Sub(a, b kyber.Scalar) kyber.Scalar { return s.set(scalarOf(a).Sub(scalarOf(b))) }
func (s *scalar) Mul(a, b kyber.Scalar) kyber.Scalar { return s.set(scalarOf(a).Mul(scalarOf(b))) }
func (s *scalar) Neg(a kyber.Scalar) kyber.Scalar    { return s.Sub(new(scalar), a) }
func (s *scalar) Div(a, b kyber.Scalar) kyber.Scalar { return s.Mul(a, new(scalar).Inv(b)) }
func (s *scalar) SetBytes(b []byte) kyber.Scalar     { return s.set(p256.Reduce(b)) }
func (s *scalar) MarshalSize() int                   { return p256.ScalarSize }
func (s *scalar) MarshalBinary() ([]byte, error)     { return s.v.Bytes(), nil }
func (s *scalar) MarshalTo(w io.Writer) (int, error) { return w.Write(s.v.Bytes()) }

func (s *scalar) String() string                         { return s.v.String() }
func (s *scalar) UnmarshalFrom(r io.Reader) (int, error) { return read(r, s) }

// Inv is only called for places of parts, as is SetInt64.
func (s *scalar) Inv(a kyber.Scalar) kyber.Scalar { return s.set(scalarOf(a).InverseVarTime()) }

func (s *scalar) SetInt64(n int64) kyber.Scalar {
	s.v, s.index = p256.Int(uint64(n)), n
	return s
}

// Pick ignores its argument, which in some places of kyber is the system's randomness.
func (s *scalar) Pick(cipher.Stream) kyber.Scalar {
	b := make([]byte, p256.WideSize)
	s.random.XORKeyStream(b, b)
	return s.SetBytes(b)
}

func (s *scalar) UnmarshalBinary(b []byte) error {
	v, err := p256.ParseScalar(b)
	s.set(v)
	return err
}

type point struct{ v p256.Point }

func pointOf(p kyber.Point) p256.Point { return p.(*point).v }

func (p *point) set(v p256.Point) kyber.Point {
	p.v = v
	return p
}

func (p *point) Equal(q kyber.Point) bool           { return p.v.Equal(pointOf(q)) }
func (p *point) Set(q kyber.Point) kyber.Point      { return p.set(pointOf(q)) }
func (p *point) Clone() kyber.Point                 { return new(*p) }
func (p *point) Sub(a, b kyber.Point) kyber.Point   { return p.set(pointOf(a).Sub(pointOf(b))) }
func (p *point) Neg(a kyber.Point) kyber.Point      { return p.Sub(new(point), a) }
func (p *point) Pick(r cipher.Stream) kyber.Point   { return p.Mul(suite{r}.Scalar().Pick(r), nil) }
func (p *point) String() string                     { return hex.EncodeToString(p.v.Bytes()) }
func (p *point) Null() kyber.Point                  { return p.set(p256.Point{}) }
func (p *point) Base() kyber.Point                  { return p.set(p256.Base(p256.Int(1))) }
func (p *point) Add(a, b kyber.Point) kyber.Point   { return p.set(pointOf(a).Add(pointOf(b))) }
func (p *point) MarshalSize() int                   { return p256.PointSize }
func (p *point) MarshalBinary() ([]byte, error)     { return p.v.Bytes(), nil }
func (p *point) MarshalTo(w io.Writer) (int, error) { return w.Write(p.v.Bytes()) }

func (p *point) Mul(s kyber.Scalar, q kyber.Point) kyber.Point {
	if q == nil {
		return p.set(p256.Base(scalarOf(s)))
	}
	if index := s.(*scalar).index; index != 0 {
		return p.set(pointOf(q).MulVarTime(big.NewInt(index)))
	}
	return p.set(pointOf(q).Mul(scalarOf(s)))
}

func (p *point) UnmarshalBinary(b []byte) (err error) {
	p.v, err = p256.ParsePoint(b)
	return err
}

func (p *point) UnmarshalFrom(r io.Reader) (int, error) { return read(r, p) }

// A point has no room for data.
func (p *point) EmbedLen() int                               { return 0 }
func (p *point) Embed(_ []byte, r cipher.Stream) kyber.Point { return p.Pick(r) }
func (p *point) Data() ([]byte, error)                       { return nil, nil }

func read(r io.Reader, into kyber.Marshaling) (int, error) {
	b := make([]byte, into.MarshalSize())
	n, err := io.ReadFull(r, b)
	if err != nil {
		return n, err
	}
	return n, into.UnmarshalBinary(b)
}
