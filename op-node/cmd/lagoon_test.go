package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/nuts"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"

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
	require.NoError(t, read(`{"metadata": {"version": "1.0.0"}, "transactions": [{"intent": "Test", "data": "0x01", "gasLimit": 7}]}`))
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
