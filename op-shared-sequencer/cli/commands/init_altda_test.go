package commands

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

// Cyber has Keccak commitments.
func TestInitAltDA(t *testing.T) {
	dir, from := t.TempDir(), t.TempDir()
	settings := func(name string) map[string]string {
		env, err := envfile.Read(filepath.Join(dir, name))
		require.NoError(t, err)
		return env
	}
	again := func(args ...string) result {
		return run(t, append([]string{"init", "--dir", dir, "--force"}, args...)...)
	}
	first := []string{"--chains=7560,1750", "--l1=http://127.0.0.1:1", "--l1-beacon=http://127.0.0.1:2", "--l1-block-time=12", "--from", from}
	again(first...).fails(t, ExitFailed, "chain 7560: it uses Alt-DA and has no DA server")
	require.NoFileExists(t, filepath.Join(dir, "op-node.env"))
	again(append(first, "--da-server", "7560=http://old:3100")...).ok(t)

	for given, cause := range map[string]string{
		"http://da:3100":                    "expected <chain>=<HTTP URL>",
		"7560=da:3100":                      "expected <chain>=<HTTP URL>",
		"10=http://da":                      "expected one of the chains 7560,1750",
		"1750=http://da":                    "chain 1750: its rollup config has no alt_da section",
		"7560=http://one,7560=http://other": "named twice",
	} {
		again("--da-server", given).fails(t, ExitFailed, cause)
	}

	again("--da-server", " 7560=http://da:3100/").ok(t)
	require.NotContains(t, again().ok(t), "DA server", "the flag is recalled")
	require.Subset(t, settings("op-node.env"), map[string]string{
		"OP_SUPERNODE_VN_7560_ALTDA_ENABLED": "true", "OP_SUPERNODE_VN_7560_ALTDA_DA_SERVER": "http://da:3100", "OP_SUPERNODE_VN_7560_ALTDA_GET_TIMEOUT": "1m0s",
	})
	require.Subset(t, settings("op-batcher-7560.env"), map[string]string{
		"OP_BATCHER_ALTDA_ENABLED": "true", "OP_BATCHER_ALTDA_DA_SERVER": "http://da:3100", "OP_BATCHER_ALTDA_DA_SERVICE": "false", "OP_BATCHER_ALTDA_PUT_TIMEOUT": "1m0s",
	})
	require.NotContains(t, content(t, dir, "op-batcher-1750.env"), "ALTDA")

	// The server makes generic commitments. An editor has saved this file with a byte order mark.
	chain, err := registry.Find("", 7560)
	require.NoError(t, err)
	chain.Rollup.AltDAConfig = &rollup.AltDAConfig{CommitmentType: "GenericCommitment", DAChallengeWindow: 1, DAResolveWindow: 1}
	text, err := json.Marshal(chain.Rollup)
	require.NoError(t, err)
	save(t, from, "rollup-7560.json", "\ufeff"+string(text))
	again("--from", from).ok(t)
	batcher := settings("op-batcher-7560.env")
	require.Equal(t, "true", batcher["OP_BATCHER_ALTDA_DA_SERVICE"])
	put, err := time.ParseDuration(batcher["OP_BATCHER_ALTDA_PUT_TIMEOUT"])
	require.NoError(t, err)
	require.Greater(t, put, 30*time.Minute, "for which EigenDA's proxy waits for its DA layer")
}
