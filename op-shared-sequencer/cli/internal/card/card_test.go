package card

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAddressOfAFile(t *testing.T) {
	const address = "0x666986221E81F7785f1a8a0B7D5d364F457fcC73"
	path := filepath.Join(t.TempDir(), "card.json")
	for text, refusal := range map[string]string{
		`{"address": "` + address + `", "name": "a"}`: "",
		`{"address": "` + address + `",}`:             "cannot be read as JSON: invalid character '}'",
		`{"address": "0x66"}`:                         "cannot be read as JSON",
		`{"name": "a"}`:                               "has no address",
	} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		got, err := Address(path)
		if refusal != "" {
			require.ErrorContains(t, err, path+" "+refusal)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, address, got.Hex())
	}
}
