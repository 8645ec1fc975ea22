package preflight

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func TestObstaclesToSynchronousCalls(t *testing.T) {
	o := newOperator(t)
	relayer := "--shared-sequencer.relayer-key-file=" + o.write(t, "relayer", strings.Repeat("11", 32))
	const flag, laterOnly = "--shared-sequencer.sync-chains=", "--shared-sequencer.same-slot-messages=false"
	finds := func(args []string, want ...string) {
		t.Helper()
		got := o.check(t, Options{}, args...)
		require.Len(t, got, len(want), "%q", got)
		for i := range want {
			require.Regexp(t, want[i], got[i])
		}
	}
	agree := func(chains string) {
		g, err := operators.LoadGenesis(o.genesis)
		require.NoError(t, err)
		g.Params = protocol.Default()
		g.Params.SyncChains = chains
		require.NoError(t, g.Write(o.genesis))
	}
	finds([]string{flag + "130,10"}, "^warning: .*propose params version=4 sync-chains=10,130")
	agree("")
	finds([]string{flag + "130,10"}, "^warning: .*agreed on no chains.*propose params sync-chains=10,130")
	agree("10,130")
	finds([]string{relayer, flag + "130,10"})
	agree("480")
	finds([]string{laterOnly}, "^warning: .*chain 480 is not sequenced here", "only chain 480", "same-slot-messages is false", "relayer-key-file")

	o.args = slices.DeleteFunc(o.args, func(a string) bool { return strings.Contains(a, "operator") || strings.Contains(a, "rotation") })
	finds([]string{relayer, flag + " 130, 10"})
	finds([]string{relayer, flag + "op"}, "^--shared-sequencer.sync-chains: .*whole number")
	finds([]string{relayer, flag + "10,130", "--shared-sequencer.protocol-version=1"}, "need protocol version 2")
	finds([]string{laterOnly, flag + "480"}, "^shared-sequencer.sync-chains: chain 480 is not sequenced here.*only chain 480.*same-slot-messages is false.*relayer-key-file")
}
