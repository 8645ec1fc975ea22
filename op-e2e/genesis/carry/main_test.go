package main

import (
	"archive/zip"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// A file in any other package would have all that import it compiled a second time, and a tag would replace those of GOFLAGS.
func TestOnlyMainPackagesChange(t *testing.T) {
	t.Chdir(t.TempDir())
	flags, err := carry("contracts", "out")
	require.NoError(t, err)
	require.Empty(t, flags, "nothing is built")

	built := fstest.MapFS{"manifest.json": {}}
	for _, name := range deployed {
		built["forge-artifacts/"+name+".sol/"+name+".json"] = &fstest.MapFile{}
	}
	require.NoError(t, os.CopyFS("contracts", built))
	flags, err = carry("contracts", "out")
	require.NoError(t, err)
	text, err := os.ReadFile(strings.TrimPrefix(flags, "-overlay="))
	require.NoError(t, err)
	var overlay struct{ Replace map[string]string }
	require.NoError(t, json.Unmarshal(text, &overlay))
	require.Len(t, overlay.Replace, 4)
	for program, files := range map[string]int{"op-e2e/cmd/devnet": len(built), "op-shared-sequencer/cmd": len(deployed)} {
		dir, err := filepath.Abs(program)
		require.NoError(t, err)
		require.FileExists(t, overlay.Replace[filepath.Join(dir, "carried.go")])
		archive, err := zip.OpenReader(overlay.Replace[filepath.Join(dir, "contracts.zip")])
		require.NoError(t, err)
		require.Len(t, archive.File, files)
		require.NoError(t, archive.Close())
	}

	require.NoError(t, os.RemoveAll("contracts/forge-artifacts/SyncRouterV2.sol"))
	_, err = carry("contracts", "out")
	require.ErrorContains(t, err, "SyncRouterV2.json: no such file or directory: run `make contracts`")
}
