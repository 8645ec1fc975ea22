package config

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// Upstream makes its virtual nodes in a main package, which cannot be imported. So the
// test in testdata/upstream_test.go.txt is compiled into that package.
func TestAsUpstream(t *testing.T) {
	testflags.Long(t)
	repo, err := filepath.Abs("../..")
	require.NoError(t, err)
	file, err := filepath.Abs("testdata/upstream_test.go.txt")
	require.NoError(t, err)
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{
		filepath.Join(repo, "build/upstream/optimism/op-supernode/cmd/shared_sequencer_test.go"): file,
	}})
	require.NoError(t, err)
	list := filepath.Join(t.TempDir(), "overlay.json")
	require.NoError(t, os.WriteFile(list, overlay, 0o600))
	cmd := exec.CommandContext(t.Context(), "go", "test", "-overlay", list, "-count=1", "-vet=off", "-ldflags=-s -w", "-v", "-run", "^TestSharedSequencerOffIsUpstream$",
		"github.com/ethereum-optimism/optimism/op-supernode/cmd")
	cmd.Dir = repo
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: TestSharedSequencerOffIsUpstream")
}
