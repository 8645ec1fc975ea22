package bench

import (
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped"
)

// Stage: all
func TestBenchmarksHaveTheSettingsOfInit(t *testing.T) {
	c := DefaultConfig(io.Discard, quiet())
	c.Devnet.Geth = os.Args[0] // nothing starts
	var pairs []shipped.Pair
	for _, variant := range []struct {
		largeState string
		gateway    bool
	}{{"", false}, {"", true}, {t.TempDir(), false}} {
		p := c.sharedOn(devnet.Process)[0]
		p.gateway = variant.gateway
		require.NoError(t, c.onL1(t.Context(), p, variant.largeState, func(d *deployment) error {
			require.NoError(t, d.setUp(t.Context()))
			d.home = d.homes[0]
			chains := d.system.chains
			node, geth := shipped.Command{Env: d.ourNode().Env}, shipped.Command{Env: d.client(0, chains[0]).Env}
			pairs = append(pairs, shipped.Operator(t, d.home.Config, chains, node, geth)...)
			return nil
		}))
	}
	shipped.Compare(t, shipped.Benchmarks, pairs...)
}
