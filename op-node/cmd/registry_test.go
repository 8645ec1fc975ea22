package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

func writeIn(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func risksWith(c *config.Config, part string) (out []upgrades.Risk) {
	for _, r := range c.Risks {
		if strings.Contains(r.Text, part) {
			out = append(out, r)
		}
	}
	return out
}

func TestRegistryOfTheRelease(t *testing.T) {
	c, _, err := parse(t, mainnets(t, "--vn.10.network=mainnet")...)
	require.NoError(t, err)
	for _, n := range c.Nodes {
		require.True(t, n.Rollup.KeepKarstUpgradeGas)
		require.EqualValues(t, 1799683201, *n.Rollup.LagoonTime)
		require.Len(t, n.DependencySet.Chains(), 2)
	}
	c, _, err = parse(t, mainnets(t, "--vn.all.override.lagoon=1899683201")...)
	require.NoError(t, err)
	require.EqualValues(t, 1899683201, *c.Nodes[eth.ChainIDFromUInt64(10)].Rollup.LagoonTime)
}

const madeUpChain = `chain_id = 77001
batch_inbox_addr = "0x00000000000000000000000000000000000000aa"
block_time = 3
seq_window_size = 100
max_sequencer_drift = 60
mascot = "otter"
[hardforks]
canyon_time = 0
delta_time = 0
ecotone_time = 0
fjord_time = 0
granite_time = 0
holocene_time = 0
isthmus_time = 0
jovian_time = 0
karst_time = 0
lagoon_time = 1900000000
mesa_time = 9000000000
[interop.dependencies.77001]
[interop.dependencies.77002]
[optimism]
eip1559_elasticity = 2
eip1559_denominator = 8
[genesis]
l2_time = 1800000000
l1 = {number = 5, hash = "0x0101010101010101010101010101010101010101010101010101010101010101"}
l2 = {number = 0, hash = "0x0202020202020202020202020202020202020202020202020202020202020202"}
[genesis.system_config]
batcherAddress = "0x00000000000000000000000000000000000000bb"
scalar = "0x0000000000000000000000000000000000000000000000000000000000000001"
gasLimit = 1000000
[addresses]
OptimismPortalProxy = "0x00000000000000000000000000000000000000cc"
SystemConfigProxy = "0x00000000000000000000000000000000000000dd"
`

func TestRegistryOfTheOperator(t *testing.T) {
	dir := t.TempDir()
	flag := "--shared-sequencer.superchain-registry=" + dir
	read := func(chain string) (*config.Config, error) {
		writeIn(t, dir, "superchain/configs/mainnet/new.toml", chain)
		c, _, err := parse(t, "--chains=77001", "--data-dir="+filepath.Join(dir, "data"), "--disable-p2p", "--l1=http://127.0.0.1:1", "--l1.beacon=http://127.0.0.1:2",
			"--vn.all.l2=http://127.0.0.1:3", "--vn.all.l2.jwt-secret="+filepath.Join(dir, "jwt"), "--vn.all.network=new-mainnet", flag)
		return c, err
	}
	_, _, err := parse(t, mainnets(t, flag)...)
	require.ErrorContains(t, err, "expected a checkout")

	writeIn(t, dir, "superchain/configs/mainnet/superchain.toml", "[l1]\nchain_id = 1\n")
	c, err := read(madeUpChain)
	require.NoError(t, err)
	n := c.Nodes[eth.ChainIDFromUInt64(77001)]
	require.EqualValues(t, 3, n.Rollup.BlockTime)
	require.EqualValues(t, 1900000000, *n.Rollup.LagoonTime)
	require.True(t, n.DependencySet.HasChain(eth.ChainIDFromUInt64(77002)))
	require.Equal(t, []upgrades.Risk{{Level: upgrades.Ahead, From: 9000000000, Chain: 77001, Text: "chain 77001: the Superchain Registry has the upgrade mesa at 9000000000 (2255-03-14 16:00:00 UTC), " +
		"which this release does not know: install one that does"}}, risksWith(c, "mesa"))

	_, _, err = parse(t, mainnets(t, flag)...)
	require.ErrorContains(t, err, "does not have op-mainnet", "the release's chain does not stand in silently")
	for want, chain := range map[string]string{
		"hardforks.mesa_rule": strings.Replace(madeUpChain, "mesa_time", "mesa_rule", 1),
		"hardforks.mesa_time": strings.Replace(madeUpChain, "9000000000", `"soon"`, 1),
		"SystemConfigProxy":   strings.Replace(madeUpChain, "SystemConfigProxy", "Other", 1),
		"new.toml":            "[",
	} {
		_, err = read(chain)
		require.ErrorContains(t, err, want)
	}
}

func TestSuperchainRegistryVariables(t *testing.T) {
	for _, name := range []string{"SUPERCHAIN_REGISTRY", "REGISTRY"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("OP_NODE_SHARED_SEQUENCER_"+name, t.TempDir())
			_, _, err := parse(t, mainnets(t)...)
			require.ErrorContains(t, err, "expected a checkout")
		})
	}
}

