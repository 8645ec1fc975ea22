package system

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
)

func (o solo) isPosted(chain, number uint64) {
	o.t.Helper()
	o.awaitStatus(fmt.Sprint("a batch with block ", number), o.chainURL(chain), func(st *eth.SyncStatus) bool { return st.LocalSafeL2.Number >= number })
}

// amendRollup adds a member to the rollup config in a directory.
func (o solo) amendRollup(dir string, chain uint64, member string) {
	name := dir + "/" + genesis.RollupFile(chain)
	o.write(name, strings.Replace(o.read(name), "{", "{"+member+",", 1))
}

// TestRiskStopsOneChain lets each kind of risk arise at an operator of two chains.
//
// Stage: all
func TestRiskStopsOneChain(t *testing.T) {
	o := newSolo(t, "")

	o.say("settings that stall a chain are refused")
	o.run("cp -r chains other; cp op/genesis/rollup-902.json right.json", nil)
	for _, dir := range []string{"other", "op/genesis"} {
		o.amendRollup(dir, chainB, `"alt_da": {"da_commitment_type": "GenericCommitment", "da_challenge_window": 160, "da_resolve_window": 160}`)
	}
	for _, refusing := range []string{"op-shared-sequencer init --dir op --force --from other", "bash node.sh"} {
		out, err := o.try(refusing, nil)
		require.Error(t, err)
		require.Contains(t, out, "chain 902: it uses Alt-DA and has no DA server")
	}
	o.run("cp right.json op/genesis/rollup-902.json", nil)

	o.say("a client that begins to take conditional transactions")
	const conditions = "this node has stopped it: chain 901: the client serves eth_sendRawTransactionConditional"
	o.runNode("")
	o.goesOn(chainA)
	o.clientFlags = " --rollup.sequencertxconditionalenabled"
	if o.reth != "" {
		o.clientFlags = " --rollup.enable-tx-conditional"
	}
	o.startClients(chainA)
	o.until("the chain to stop", func() (bool, error) { return strings.Contains(o.status().Chains[0].Reason, conditions), nil })
	o.goesOn(chainB)
	last := o.head(chainA).Hash()
	o.crash()
	o.standsStill(chainA, last, conditions)
	o.clientFlags = ""
	o.startClients(chainA)
	o.goesOn(chainA)

	o.say("an upgrade that this release does not know")
	rollup := o.genesis.Rollup[chainB]
	upgrade := uint64(time.Now().Unix()) + pace.Seconds(16)
	upgrade -= (upgrade - rollup.Genesis.L2Time) % rollup.BlockTime
	o.amendRollup("op/genesis", chainB, fmt.Sprint(`"mesa_time": `, upgrade))
	o.runNode("")
	o.until("the last block before it", func() (bool, error) { return o.head(chainB).Time >= upgrade-rollup.BlockTime, nil })
	before := o.head(chainB)
	require.Less(t, before.Time, upgrade)
	const unknown = "this node has stopped it: chain 902: its rollup config has the upgrade mesa"
	o.standsStill(chainB, before.Hash(), unknown)
	o.crash()
	o.standsStill(chainB, before.Hash(), unknown)

	o.say("its earlier blocks still become safe, and have roots")
	o.startBatcher(chainB, o.chainURL(chainB))
	o.isPosted(chainB, before.Number.Uint64())
	require.NoError(t, o.call(o.chainURL(chainB), nil, "optimism_outputAtBlock", eth.Uint64Quantity(before.Number.Uint64())))

	o.say("upstream's sequencer, which builds through the virtual node as derivation does, stops there too")
	o.runNode("--shared-sequencer.enabled=false --vn.all.sequencer.enabled")
	o.goesOn(chainA)
	o.until("a refusal", func() (bool, error) {
		return strings.Contains(o.read("logs", o.name), "the chain is stopped: chain 902"), nil
	})
	require.Equal(t, before.Hash(), o.head(chainB).Hash())
}
