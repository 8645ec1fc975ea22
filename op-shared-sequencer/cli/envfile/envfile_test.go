package envfile

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func file(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "env")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestValuesStayText(t *testing.T) {
	for _, value := range []string{"", "901,902", "https://l1/?a=1&b=$HOME#c", " it's `id` $(id) \"\\ ", "a\nB=c", "~/größe"} {
		path := file(t, "A="+Quote(value)+"\n")
		got, err := Read(path)
		require.NoError(t, err)
		require.Equal(t, map[string]string{"A": value}, got)
		out, err := exec.Command("sh", "-c", `. "$0" && printf %s "$A"`, path).Output()
		require.NoError(t, err)
		require.Equal(t, value, string(out))
	}
}

func TestAsPeopleSaveIt(t *testing.T) {
	got, err := Read(file(t, "\ufeff# it's mine\r\nA=0\r\n A = 1 \r\n;B=2\nC=a,\\\nb\nD=it's # kept\nE=\nF=\"a\\b\""))
	require.NoError(t, err)
	require.Equal(t, map[string]string{"A": "1", "C": "a,b", "D": "it's # kept", "E": "", "F": `a\b`}, got)
	for text, want := range map[string]string{
		"A=1\n\nexport B=2": `line 3: expected NAME=value`, "A=\"1\nB=2": `line 1: " is not closed`,
		"\ufeffA=1": "byte-order mark", "\xff\xfeA\x00": "UTF-16", "A=gr\xf6": "UTF-8",
		"A=a,\\\r\nb\r\n": "line 2: a backslash before CRLF", "# old Mac\rA=1\rB": "line 3: expected NAME=value",
	} {
		_, err := Read(file(t, text))
		require.ErrorContains(t, err, want)
	}
}

func TestChangesKeepTheRest(t *testing.T) {
	f, err := Parse("# mine\r\nA = \"1\"\r\n\r\nB=2\r\nC=3\r\nC=4\r\nD=5")
	require.NoError(t, err)
	f.Set("A", "1")
	f.Set("B", "b b")
	f.Unset("C")
	f.Set("E", "6")
	require.Equal(t, "# mine\r\nA = \"1\"\r\n\r\nB='b b'\r\nD=5\r\nE=6\r\n", f.String())
}

// Whatever is accepted is written back as it was, and a change of one variable changes no other.
func TestRandomFiles(t *testing.T) {
	pieces := []string{"A=", "B=", "\nC=", "x", " ", "#", "'", `"`, `\`, "\n", "\r\n", "\r"}
	rng := rand.New(rand.NewPCG(1, 2))
	accepted := 0
	for range 5000 {
		text := "A="
		for range rng.IntN(10) {
			text += pieces[rng.IntN(len(pieces))]
		}
		f, err := Parse(text)
		if err != nil {
			continue
		}
		accepted++
		require.Equal(t, text, f.String())
		want := f.Values()
		want["B"] = "it's new"
		delete(want, "C")
		f.Set("B", want["B"])
		f.Unset("C")
		f, err = Parse(f.String())
		require.NoError(t, err, "%q", text)
		require.Equal(t, want, f.Values(), "%q", text)
	}
	require.Greater(t, accepted, 1000)
}
