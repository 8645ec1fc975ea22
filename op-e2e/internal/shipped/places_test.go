package shipped_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/excess"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/lonegeth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped/reference"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// Stage: all
func TestManualHasTheSettingsOfInit(t *testing.T) {
	home := reference.Operator(t, 1)
	shipped.Compare(t, shipped.ByHand, shipped.Operator(t, home.Config, reference.Chains(), shipped.Manual(t, "op-node"), shipped.Manual(t, "op-geth"))...)
}

// The units run with the package's examples until init replaces those, and then with both their own variables and init's.
//
// Stage: all
func TestUnitsHaveTheSettingsOfInit(t *testing.T) {
	files := filepath.Join(systemtest.Root(t), "ops", "install", "files")
	unit := func(name, envDir, envFile string) shipped.Command {
		text, err := os.ReadFile(filepath.Join(files, name))
		require.NoError(t, err)
		c := shipped.File(t, envDir, envFile)
		for line := range strings.Lines(strings.ReplaceAll(string(text), "%i", "901")) {
			if variables, ok := strings.CutPrefix(line, "Environment="); ok {
				for _, variable := range strings.Fields(variables) {
					name, value, _ := strings.Cut(variable, "=")
					if _, overridden := c.Env[name]; !overridden {
						c.Env[name] = value
					}
				}
			}
		}
		return c
	}
	pairs := func(initDir, envDir string) []shipped.Pair {
		node, geth := unit("op-node.service", envDir, "op-node.env"), unit("op-geth@.service", envDir, "op-geth-901.env")
		return shipped.Operator(t, initDir, reference.Chains(), node, geth)
	}
	shipped.Compare(t, shipped.Examples, pairs(reference.Operator(t, 1).Config, files)...)
	inSet := reference.Operator(t, 4).Config
	shipped.Compare(t, shipped.Units, pairs(inSet, inSet)...)
}

// Stage: all
func TestLoneGethHasTheSettingsOfInit(t *testing.T) {
	byInit := shipped.Command{Env: reference.Operator(t, 1).Clients[reference.Chains()[0]].Env}
	lone := shipped.Command{Env: lonegeth.New(t, systemtest.Program(t, "op-geth"), lonegeth.Default).Env()}
	shipped.Compare(t, shipped.LoneGeth, shipped.Pair{Init: shipped.Geth(t, byInit), Got: shipped.Geth(t, lone)})
}

// Stage: all
func TestChaosHasTheSettingsOfInit(t *testing.T) {
	var pairs []shipped.Pair
	for _, operators := range []int{1, 4} {
		drawn := schedule.Draw(1, schedule.Options{Operators: operators, Length: time.Minute, Kinds: []schedule.Kind{schedule.HangUp}})
		drawn.Subblocks = 2
		enough := errors.New("nothing needs to start")
		_, err := cluster.Start(t.Context(), cluster.Config{
			Schedule: drawn.Slowed(2), Programs: cluster.Programs{Engines: devnet.Process, Node: os.Args[0]},
			Dir: t.TempDir(), Logs: t.TempDir(), Log: log.NewLogger(log.DiscardHandler()),
			Adjust: func(n *cluster.Node) error {
				require.NoError(t, excess.Adjust(n))
				chains := drawn.AllChains()
				pairs = append(pairs, shipped.Operator(t, n.Config, chains, shipped.Command{Env: n.Node.Env}, shipped.Command{Env: n.Clients[chains[0]].Env})...)
				return enough
			},
		})
		require.ErrorIs(t, err, enough)
	}
	shipped.Compare(t, shipped.Chaos, pairs...)
}
