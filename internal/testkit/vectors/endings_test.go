package vectors

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestSpecEndings(t *testing.T) {
	b := must(sequence.DecodeBundle(First(t, "bundles.json", "Bundle").Encoding))
	tag := sequence.TagOf(b.Hash())
	made := []Vector{{
		Type: "submission", Name: "at height 9", Encoding: sequence.Submission{Height: 9, Bundle: b}.Encode(),
		Derived: Values{"height": {9}, "hash": b.Hash().Bytes(), "tag": tag[:]},
	}}
	subblock := func(name, breaks string, spoil func(*sequence.Subblock)) {
		sub := atVersion2(opening())
		sub.Steps = nil
		sub.Endings = []sequence.Ending{{Tag: tag, Kind: sequence.EndFailed, Why: []byte("opaque")}, {Tag: sequence.TagOf(common.Hash{1}), Kind: sequence.EndReplaced}}
		slices.SortFunc(sub.Endings, func(a, b sequence.Ending) int { return a.Tag.Cmp(b.Tag) })
		spoil(sub)
		v := Vector{Type: "Subblock", Name: name, Encoding: sub.Encode(), Breaks: breaks}
		read, err := sequence.DecodeSubblock(v.Encoding)
		require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		if err == nil {
			v.Value = Fields(read)
			v.Derived = Values{"hash": read.Hash().Bytes()}
		}
		made = append(made, v)
	}
	subblock("with endings", "", func(*sequence.Subblock) {})
	subblock("an empty list of endings", "E", func(s *sequence.Subblock) { s.Endings = s.Endings[:0] })
	subblock("endings in version 1", "S12", func(s *sequence.Subblock) { s.Version = 0 })
	subblock("an ending twice", "S12", func(s *sequence.Subblock) { s.Endings[1] = s.Endings[0] })
	subblock("an ending of kind 0", "S12", func(s *sequence.Subblock) { s.Endings[0].Kind = 0 })
	subblock("an ending of kind 4", "S12", func(s *sequence.Subblock) { s.Endings[0].Kind = 4 })
	Require(t, "endings2.json", made)
}

// Vectors of these would be too long.
func TestLimitsOfEndings(t *testing.T) {
	sub := atVersion2(opening())
	for i := range sequence.MaxEndings + 1 {
		sub.Endings = append(sub.Endings, sequence.Ending{Tag: sequence.Tag{byte(i >> 8), byte(i)}, Kind: sequence.EndFailed, Why: make([]byte, 64)})
	}
	require.ErrorContains(t, sub.Check(), "1025 endings")
	sub.Endings = sub.Endings[1:]
	require.NoError(t, sub.Check())
	sub.Endings[0].Why = make([]byte, 65)
	require.ErrorContains(t, sub.Check(), "65537 bytes of reasons")
}
