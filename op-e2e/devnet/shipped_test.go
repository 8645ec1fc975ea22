package devnet_test

import (
	"testing"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped/reference"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

func TestDevnetHasTheSettingsOfInit(t *testing.T) {
	quiet := log.NewLogger(log.DiscardHandler())
	var process, embedded, node []shipped.Pair
	for _, operators := range []int{1, 2} {
		home := reference.Operator(t, operators)
		initNode, err := home.NodeConfig(quiet)
		require.NoError(t, err)
		initGeth := shipped.Geth(t, shipped.File(t, home.Config, "op-geth-901.env"))

		cfg := devnet.DefaultConfig(quiet)
		cfg.Dir = t.TempDir()
		cfg.Operators = operators
		cfg.LeanGenesis = true
		configs := make(chan shipped.Settings, operators)
		cfg.Node = func(c *config.Config) { configs <- shipped.OfConfig(c) }
		d, err := devnet.Start(systemtest.Context(t), cfg)
		require.NoError(t, err)
		args, ec, nc, err := d.EngineSettings(901)
		require.NoError(t, d.Stop(systemtest.Context(t)))
		require.NoError(t, err)

		process = append(process, shipped.Pair{Init: initGeth, Got: shipped.Geth(t, shipped.Command{Args: args})})
		embedded = append(embedded, shipped.Pair{Init: initGeth, Got: shipped.OfGeth(*ec, *nc)})
		node = append(node, shipped.Pair{Init: shipped.OfConfig(initNode), Got: <-configs})
	}
	for place, pairs := range map[shipped.Place][]shipped.Pair{shipped.DevnetGeth: process, shipped.EmbeddedGeth: embedded, shipped.DevnetNode: node} {
		t.Run(string(place), func(t *testing.T) { shipped.Compare(t, place, pairs...) })
	}
}
