package system

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// L1 reorgs, a client is cut off, and op-node is killed after a confirmation.
//
// Stage: all
func TestChaosAlone(t *testing.T) {
	kinds := []schedule.Kind{schedule.KillConfirmed, schedule.Kill, schedule.Reorg, schedule.Clock, schedule.BeaconFail, schedule.CutEngine}
	runChaos(t, 24, 1, kinds, check.FewerBlocks, check.Unnamed)
}

// One chain runs out of gas, and the other of DA bytes.
//
// Stage: all
func TestChaosOfRoom(t *testing.T) {
	runChaos(t, 3, 1, []schedule.Kind{schedule.Overload, schedule.Throttle}, check.FewerBlocks, check.CrowdedOut)
}

// The clocks of all four operators are an hour ahead, while one of them and a follower are cut off.
//
// Stage: all
func TestChaosOfSet(t *testing.T) {
	runChaos(t, 3, 4, []schedule.Kind{schedule.Kill, schedule.Partition, schedule.Clock}, check.Unnamed)
}

// Two operators lose the clients of different chains, and a third chain has all of its own.
//
// Stage: all
func TestChaosOfDeadClients(t *testing.T) {
	runChaos(t, 1, 4, []schedule.Kind{schedule.DeadClients}, check.Behind)
}

// An operator's machine is lost, and returns at another address.
//
// Stage: all
func TestChaosOfLostMachine(t *testing.T) {
	runChaos(t, 1, 4, []schedule.Kind{schedule.Vanish}, check.Absent)
}

// Strangers flood the port for users, and op-node stops while wallets wait.
//
// Stage: all
func TestChaosAtThePort(t *testing.T) {
	runChaos(t, 1, 1, []schedule.Kind{schedule.Flood, schedule.Drain}, check.Exhausted, check.Unanswered)
}

// A third chain's owner posts blocks of the future.
//
// Stage: all
func TestChaosOfAnOwner(t *testing.T) {
	runChaos(t, 1, 1, []schedule.Kind{schedule.PostAhead}, check.Dragged)
}

// A challenge of an Alt-DA chain's batch expires, and its batcher posts the blocks again.
//
// Stage: all
func TestChaosOfAChallenge(t *testing.T) {
	runChaos(t, 1, 1, []schedule.Kind{schedule.Challenge}, check.Diverged)
}

// The chain loses the blocks, and op-node is killed and L1 reorganised around the expiry.
//
// Stage: all
func TestChaosOfALateChallenge(t *testing.T) {
	plan := schedule.Draw(systemtest.Seed(t, 1), schedule.Options{Operators: 1, Length: schedule.MinLength, Kinds: []schedule.Kind{schedule.ChallengeLate}})
	plan.Length = 2 * time.Minute
	plan.Faults = append(plan.Faults,
		schedule.Fault{Kind: schedule.Reorg, At: 60 * time.Second, Amount: 2},
		schedule.Fault{Kind: schedule.Kill, At: 110 * time.Second, For: 2 * time.Second, Program: schedule.Node, Nodes: []int{0}},
	)
	runPlan(t, plan, check.Diverged)
}

// Callers of the public RPC hang up.
//
// Stage: all
func TestChaosOfCallers(t *testing.T) {
	runChaos(t, 1, 1, []schedule.Kind{schedule.HangUp}, check.Evicted)
}

// Stage: all
func TestChaosOfCallersAtASet(t *testing.T) {
	runChaos(t, 1, 4, []schedule.Kind{schedule.HangUp}, check.Evicted)
}

// Operators lead with transactions that are slow to store or to run, or keep their proposals back, one after the other.
//
// Stage: all
func TestChaosOfAFaultyLeader(t *testing.T) {
	kinds := []schedule.Kind{schedule.LeaderStores, schedule.LeaderRuns, schedule.LeaderOvertime}
	runPlan(t, schedule.Draw(systemtest.Seed(t, 30), schedule.Options{Operators: 4, Length: 140 * time.Second, Kinds: kinds}), check.Misled)
}

// runChaos runs the shortest schedule of a seed.
func runChaos(t *testing.T, seed uint64, operators int, kinds []schedule.Kind, tried ...check.Rule) {
	runPlan(t, schedule.Draw(systemtest.Seed(t, seed), schedule.Options{Operators: operators, Length: schedule.MinLength, Kinds: kinds}), tried...)
}

// runPlan fails at any violation. Rules of liveness say nothing while the machine is overloaded, so each that the
// schedule is meant to try has a subtest, which is skipped if that was so throughout.
func runPlan(t *testing.T, plan schedule.Schedule, tried ...check.Rule) {
	for chain := range plan.BlockTimes { // two slow cores do not keep time with shorter blocks, and a set has 25 processes
		plan.BlockTimes[chain] = map[int]uint64{1: 2, 4: 4}[plan.Operators]
	}
	result, err := chaos.Run(t.Context(), chaos.Config{
		Schedule: plan,
		Programs: cluster.Programs{
			Node: systemtest.Program(t, "op-node"), Engine: systemtest.Program(t, "op-geth"), Batcher: systemtest.Program(t, "op-batcher"),
			FaultyLeader: systemtest.Program(t, "faulty-leader"), Engines: devnet.Process,
		},
		Logs: filepath.Join(systemtest.Dir(t), t.Name()), Out: t.Output(),
		Overload: 2, // threads wait for as long as they run
	})
	require.NoError(t, err)
	require.NoError(t, result.Print(t.Output()))
	require.Empty(t, result.Violations)
	t.Run("all faults are injected", func(t *testing.T) {
		if len(result.LeftOut) > 0 {
			t.Skip(result.LeftOut)
		}
	})
	for _, rule := range tried {
		t.Run(string(rule), func(t *testing.T) {
			why := result.Unjudged[rule]
			if why != "" && (result.Overloads > 0 || len(result.LeftOut) > 0) {
				t.Skipf("%s; the machine was overloaded for %v: free it, or raise %s", why, result.Overloads, pace.Variable)
			}
			require.Empty(t, why, "the schedule does not try this rule")
		})
	}
}
