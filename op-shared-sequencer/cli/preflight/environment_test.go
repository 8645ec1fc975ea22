package preflight

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnknownVariables(t *testing.T) {
	o := newOperator(t)
	for name, want := range map[string]struct{ kind, hint string }{
		"OP_NODE_SHARED_SEQUENCER_SEALLEAD":   {"", ": did you mean OP_NODE_SHARED_SEQUENCER_SEAL_LEAD?"},
		"OP_SUPERNODE_SHARED_SEQUENCER_ORDER": {"", ": did you mean OP_NODE_SHARED_SEQUENCER_ORDER?"},
		"OP_SUPERNODE_RPC_PROT":               {"", ": did you mean OP_SUPERNODE_RPC_PORT?"},
		"OP_SUPERNODE_VN_10_L2":               {"", ": did you mean OP_SUPERNODE_VN_10_L2_ENGINE_RPC?"},
		"OP_SUPERNODE_VN_11_NETWORK":          {"", ": chain 11 is not in --chains"},
		"OP_SUPERNODE_SIDEWAYS":               {"", ""},
		"OP_NODE_SEQUENCER_L1_CONFS":          {"warning: ", ": did you mean OP_SUPERNODE_VN_ALL_SEQUENCER_L1_CONFS?"},
		"log_level":                           {"warning: ", ": did you mean OP_SUPERNODE_LOG_LEVEL?"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "secret")
			require.Equal(t, []string{want.kind + "environment variable " + name + ": not one of op-node's" + want.hint}, o.check(t, Options{Variables: []string{"log_level"}}))
		})
	}
	fine := []string{"GOMEMLIMIT", "no_proxy", "OP_NODE_HEALTHCHECK_RPC", "OP_SUPERNODE_SERVICE_HOST", "OP_NODE_PORT_8545_TCP", "OP_SUPERNODE_VN_10_SEQUENCER_L1_CONFS"}
	for _, name := range fine {
		t.Setenv(name, "1")
	}
	require.Empty(t, o.check(t, Options{Variables: fine}))
}

func TestCarriageReturns(t *testing.T) {
	o := newOperator(t)
	t.Setenv("OP_SUPERNODE_METRICS_ENABLED", "true\r")
	got := o.check(t, Options{}, "--log.level=info\r")
	require.Len(t, got, 1)
	require.Contains(t, got[0], "OP_SUPERNODE_METRICS_ENABLED ends in a carriage return (2 in all)")
}
