package initcode

import (
	"archive/zip"
	"bytes"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/carried"
)

func TestCarriedContractNeedsNoCheckout(t *testing.T) {
	t.Chdir(t.TempDir())
	_, err := Find("A")
	require.ErrorIs(t, err, ErrNotCarried)

	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	require.NoError(t, w.AddFS(fstest.MapFS{"forge-artifacts/A.sol/A.json": {Data: []byte(`{"bytecode":{"object":"0x6001"}}`)}}))
	require.NoError(t, w.Close())
	carried.Contracts = archive.Bytes()
	t.Cleanup(func() { carried.Contracts = nil })

	code, err := Find("A")
	require.NoError(t, err)
	require.Equal(t, Code{0x60, 0x01}, code)
	_, err = Find("B")
	require.ErrorIs(t, err, ErrNotCarried)
}