// A checkout may be older than this release. The flag has its released name here.
func TestStaleRegistry(t *testing.T) {
	dir := t.TempDir()
	zora, err := registry.Find("", 999999999)
	require.NoError(t, err)
	genesis := zora.Rollup.Genesis.L2.Hash.Hex()
	writeIn(t, dir, "superchain/configs/mainnet/superchain.toml", "[l1]\nchain_id = 1\n")
	writeIn(t, dir, "superchain/configs/mainnet/old.toml", strings.NewReplacer("77001", "999999999", "0x"+strings.Repeat("02", 32), genesis).Replace(madeUpChain))
	c, _, err := parse(t, "--chains=999999999", "--data-dir="+filepath.Join(dir, "data"), "--disable-p2p", "--l1=http://127.0.0.1:1", "--l1.beacon=http://127.0.0.1:2",
		"--vn.all.l2=http://127.0.0.1:3", "--vn.all.l2.jwt-secret="+filepath.Join(dir, "jwt"), "--vn.all.network=old-mainnet", "--shared-sequencer.registry="+dir)
	require.NoError(t, err)
	risks := risksWith(c, "lacks keep_karst_upgrade_gas")
	require.Len(t, risks, 1)
	require.Equal(t, upgrades.Certain, risks[0].Level)
}

// Upstream ignores the config of an L1 that it knows.
func TestNewerL1Config(t *testing.T) {
	read := func(change func(*params.ChainConfig)) (*params.ChainConfig, []upgrades.Risk) {
		l1 := *params.MainnetChainConfig
		l1.BlobScheduleConfig = new(*l1.BlobScheduleConfig)
		change(&l1)
		text, err := json.Marshal(&l1)
		require.NoError(t, err)
		c, _, err := parse(t, mainnets(t, "--vn.10.rollup.l1-chain-config="+writeIn(t, t.TempDir(), "l1.json", string(text)))...)
		require.NoError(t, err)
		return c.Nodes[eth.ChainIDFromUInt64(10)].L1ChainConfig, risksWith(c, "l1-chain-config is ignored")
	}
	got, risks := read(func(c *params.ChainConfig) {
		c.BPO3Time, c.BlobScheduleConfig.BPO3 = new(uint64(1900000000)), &params.BlobConfig{Target: 20, Max: 30, UpdateFraction: 17_000_000}
	})
	require.Empty(t, risks)
	require.EqualValues(t, 17_000_000, got.BlobScheduleConfig.BPO3.UpdateFraction)

	for _, change := range []func(*params.ChainConfig){
		func(c *params.ChainConfig) { c.BPO2Time = nil },
		func(c *params.ChainConfig) { c.BlobScheduleConfig.BPO2 = nil },
		func(c *params.ChainConfig) { c.ChainID = nil },
	} {
		got, risks = read(change)
		require.Equal(t, registry.CorrectedL1(params.MainnetChainConfig), got)
		require.Len(t, risks, 1)
	}
}
