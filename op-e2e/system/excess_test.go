package system

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/excess"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// Callers ask for too much. Under a cap on memory, each gets its answer or a quick refusal, and blocks stay on time.
//
// Stage: all
func TestChaosOfRequests(t *testing.T) {
	node, ctx, err := excess.Start(t.Context(), excess.Config{
		Seed:     systemtest.Seed(t, 1),
		Programs: cluster.Programs{Node: systemtest.Program(t, "op-node"), Engine: systemtest.Program(t, "op-geth"), Engines: devnet.Process},
		Dir:      t.TempDir(), Logs: filepath.Join(systemtest.Dir(t), t.Name()), Out: t.Output(),
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, node.Close()) }()
	step := func(name string, run func(context.Context) error) {
		t.Run(name, func(t *testing.T) { require.NoError(t, run(ctx)) })
		require.NoError(t, context.Cause(ctx))
	}
	step("huge numbers", node.HugeNumbers)
	step("a reverting batch", node.RevertingBatch)
	step("limits", node.Limits)
	step("crowds", node.Crowds)
	step("every method", node.EveryMethod)
	t.Run("on time", func(t *testing.T) {
		judged, err := node.OnTime(ctx)
		require.NoError(t, err)
		if judged == 0 {
			t.Skipf("no block was judged; the machine was overloaded throughout: free it, or raise %s", pace.Variable)
		}
	})
}
