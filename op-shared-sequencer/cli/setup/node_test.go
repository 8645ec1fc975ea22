package setup

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

// init takes op-geth's fork times from the checkout that op-node reads, by whichever name the settings give it.
func TestValueOfRenamedFlag(t *testing.T) {
	env := map[string]string{"OP_NODE_SHARED_SEQUENCER_REGISTRY": "old"}
	r := run{
		nodeFlags: map[string]cli.DocGenerationFlag{flags.Registry.Name: flags.Registry},
		files:     map[string]file{nodeFile: {env: env}},
	}
	require.Equal(t, "old", r.nodeValue(flags.Registry.Name))
	env["OP_NODE_SHARED_SEQUENCER_SUPERCHAIN_REGISTRY"] = "new"
	require.Equal(t, "new", r.nodeValue(flags.Registry.Name))
}
