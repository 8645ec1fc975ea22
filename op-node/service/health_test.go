package service

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// A node that makes no blocks is alive, and not ready.
func TestProbes(t *testing.T) {
	cfg, engines := realConfig(t)
	o := observe(t, cfg, Options{Engines: engines})
	for path, want := range map[string]int{"/healthz": 200, "/readyz": 503, "/readyz/901": 503, "/readyz/7": 404} {
		answer, err := http.Get(o.SharedSequencerURL() + path)
		require.NoError(t, err)
		answer.Body.Close()
		require.Equal(t, want, answer.StatusCode, path)
	}
}

func TestReadiness(t *testing.T) {
	require.Empty(t, nodeProblem(&cometbft.Status{Running: true}, false))
	require.Contains(t, nodeProblem(&cometbft.Status{Running: true}, true), "behind")
	require.Contains(t, nodeProblem(&cometbft.Status{Running: true, Syncing: true}, false), "syncing")
	require.Contains(t, nodeProblem(&cometbft.Status{Running: true, Quorum: cometbft.Quorum{Lost: true}}, false), "quorum")
	require.Equal(t, agreementEnded, nodeProblem(&cometbft.Status{}, false))

	due := time.Unix(1002, 0)
	c := chains.Status{BlockTime: 2, Head: eth.L2BlockRef{Time: 1000}, Reason: chains.Reason{Cause: chains.Deriving}}
	require.Empty(t, chainProblem(&c, due.Add(readyLag)))
	require.Equal(t, "its next block is 31s late", chainProblem(&c, due.Add(readyLag+time.Second)))
	for _, c.Reason.Cause = range []chains.Cause{chains.NoDriver, chains.SwitchedOff, chains.NotMember, chains.Starting, chains.NoHead, chains.EngineFault, chains.Contradicted, chains.Unfit} {
		require.NotEmpty(t, chainProblem(&c, due), c.Reason.Cause)
	}
}
