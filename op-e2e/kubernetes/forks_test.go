package kubernetes

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/superchain"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped"
)

// gethOf runs a release's first container, and returns what a chain's op-geth then makes of its configuration file.
func (r *release) gethOf(chain string) ethconfig.Config {
	objects, err := render(r.t, r.name, r.values)
	require.NoError(r.t, err)
	pod := objects["StatefulSet"].Spec.Template.Spec
	for name, text := range objects["ConfigMap"].Data {
		write(r.t, filepath.Join(r.dir, "settings"), name, r.mounted(pod.Init[0], text))
	}
	must(r.t, r.command(pod.Init[0]))
	client := r.command(pod.Init[slices.IndexFunc(pod.Init, func(c container) bool { return c.Name == "client-"+chain })])
	eth, _ := shipped.DumpGeth(r.t, client.Path, shipped.Command{Args: client.Args[1:]})
	return eth
}

// Stage: all
func TestGethHasTheForkTimesOfOpNode(t *testing.T) {
	const later uint64 = 4_000_000_000
	w := newChains(t)
	for chain, lagoon := range map[string]any{"901": later, "902": nil} { // their genesis files begin with Lagoon
		var rollup map[string]json.RawMessage
		require.NoError(t, json.Unmarshal([]byte(read(t, w.chains, "rollup-"+chain+".json")), &rollup))
		require.Contains(t, rollup, "lagoon_time")
		rollup["lagoon_time"], _ = json.Marshal(lagoon)
		write(t, w.chains, "rollup-"+chain+".json", read(t, jsonFile(t, rollup)))
	}
	own := w.release("own", nil)
	listed := w.release("listed", values{"role": "follower", "chains": []values{{"id": 11155420, "network": "op-sepolia", "gossip": true}}})
	w.found([]*release{own, listed})

	require.Equal(t, new(later), own.gethOf("901").OverrideOptimismInterop)
	require.Equal(t, new(upgrades.Never), own.gethOf("902").OverrideOptimismInterop)

	require.Nil(t, listed.gethOf("11155420").OverrideOptimismInterop, "op-geth has the registry's times built in")
	for _, id := range []uint64{11155420, 1301} {
		builtIn, err := superchain.Chains[id].Config()
		require.NoError(t, err)
		chain, err := params.LoadOPStackChainConfig(builtIn)
		require.NoError(t, err)
		node, err := registry.Find("", id)
		require.NoError(t, err)
		require.NotNil(t, chain.LagoonTime)
		require.Equal(t, node.Rollup.LagoonTime, chain.LagoonTime)
	}
	listed.values["node"] = values{"env": values{"OP_SUPERNODE_VN_ALL_OVERRIDE_LAGOON": "4000000000"}}
	require.Equal(t, new(later), listed.gethOf("11155420").OverrideOptimismInterop)
}
