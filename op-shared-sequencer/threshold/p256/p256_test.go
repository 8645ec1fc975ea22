package p256

import (
	"bytes"
	"crypto/ecdh"
	"crypto/elliptic"
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
)

// The arithmetic is that of math/big and crypto/ecdh.
func TestAgainstStandardLibrary(t *testing.T) {
	n, table := elliptic.P256().Params().N, NewTable(Base(Int(7)))
	rapid.Check(t, func(t *rapid.T) {
		draw := func() (Scalar, *big.Int) {
			b := rapid.SliceOfN(rapid.Byte(), 30, 70).Draw(t, "number")
			return Reduce(b), new(big.Int).SetBytes(b)
		}
		same := func(want *big.Int, got Scalar) {
			require.Equal(t, want.Mod(want, n).FillBytes(make([]byte, ScalarSize)), got.Bytes())
		}
		a, x := draw()
		b, y := draw()
		same(new(big.Int).Add(x, y), a.Add(b))
		same(new(big.Int).Sub(x, y), a.Sub(b))
		same(new(big.Int).Mul(x, y), a.Mul(b))
		if key, err := ecdh.P256().NewPrivateKey(a.Mul(b).Bytes()); err == nil {
			same(big.NewInt(1), a.Mul(a.InverseVarTime()))
			require.Equal(t, key.PublicKey().Bytes()[1:PointSize], Base(a).Mul(b).Bytes()[1:])
		}
		small := rapid.Uint64().Draw(t, "small")
		require.True(t, Base(a).MulVarTime(new(big.Int).SetUint64(small)).Equal(Base(a.Mul(Int(small)))))
		require.True(t, Base(a).MulVarTime(new(big.Int).Sub(x, y)).Equal(Base(a.Mul(a.Sub(b)))))
		require.True(t, table.MulVarTime(a).Equal(Base(a.Mul(Int(7)))))
		require.True(t, Base(a).Sub(Base(b)).Equal(Base(a.Sub(b))))
		require.Equal(t, a.Equal(b), Base(a).Equal(Base(b)))
	})
}

func TestOneEncoding(t *testing.T) {
	g := Base(Int(1))
	for _, b := range [][]byte{nil, {0}, Point{}.Bytes(), g.p.Bytes(), append([]byte{2}, bytes.Repeat([]byte{255}, 32)...)} {
		_, err := ParsePoint(b)
		require.Error(t, err, "%x", b)
	}
	for _, b := range [][]byte{nil, {1}, make([]byte, 33), elliptic.P256().Params().N.Bytes()} {
		_, err := ParseScalar(b)
		require.Error(t, err, "%x", b)
	}
	require.True(t, g.Sub(g).Equal(Point{}))
	require.False(t, g.Equal(Point{}))
}
