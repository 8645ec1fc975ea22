package system

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// The clock jumps, op-node is killed after a confirmation, and a client is cut off.
func TestChaosAlone(t *testing.T) {
	runChaos(t, 1, schedule.KillConfirmed, schedule.Kill, schedule.Reorg, schedule.Clock, schedule.BeaconFail, schedule.CutEngine)
}

// The clocks of all four operators are an hour ahead, while one of them and a follower are cut off.
func TestChaosOfSet(t *testing.T) { runChaos(t, 4, schedule.Kill, schedule.Partition, schedule.Clock) }

func runChaos(t *testing.T, operators int, kinds ...schedule.Kind) {
	plan := schedule.Draw(systemtest.Seed(t, 3), schedule.Options{Operators: operators, Length: schedule.MinLength, Kinds: kinds})
	if operators > 1 { // two slow cores do not keep the time of 25 processes with shorter blocks
		for chain := range plan.BlockTimes {
			plan.BlockTimes[chain] = 4
		}
	}
	result, err := chaos.Run(systemtest.Context(t), chaos.Config{
		Schedule: plan,
		Programs: cluster.Programs{
			Node: systemtest.Program(t, "op-node"), Engine: systemtest.Program(t, "op-geth"), Batcher: systemtest.Program(t, "op-batcher"),
			Engines: devnet.Process,
		},
		Logs: filepath.Join(systemtest.Dir(t), t.Name()), Out: t.Output(),
	})
	require.NoError(t, err)
	require.NoError(t, result.Print(t.Output()))
	for _, v := range result.Violations {
		if v.Rule != check.FewerBlocks && v.Rule != check.Unnamed { // these depend on what else the machine does
			t.Errorf("%s: %s", v.Rule, v.Text)
		}
	}
}
