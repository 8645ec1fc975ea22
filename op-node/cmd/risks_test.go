package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
)

// withRollup gives chain 10 a rollup config with one replacement.
func withRollup(t *testing.T, old, replacement string) []string {
	c, _, err := parse(t, mainnets(t)...)
	require.NoError(t, err)
	text, err := json.Marshal(&c.Nodes[eth.ChainIDFromUInt64(10)].Rollup)
	require.NoError(t, err)
	require.Contains(t, string(text), old)
	return []string{"--vn.10.network=", "--vn.10.rollup.config=" + writeIn(t, t.TempDir(), "rollup.json", strings.Replace(string(text), old, replacement, 1))}
}

func TestWhichSettingsAreRefused(t *testing.T) {
	const genesisHash, shared = `"hash":"0xdbf6a80f`, "--shared-sequencer.enabled"
	set := "--dependency-set=" + writeIn(t, t.TempDir(), "depset.json", `{"dependencies": {"10": {}, "11": {}, "130": {}}}`)
	for name, tt := range map[string]struct {
		args    []string
		refusal string
	}{
		"none":                      {nil, ""},
		"flags of earlier releases": {[]string{shared, "--shared-sequencer.fault-proofs.strict", "--shared-sequencer.gateway.signal-retries"}, ""},
		"a missing chain outside the registry": {
			append(withRollup(t, genesisHash, `"hash":"0x11111111`), set), "chain 10: chain 11 of its dependency set is not in --chains",
		},
		"Alt-DA without a server": {
			withRollup(t, "{", `{"alt_da": {"da_commitment_type": "GenericCommitment", "da_challenge_window": 1, "da_resolve_window": 1},`), "has no DA server",
		},
		"another set than the registry's":         {[]string{set}, "in the Superchain Registry"},
		"another sequencer's filter":              {[]string{shared, "--shared-sequencer.chains=10"}, "same-slot-messages"},
		"the same, with a choice":                 {[]string{shared, "--shared-sequencer.chains=10", "--shared-sequencer.same-slot-messages"}, ""},
		"an unknown upgrade only stops its chain": {withRollup(t, "{", `{"mesa_time": 1700000000,`), ""},
	} {
		c, _, err := parse(t, mainnets(t, tt.args...)...)
		require.NoError(t, err, name)
		_, err = service.New(log.NewLogger(log.DiscardHandler()), c, service.Options{})
		if tt.refusal == "" {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, tt.refusal, name)
		}
	}
}

func TestDAServerHasATimeout(t *testing.T) {
	c, _, err := parse(t, mainnets(t, "--vn.10.altda.enabled", "--vn.10.altda.da-server=http://127.0.0.1:5")...)
	require.NoError(t, err)
	require.Equal(t, time.Minute, c.Nodes[eth.ChainIDFromUInt64(10)].AltDA.GetTimeout)
}
