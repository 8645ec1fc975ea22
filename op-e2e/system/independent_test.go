package system

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// TestStockIsUpstreams: a judge that shared our patches or our op-geth would share their faults.
//
// Stage: all
func TestStockIsUpstreams(t *testing.T) {
	const optimism, geth = "github.com/ethereum-optimism/optimism", "github.com/ethereum/go-ethereum"
	for _, name := range []string{"stock-op-node", "stock-op-supernode", "op-batcher", "stock-op-proposer", "stock-op-challenger", "stock-cannon", "stock-op-dispute-mon", "stock-op-conductor"} {
		info, err := buildinfo.ReadFile(systemtest.Program(t, name))
		require.NoError(t, err)
		require.Equal(t, optimism, info.Main.Path, name)
		require.Equal(t, "./optimism", info.Main.Replace.Path, "%s is built from the copy in build/stock", name)
		i := slices.IndexFunc(info.Deps, func(m *debug.Module) bool { return m.Path == geth })
		require.NotEqual(t, -1, i, name)
		linked := info.Deps[i].Replace
		require.Equal(t, geth+" v1.17.10", linked.Path+" "+linked.Version, name)
	}

	list := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", optimism)
	list.Env = append(os.Environ(), "GOWORK=off")
	module, err := list.Output()
	require.NoError(t, err)
	copied := filepath.Join(systemtest.Root(t), "build", "stock", "optimism")
	differences, err := exec.Command("diff", "-rq", "-x", "superchain-configs.zip*", strings.TrimSpace(string(module)), copied).CombinedOutput()
	require.NoError(t, err, "the copy is the module, but for the registry's archive: %s", differences)
}
