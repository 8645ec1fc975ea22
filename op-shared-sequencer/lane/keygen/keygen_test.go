package keygen

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

func committee(t require.TestingT, powers ...uint64) (c Committee, ops []*Operator) {
	for i, p := range powers {
		ops = append(ops, NewOperator(crypto.ToECDSAUnsafe(crypto.Keccak256([]byte{byte(i)}))))
		c.Members = append(c.Members, Member{ops[i].Address, p})
	}
	c, err := Apportion(c.Members)
	require.NoError(t, err)
	return c, ops
}

func equal(n int) []uint64 { return slices.Repeat([]uint64{10}, n) }

func TestThresholds(t *testing.T) {
	for n, want := range map[int]uint64{1: 1, 2: 2, 3: 3, 4: 2, 5: 3, 6: 4, 7: 3, 10: 4, 64: 22} {
		c, _ := committee(t, equal(n)...)
		require.Equal(t, want, c.Threshold, "%d operators", n)
		require.Len(t, c.Owners, n)
	}
}

// Every coalition is tried.
func TestTwoThirdsHaveTheKeyAndNoThird(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		powers := rapid.SliceOfN(rapid.Uint64Range(1, rapid.SampledFrom([]uint64{3, 100, 1 << 56}).Draw(t, "most")), 1, 10).Draw(t, "powers")
		c, _ := committee(t, powers...)
		sum := func(coalition int) (power, parts uint64) {
			for i, p := range powers {
				if coalition>>i&1 == 1 {
					power, parts = power+p, parts+uint64(len(c.partsOf(i)))
				}
			}
			return power, parts
		}
		total, _ := sum(-1)
		var liars uint64
		for coalition := range 1 << len(powers) {
			if power, _ := sum(coalition); 3*power < total {
				liars = max(liars, power)
			}
		}
		for coalition := range 1 << len(powers) {
			power, parts := sum(coalition)
			if 3*power <= total {
				require.Less(t, parts, c.Threshold)
			}
			if 3*power > 2*total || total <= fewParts && power+2*liars >= total { // a quorum, or what is honest of one
				require.GreaterOrEqual(t, parts, c.Threshold)
			}
		}
	})
}

// play takes a run to its end. say may change a message, or keep it back.
func play(t require.TestingT, r *Run, ops []*Operator, say func(m *Message) bool) (key *Key) {
	for r != nil {
		var said []Message
		for _, o := range ops {
			if r.Age > 0 {
				break
			}
			data, _ := o.Say(r)
			require.LessOrEqual(t, len(data), r.MessageBytes())
			m, err := r.Read(r.ID, r.Expects, data)
			if err != nil || !say(&m) {
				continue
			}
			data, err = o.sign(m)
			require.NoError(t, err)
			if m, err = r.Read(r.ID, r.Expects, data); err == nil {
				said = append(said, m)
			}
		}
		r, key = r.After(said)
	}
	return key
}

func honest(*Message) bool { return true }

func requireParts(t require.TestingT, k *Key, ops ...*Operator) {
	require.NotNil(t, k)
	require.NoError(t, k.Check())
	key, err := threshold.ParseKey(k.Commitments)
	require.NoError(t, err)
	for _, o := range ops {
		require.Len(t, o.Parts(k), len(k.partsOf(k.Place(o.Address))))
		for _, p := range o.Parts(k) {
			require.True(t, key.Has(p))
			require.NotContains(t, string(encode(k)), string(p.Secret.Bytes()))
		}
	}
}

func TestMakesAKey(t *testing.T) {
	for _, powers := range [][]uint64{{1}, {1, 1}, equal(7), {3, 2, 1, 1}, {1000, 999, 998, 1}} {
		c, ops := committee(t, powers...)
		requireParts(t, play(t, &Run{Committee: c}, ops, honest), ops...)
	}
	c, ops := committee(t, equal(4)...)
	require.NotEqual(t, play(t, &Run{Committee: c}, ops, honest).Commitments, play(t, &Run{Committee: c, ID: common.Hash{1}}, ops, honest).Commitments)
	require.Nil(t, play(t, &Run{Committee: c}, ops[:2], honest), "half of the power makes no key")
}

