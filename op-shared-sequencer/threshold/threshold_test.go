package threshold

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

var label = []byte("label")

// deal splits a key as a trusted dealer would.
func deal(t require.TestingT, seed byte, threshold, n int) (*Key, []Part) {
	var coefficients []p256.Scalar
	var commitments []byte
	for i := range threshold {
		coefficients = append(coefficients, hashToScalar("test", []byte{seed, byte(i)}))
		commitments = append(commitments, p256.Base(coefficients[i]).Bytes()...)
	}
	key, err := ParseKey(commitments)
	require.NoError(t, err)
	parts := make([]Part, n)
	for i := range parts {
		for _, c := range slices.Backward(coefficients) {
			parts[i] = Part{uint8(i), parts[i].Secret.Mul(p256.Int(uint64(i) + 1)).Add(c)}
		}
		require.True(t, key.Has(parts[i]))
	}
	return key, parts
}

func sealed(t require.TestingT, key *Key, message []byte) ([]byte, *Ciphertext) {
	data, err := Encrypt(bytes.NewReader(hash(seedSize, "test", message)), key.Public(), label, message)
	require.NoError(t, err)
	c, err := key.Check(label, data)
	require.NoError(t, err)
	return data, c
}

func sharesOf(c *Ciphertext, parts []Part) (out []Share) {
	for _, p := range parts {
		out = append(out, c.Share(p))
	}
	return out
}

func TestThresholdOpensAndFewerDoNot(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 10).Draw(t, "parts")
		need := rapid.IntRange(1, n).Draw(t, "threshold")
		key, parts := deal(t, rapid.Byte().Draw(t, "key"), need, n)
		message := rapid.SliceOf(rapid.Byte()).Draw(t, "message")
		data, c := sealed(t, key, message)
		require.Len(t, data, len(message)+Overhead)
		shares := sharesOf(c, rapid.Permutation(parts).Draw(t, "who")[:need])
		got, err := c.Combine(shares)
		require.NoError(t, err)
		require.Equal(t, string(message), string(got))
		require.True(t, c.CheckShare(shares[0]))
		if need == 1 {
			return
		}
		_, err = c.Combine(append(shares[1:], shares[1]))
		require.ErrorIs(t, err, ErrShares)
		// Not because they are counted: interpolation gives another point.
		c.key = &Key{key.commitments[:need-1], key.public}
		_, err = c.Combine(shares[1:])
		require.ErrorIs(t, err, ErrShares)
	})
}

func TestLargestThreshold(t *testing.T) {
	key, parts := deal(t, 1, 43, 64)
	_, c := sealed(t, key, []byte("buy"))
	got, err := c.Combine(sharesOf(c, slices.DeleteFunc(parts, func(p Part) bool { return p.Index%3 == 1 })))
	require.NoError(t, err)
	require.Equal(t, "buy", string(got))
}

func TestEveryChangeIsNoticed(t *testing.T) {
	key, parts := deal(t, 1, 2, 4)
	data, c := sealed(t, key, []byte("buy"))
	for i := range data {
		changed := bytes.Clone(data)
		changed[i] ^= 1
		_, err := key.Check(label, changed)
		require.ErrorIs(t, err, ErrCiphertext, "byte %d", i)
	}
	_, err := key.Check([]byte("another"), data)
	require.ErrorIs(t, err, ErrCiphertext)
	other, _ := deal(t, 2, 2, 4)
	_, err = other.Check(label, data)
	require.ErrorIs(t, err, ErrCiphertext)

	for i := range ShareSize {
		s := c.Share(parts[2])
		s[i] ^= 1
		require.False(t, c.CheckShare(s), "byte %d", i)
	}
	_, second := sealed(t, key, []byte("sell"))
	_, err = c.Combine(sharesOf(second, parts[:2]))
	require.ErrorIs(t, err, ErrShares)
}

// A sender and a leader together cannot choose, once they have read the others' bundles, whether a ciphertext opens.
func TestRubbishStaysRubbish(t *testing.T) {
	key, parts := deal(t, 1, 1, 1)
	seed, wrong := make([]byte, seedSize), p256.Base(p256.Int(5))
	r, data := hashToScalar("r", key.public, label, seed), masked(seed, "mask", wrong.Bytes())
	cl := claim{"ciphertext", [][]byte{key.public, label, data}, p256.Base(r), generator2.Mul, generator2.Mul(r)}
	for _, raw := range [][]byte{
		slices.Concat(cl.first.Bytes(), cl.second.Bytes(), cl.prove(r, p256.Int(9)), data), encrypt(p256.Int(7), seed, key.Public(), label, nil),
	} {
		c, err := key.Check(label, raw)
		require.NoError(t, err)
		shares := sharesOf(c, parts)
		_, err = c.Combine(shares)
		require.ErrorIs(t, err, ErrNoMessage)
		copy(shares[0][1:], wrong.Bytes())
		_, err = c.Combine(shares)
		require.ErrorIs(t, err, ErrShares)
	}
}

var update = flag.Bool("update", false, "write testdata/vectors.json")

// The SDK's tests check the same vectors, with another implementation.
func TestVectors(t *testing.T) {
	var vectors []map[string]any
	for i, size := range []int{0, 3, 200} {
		key, parts := deal(t, byte(i), i+1, 4)
		message := hash(size, "message")
		data, c := sealed(t, key, message)
		var commitments, secrets, shares []hexutil.Bytes
		for _, p := range key.commitments {
			commitments = append(commitments, p.Bytes())
		}
		for n, s := range sharesOf(c, parts) {
			secrets, shares = append(secrets, parts[n].Secret.Bytes()), append(shares, s[:])
		}
		vectors = append(vectors, map[string]any{
			"commitments": commitments, "parts": secrets, "shares": shares, "label": hexutil.Bytes(label), "message": hexutil.Bytes(message),
			"seed": hexutil.Bytes(hash(seedSize, "test", message)), "ciphertext": hexutil.Bytes(data),
		})
	}
	got, err := json.MarshalIndent(vectors, "", "  ")
	require.NoError(t, err)
	if *update {
		require.NoError(t, os.WriteFile("testdata/vectors.json", append(got, '\n'), 0o644))
	}
	want, err := os.ReadFile("testdata/vectors.json")
	require.NoError(t, err)
	require.JSONEq(t, string(want), string(got))
}

func FuzzDecoders(f *testing.F) {
	key, parts := deal(f, 1, 2, 4)
	data, c := sealed(f, key, []byte("buy"))
	right := c.Share(parts[1])
	f.Add(data)
	f.Add(right[:])
	f.Add(key.public)
	f.Fuzz(func(t *testing.T, in []byte) {
		_, err := key.Check(label, in)
		require.Equal(t, bytes.Equal(in, data), err == nil)
		if k, err := ParseKey(in); err == nil {
			require.Equal(t, in[:p256.PointSize], k.Public().Bytes())
		}
		var s Share
		copy(s[:], in)
		require.Equal(t, s == right, c.CheckShare(s))
		if message, err := c.Combine([]Share{c.Share(parts[0]), s}); err == nil {
			require.Equal(t, "buy", string(message))
		} else {
			require.ErrorIs(t, err, ErrShares)
		}
	})
}
