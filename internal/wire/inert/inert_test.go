package inert

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func TestWriter(t *testing.T) {
	for text, want := range map[string]string{
		"a\tb\nGrüße 日本 👩\u200d💻":   "a\tb\nGrüße 日本 👩\u200d💻",
		"\x1b]52;c;cm0=\a":          `\u001b]52;c;cm0=\u0007`,
		"failed\rok\b\x00\x7f":      `failed\u000dok\u0008\u0000\u007f`,
		"\u009b2J \u202etxt \u2028": `\u009b2J \u202etxt \u2028`,
		"\x9b2J":                    "\ufffd2J",
	} {
		var out strings.Builder
		fmt.Fprint(NewWriter(&out), text)
		require.Equal(t, want, out.String())
	}
	require.Equal(t, `a\u000ab\u0009c`, Line("a\nb\tc"))
}

func TestOnlyOwnSequencesPass(t *testing.T) {
	const red = "\r\x1b[31m"
	var out strings.Builder
	w := NewWriter(&out)
	fmt.Fprint(NewWriter(w), Own(w, red), red, Own(NewWriter(&out), red))
	require.Regexp(t, "^\r\x1b\\[31m[^\r\x1b]+$", out.String())
}

// However a text is cut into writes, nothing steers, and JSON keeps its value.
func TestRandomTexts(t *testing.T) {
	pieces := []string{"a", "ü", "日", "💻", "\n", "\x1b", "\r", "\x7f", "\u009b", "\u202e", "\xc2", "\x9b", "\xe2\x80", `\`, `"`}
	for _, seed := range testflags.Seeds(200) {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		inPieces := func(text string) string {
			var out strings.Builder
			for w := NewWriter(&out); text != ""; {
				n := 1 + random.IntN(min(4, len(text)))
				fmt.Fprint(w, text[:n])
				text = text[n:]
			}
			return out.String()
		}
		text := ""
		for range 20 {
			text += pieces[random.IntN(len(pieces))]
		}
		shown := inPieces(text + "\n")
		require.True(t, utf8.ValidString(shown), "seed %d", seed)
		require.False(t, strings.ContainsAny(shown, "\x1b\r\x7f\u009b\u202e"), "seed %d", seed)

		encoded, err := json.Marshal(text)
		require.NoError(t, err)
		require.JSONEq(t, string(encoded), inPieces(string(encoded)), "seed %d", seed)
	}
}
