package executor_test

import (
	"math/rand"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// logAt is a chain, counted from chainA, and an index in its block.
type logAt [2]int

// hasCycle searches the graph in which a log needs the one before it, and the message that it executes.
func hasCycle(executes map[logAt]logAt) bool {
	var needs func(from, wanted logAt, seen map[logAt]bool) bool
	needs = func(from, wanted logAt, seen map[logAt]bool) bool {
		if from == wanted || from[1] < 0 || seen[from] {
			return from == wanted
		}
		seen[from] = true
		message, ok := executes[from]
		return needs(logAt{from[0], from[1] - 1}, wanted, seen) || ok && needs(message, wanted, seen)
	}
	for at, message := range executes {
		if needs(message, at, map[logAt]bool{}) {
			return true
		}
	}
	return false
}

func TestApplyTogetherRefusesExactlyCycles(t *testing.T) {
	const now, logsEach = 2000, 4
	verdicts := map[bool]int{}
	for _, seed := range testflags.Seeds(500) {
		r := rand.New(rand.NewSource(seed))
		chains, sent := 1+r.Intn(4), []logAt(nil)
		cfg, parents := executor.Config{History: newMemory(), DependencySet: set(t, window, chainA, chainA+1, chainA+2, chainA+3)}, map[chainID]eth.BlockID{}
		for c := range chains {
			id := chainA + chainID(c)
			cfg.Chains = append(cfg.Chains, executor.ChainConfig{ID: id, BlockTime: 1, InteropTime: ptr(activation)})
			parents[id] = ref(id, 50, now-1).ID()
			for _, i := range r.Perm(logsEach)[:2+r.Intn(2)] {
				sent = append(sent, logAt{c, i})
			}
		}
		executes, parts := map[logAt]logAt{}, make([]executor.Part, chains)
		for c := range parts {
			parts[c] = executor.Part{Chain: chainA + chainID(c), Tx: executor.Tx{Logs: make([]*types.Log, logsEach)}}
		}
		for _, at := range sent {
			parts[at[0]].Tx.Logs[at[1]] = plain(uint(at[1]), "sent")
		}
		for c := range parts {
			var declared []messages.Message
			for i, l := range parts[c].Tx.Logs {
				if l == nil {
					from := sent[r.Intn(len(sent))]
					source := parts[from[0]]
					m := identify(source.Chain, ref(source.Chain, 51, now), source.Tx.Logs[from[1]])
					executes[logAt{c, i}], declared = from, append(declared, m)
					parts[c].Tx.Logs[i] = executing(uint(i), m)
				}
			}
			parts[c].Tx.AccessList = declare(declared...)
		}

		s := newExecutor(t, cfg).Begin(sequence.Slot(now), parents)
		requireLogs := func(want int) {
			for _, p := range parts {
				logs, _ := s.Logs(p.Chain)
				require.Equal(t, want, logs, "seed %d", seed)
			}
		}
		mark, cycle := s.Mark(), hasCycle(executes)
		verdicts[cycle]++
		if err := s.ApplyTogether(parts); cycle {
			require.ErrorIs(t, err, executor.RuleOrder, "seed %d", seed)
		} else {
			require.NoError(t, err, "seed %d", seed)
			requireLogs(logsEach)
			require.NoError(t, s.Rollback(mark))
		}
		requireLogs(0)
	}
	if !testflags.OneSeed() && !testing.Short() {
		require.Greater(t, min(verdicts[true], verdicts[false]), 50)
	}
}
