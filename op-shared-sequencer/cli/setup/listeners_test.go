package setup

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// init leaves defaults out of the settings, and status fills them in.
func TestDefaultsAreThoseOfOpNode(t *testing.T) {
	all := nodeFlags(nil)
	for flag, e := range map[string]installed.Endpoint{
		"rpc": installed.Node, "shared-sequencer.rpc": installed.Sequencer, "shared-sequencer.admin": installed.Admin,
		"metrics": {Prefix: "OP_SUPERNODE_METRICS", Port: defaultListeners[metrics].port},
	} {
		require.Contains(t, all[flag+".addr"].GetEnvVars(), e.Prefix+"_ADDR")
		require.Contains(t, all[flag+".port"].GetEnvVars(), e.Prefix+"_PORT")
		require.Equal(t, strconv.Itoa(e.Port), all[flag+".port"].GetValue())
	}
}

func TestDefaultPortsFitTheLargestSet(t *testing.T) {
	require.NoError(t, checkPorts(defaultListeners, operators.MaxChains))
}
