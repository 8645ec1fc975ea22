package chainkind

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParse(t *testing.T) {
	want := List{Kinds: map[uint64]Kind{901: {AltDA: Generic}, 902: {AltDA: Keccak, GasToken: true}}, BlockTimes: map[uint64]uint64{903: 5}}
	for _, text := range []string{Example, " 903 = 5s, 902=Gas-Token, 901=Alt-DA, 902 = alt-da-keccak,"} {
		got, err := Parse(text)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for text, cause := range map[string]string{
		"alt-da":                   `"alt-da" is no chain ID`,
		"901":                      `chain 901: "" is neither a kind`,
		"901=plasma":               `"plasma" is neither a kind`,
		"901=5":                    `"5" is neither a kind nor a block time`,
		"901=500ms":                "whole seconds",
		"901=0s":                   "whole seconds",
		"901=2s,901=3s":            "second block time",
		"901=alt-da+alt-da-keccak": "second type of commitments",
	} {
		_, err := Parse(text)
		require.ErrorContains(t, err, cause, text)
		require.ErrorContains(t, err, Example, text)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(Example)
	f.Fuzz(func(t *testing.T, text string) {
		list, _ := Parse(text)
		for id, kind := range list.Kinds {
			again, err := Parse(fmt.Sprintf("%d=%s", id, kind))
			require.NoError(t, err)
			require.Equal(t, kind, again.Kinds[id])
		}
	})
}
