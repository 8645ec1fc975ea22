package abis

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const oneFunction = `[{"type": "function", "name": "get"}]`

func folderWith(t *testing.T, text string) string {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "T.json"), []byte(text), 0o600))
	return dir
}

func TestEncodings(t *testing.T) {
	spaced := strings.Join(strings.Split(oneFunction, ""), "\x00")
	for name, text := range map[string]string{
		"UTF-8 with a mark":    "\ufeff" + oneFunction,
		"UTF-16LE with a mark": "\xff\xfe" + spaced + "\x00",
		"UTF-16BE with a mark": "\xfe\xff\x00" + spaced,
		"UTF-16LE":             spaced + "\x00",
		"UTF-16BE":             "\x00" + spaced,
	} {
		s, err := Read(folderWith(t, text))
		require.NoError(t, err, name)
		require.Len(t, s.functions, 1, name)
	}
	_, err := Read(folderWith(t, "\xff\xfe\x00\x00[\x00\x00\x00"))
	require.ErrorContains(t, err, "T.json: it is in UTF-32")
}

func TestSymlinks(t *testing.T) {
	elsewhere := folderWith(t, oneFunction)
	for name, target := range map[string]string{"file.json": filepath.Join(elsewhere, "T.json"), "folder": elsewhere} {
		dir := t.TempDir()
		for link, to := range map[string]string{name: target, "cycle": ".", ".#lock.json": "nowhere"} {
			require.NoError(t, os.Symlink(to, filepath.Join(dir, link)))
		}
		s, err := Read(dir)
		require.NoError(t, err, name)
		require.Len(t, s.functions, 1, name)
	}
}
