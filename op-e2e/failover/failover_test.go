package failover

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

func TestMain(m *testing.M) {
	devnet.RunIfOperator()
	log.SetDefault(log.NewLogger(log.DiscardHandler()))
	os.Exit(m.Run())
}

// Three leaders are killed while users send transfers and bundles. Nothing is lost,
// changed or done twice, and everybody votes again.
//
// Stage: all
func TestFailover(t *testing.T) {
	if testing.Short() {
		t.Skip("runs four operators in processes of their own")
	}
	const kills = 3
	out := new(bytes.Buffer)
	level := systemtest.Level(log.LevelInfo)
	cfg := DefaultConfig(out, systemtest.Logger(t, level))
	cfg.Devnet.LeanGenesis = true
	cfg.Devnet.L1BlockTime, cfg.Devnet.L2BlockTime = pace.Seconds(4), pace.Seconds(2)
	cfg.Devnet.Sequencer = func(s *config.SharedSequencer) {
		s.ChainGrace, s.Agreement.TimeoutPropose, s.Agreement.TimeoutVote = pace.Of(s.ChainGrace), pace.Of(time.Second), pace.Of(s.Agreement.TimeoutVote)
	}
	cfg.Devnet.Dir, cfg.Devnet.LogLevel, cfg.Seed = t.TempDir(), log.LevelString(level), systemtest.Seed(t, cfg.Seed)
	cfg.Kills, cfg.Calm, cfg.Stop, cfg.Cut, cfg.Freeze = kills, 5, 0, 0, 0
	rep, err := Run(systemtest.Context(t), cfg)
	t.Log(out)
	require.NoError(t, err)
	require.Empty(t, rep.Failed())
	require.Len(t, rep.Kills, kills)
	require.Len(t, rep.CommitGap.All, kills)
	for _, k := range rep.Kills {
		require.Positive(t, k.VotesMs)
		require.GreaterOrEqual(t, k.OutageMs, k.GapMs)
	}
	require.Positive(t, rep.Bundles.Executed)
	require.Positive(t, rep.Bundles.Failed)
	require.Positive(t, rep.Transfers)
	require.NoError(t, rep.Print(out))
	t.Log(out)
}
