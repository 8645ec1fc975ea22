package agreed

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/vectors"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// recoder decodes data, and encodes the value.
type recoder func(data []byte) ([]byte, error)

func recode[T interface{ Encode() []byte }](decode func([]byte) (T, error)) recoder {
	return func(data []byte) ([]byte, error) {
		v, err := decode(data)
		if err != nil {
			return nil, err
		}
		return v.Encode(), nil
	}
}

func recodeRLP[T any](data []byte) ([]byte, error) {
	v := new(T)
	if err := rlp.DecodeBytes(data, v); err != nil {
		return nil, err
	}
	return rlp.EncodeToBytes(v)
}

// recoders are by the types of the specification's vectors.
var recoders = map[string]recoder{
	"Bundle":          recode(sequence.DecodeBundle),
	"Subblock":        recode(sequence.DecodeSubblock),
	"SignedChange":    recode(operators.DecodeSignedChange),
	"Set":             recode(operators.DecodeSet),
	"Evidence":        recode(operators.DecodeEvidence),
	"registry update": recode(operators.DecodeUpdate),
	"Envelope":        recode(envelope.Decode),
	"LaneState":       recode(lane.DecodeState),
	"Frames":          recode(protocol.DecodeFrames),
	"Announcement":    recode(protocol.DecodeAnnouncement),
	"LaneVote":        recodeRLP[lane.Vote],
	"KeygenMessage":   recodeRLP[keygen.Message],
	"SignedSubblock": recode(func(data []byte) (*operators.SignedSubblock, error) {
		return operators.DecodeSignedSubblock(data, operators.DefaultLimits)
	}),
	"vote extension": func(data []byte) ([]byte, error) {
		e, err := DecodeExtension(data, protocol.V1)
		return e.Encode(protocol.V1), err
	},
	"statement": func(data []byte) ([]byte, error) {
		s, err := certify.Decode(data)
		if err != nil {
			return nil, err
		}
		return s.Encode()
	},
}

// respell changes one item of RLP data, at any depth, in a way that a careless decoder would not notice.
func respell(rng *rand.Rand, data []byte) []byte {
	var items [][]byte
	rest := data
	for len(rest) > 0 {
		_, _, next, err := rlp.Split(rest)
		if err != nil {
			break
		}
		items = append(items, rest[:len(rest)-len(next)])
		rest = next
	}
	empty := [][]byte{rlp.EmptyString, rlp.EmptyList, append([]byte{0x80 + 20}, make([]byte, 20)...), append([]byte{0x80 + 32}, make([]byte, 32)...)}[rng.IntN(4)]
	if len(items) == 0 || rng.IntN(4) == 0 {
		return slices.Concat(data, empty)
	}
	i := rng.IntN(len(items))
	kind, content, _, _ := rlp.Split(items[i])
	switch choice := rng.IntN(8); {
	case choice == 0:
		items[i] = empty
	case choice == 1:
		items[i] = nil
	case choice == 2:
		items[i] = slices.Concat(items[i], items[i])
	case kind == rlp.List:
		items[i], _ = rlp.EncodeToBytes([]rlp.RawValue{respell(rng, content)})
	case choice == 3: // a length with a leading zero
		items[i] = append([]byte{0xba, 0, byte(len(content) >> 8), byte(len(content))}, content...)
	case choice == 4:
		items[i], _ = rlp.EncodeToBytes(append([]byte{0}, content...))
	default:
		items[i], _ = rlp.EncodeToBytes(append(slices.Clone(content), 0))
	}
	return append(slices.Concat(items...), rest...)
}

// What operators hash, sign, deduplicate or store has one encoding: a decoder refuses all others.
func TestOneEncoding(t *testing.T) {
	t.Parallel()
	statement, err := (&certify.State{}).Encode()
	require.NoError(t, err)
	samples := map[string][][]byte{"statement": {statement}}
	for _, file := range []string{"bundles", "consensus", "endings2", "intents2", "lane", "lane2", "logs2", "registry2", "roots3", "set", "signatures", "subblocks", "sync3", "version2"} {
		for _, v := range vectors.Load(t, file+".json") {
			samples[v.Type] = append(samples[v.Type], v.Encoding)
		}
	}
	for name, again := range recoders {
		t.Run(name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(uint64(testflags.Seed(t, 1)), 0))
			taken := 0
			for range 10000 {
				data := samples[name][rng.IntN(len(samples[name]))]
				for range rng.IntN(3) {
					data = respell(rng, data)
				}
				if encoded, err := again(data); err == nil {
					require.Equal(t, string(data), string(encoded))
					taken++
				}
			}
			require.Positive(t, taken)
		})
	}
}