// Whatever one of four says or leaves out, the others get a key, also when it is shared anew with one who had no part.
func TestLiar(t *testing.T) {
	c, ops := committee(t, equal(4)...)
	before := play(t, &Run{Committee: c}, ops[1:], honest)
	require.True(t, before.Expects(0, Ask))
	require.False(t, before.Expects(1, Ask))
	rapid.Check(t, func(t *rapid.T) {
		r := &Run{Committee: c, ID: common.Hash{1}, Before: rapid.SampledFrom([]*Key{nil, before}).Draw(t, "before")}
		liar, others := rapid.IntRange(0, 3).Draw(t, "liar"), []byte(nil)
		key := play(t, r, ops, func(m *Message) bool {
			if int(m.From) != liar {
				others = m.Parts[0]
				return true
			}
			switch p := m.Parts[0]; rapid.SampledFrom([]string{"truth", "truth", "byte", "other", "copy", "silence", "key"}).Draw(t, m.Phase.String()) {
			case "byte":
				if len(p) > 0 {
					p[len(p)-1-rapid.IntRange(0, len(p)-1).Draw(t, "at")] ^= 1
				}
			case "other": // as complaints, these are about honest dealers
				m.Parts[0] = rapid.SliceOf(rapid.ByteMax(5)).Draw(t, "bytes")
			case "copy":
				m.Parts[0] = others
			case "key":
				m.Key = before.Commitments
			case "silence":
				return false
			}
			return true
		})
		requireParts(t, key, slices.Delete(slices.Clone(ops), liar, liar+1)...)
		require.Equal(t, r.Before != nil, bytes.HasPrefix(key.Commitments, before.Commitments[:p256.PointSize]))
		require.NotEqual(t, before.Commitments, key.Commitments)
	})
}

// The last of two dealers adds D·(1 - x) to its commitments, so that the key becomes 42. The other's value, at x = 1, still fits.
func TestLastDealerCannotChooseTheKey(t *testing.T) {
	c, ops := committee(t, 1, 1)
	d, confirmed := p256.Base(p256.Int(42)), false
	play(t, &Run{Committee: c}, ops, func(m *Message) bool {
		if m.Phase == Deal {
			public := m.Parts[0][proofSize:][:2*p256.PointSize]
			own := readPoints(public)
			if d = d.Sub(pointOf(own[0])); m.From == 1 {
				copy(public, slices.Concat(pointOf(own[0]).Add(d).Bytes(), pointOf(own[1]).Sub(d).Bytes()))
			}
		}
		confirmed = confirmed || m.Phase == Confirm && m.From == 0
		return true
	})
	require.False(t, confirmed)
}

func FuzzRead(f *testing.F) {
	c, ops := committee(f, equal(4)...)
	r := &Run{Committee: c}
	right, err := ops[0].Say(r)
	require.NoError(f, err)
	want, err := r.Read(r.ID, r.Expects, right)
	require.NoError(f, err)
	forged, _ := ops[1].sign(Message{Parts: [][]byte{{1}}})
	old, _ := ops[0].Say(&Run{Committee: c, ID: common.Hash{1}})
	for _, seed := range [][]byte{right, forged, old} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		if m, err := r.Read(r.ID, r.Expects, in); err == nil {
			require.Equal(t, want.signed(), m.signed())
		}
	})
}

// BenchmarkRun prints one operator's processor time for a key.
func BenchmarkRun(b *testing.B) {
	for _, n := range []int{4, 10, 64} {
		b.Run(fmt.Sprintf("%d operators", n), func(b *testing.B) {
			c, ops := committee(b, equal(n)...)
			for b.Loop() {
				require.NotNil(b, play(b, &Run{Committee: c}, ops, honest))
			}
			b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N*n), "ms/operator")
		})
	}
}

func TestEncryptionKey(t *testing.T) {
	c, plain := committee(t, equal(4)...)
	own := func(o *Operator, seed byte) *Operator {
		return o.WithEncryptionKey(crypto.ToECDSAUnsafe(crypto.Keccak256([]byte{'e', seed})))
	}
	ops := []*Operator{own(plain[0], 0), plain[1], plain[2], own(plain[3], 3)}
	running := slices.Clone(ops)
	// After they have joined, one operator restarts with a key of its own, and another with the wrong one.
	first := play(t, &Run{Committee: c, ID: common.Hash{1}}, running, func(m *Message) bool {
		if m.Phase == Join && m.From == 3 {
			ops[1] = own(plain[1], 1)
			running[1] = ops[1]
			running[3] = own(plain[3], 4)
		}
		return true
	})
	requireParts(t, first, ops[:3]...)
	require.Len(t, first.Holders, 3)
	require.Empty(t, plain[0].Parts(first), "the operator key only signs")
	require.Empty(t, own(plain[0], 4).Parts(first))
	require.NotEmpty(t, plain[1].Parts(first), "it finishes the run as it began")

	again := play(t, &Run{Committee: c, ID: common.Hash{2}, Before: first}, ops, honest)
	requireParts(t, again, ops...)
	require.Empty(t, plain[1].Parts(again))
}
