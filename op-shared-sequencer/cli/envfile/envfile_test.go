package envfile

import (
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
	} {
		_, err := Read(file(t, text))
		require.ErrorContains(t, err, want)
	}
}
