package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/nuts"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
)

// Lagoon's first block has the transactions of the given file, and a file that upstream cannot read is refused.
func TestLagoonBundle(t *testing.T) {
	embedded := nuts.LagoonNUTBundleJSON
	t.Cleanup(func() { nuts.LagoonNUTBundleJSON = embedded })
	path := filepath.Join(t.TempDir(), "lagoon_nut_bundle.json")
	read := func(text string) error {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		c, _, err := parse(t, mainnets(t, "--shared-sequencer.lagoon-bundle="+path)...)
		if err == nil {
			_, err = service.New(log.NewLogger(log.DiscardHandler()), c, service.Options{})
		}
		return err
	}
	for text, want := range map[string]string{
		"": "EOF", `{"metadata": {"version": "2.0.0"}}`: "version", `{"metadata": {"version": "1.0.0"}}`: "no transactions",
		`{"metadata": {"version": "1.0.0", "extraGas": 1}}`: "extraGas",
	} {
		err := read(text)
		require.ErrorContains(t, err, "--shared-sequencer.lagoon-bundle: ")
		require.ErrorContains(t, err, want)
	}
	const other = `{"metadata": {"version": "1.0.0"}, "transactions": [{"intent": "Test", "data": "0x01", "gasLimit": 7}]}`
	require.ErrorContains(t, read(other), "chain 10: --shared-sequencer.lagoon-bundle has other transactions")
	unlisted, _, err := parse(t, mainnets(t, "--shared-sequencer.lagoon-bundle="+path)...)
	require.NoError(t, err)
	unlisted.Risks = nil // as for chains that the Superchain Registry lacks
	_, err = service.New(log.NewLogger(log.DiscardHandler()), unlisted, service.Options{})
	require.NoError(t, err)
	txs, gas, err := derive.LagoonActivationUpgradeTransactions(false)
	require.NoError(t, err)
	require.Len(t, txs, 1)
	require.EqualValues(t, 7+150_000, gas, "with the gas of the transactions that fund ETHLiquidity")
}

// The built-in bundle is the final one, whose hash is in op-contracts v10.0.0.
func TestBuiltInLagoonBundle(t *testing.T) {
	require.Regexp(t, "^fe006b73.*375f$", fmt.Sprintf("%x", sha256.Sum256(nuts.LagoonNUTBundleJSON)))
	txs, _, err := derive.LagoonActivationUpgradeTransactions(false)
	require.NoError(t, err)
	require.Len(t, txs, 29)
}

// After Lagoon, operators announce what v0.1.6 does, whichever bundle that had. Otherwise a rolling upgrade would fail its checks.
func TestFingerprintsAfterLagoon(t *testing.T) {
	c, _, err := parse(t, mainnets(t, "--shared-sequencer.enabled")...)
	require.NoError(t, err)
	settings, err := c.Settings(time.Unix(int64(*c.Nodes[eth.ChainIDFromUInt64(10)].Rollup.LagoonTime), 0))
	require.NoError(t, err)
	require.Subset(t, settings.Map(), map[string]string{
		"dependency-set":    "0x329f92023ed1895ef49c890e567c9a4d1ef15f26b4b67c935da4adb58cfe47d2",
		"rollup-config.10":  "0x954fde780b7aa177077003cb535eb97d96936b29f1ee05b9413a1ad2685661c7",
		"rollup-config.130": "0x600f16a181b990049a8a0e5495b19eeadd17e01813a931386d5932a58cf10868",
	})
	require.NotContains(t, settings.Map(), "lagoon-bundle")
}
