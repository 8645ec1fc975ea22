package setup

import (
	"fmt"
	"io"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

const ifChainsRun = "Add --take-over if the set is new, and a solo operator sequences its chains now."

// explainExchange says how operators that have their keys become a set.
func (r *run) explainExchange(w io.Writer) {
	if r.isSentry() {
		r.printNotes(w)
		fmt.Fprintf(w, `Next:
1. Set up the operator with init --behind %s, and exchange its card.
2. Write this sentry's settings:
     op-shared-sequencer init%s --operators operators.json cards/*.json
`, r.config(card.File), r.dirFlag())
		return
	}
	if r.follows() {
		r.printNotes(w)
		fmt.Fprintf(w, `Next:
1. Send %s to every operator. It has no secrets.
2. Get their cards and operators.json, and write this follower's settings:
     op-shared-sequencer init%s --operators operators.json cards/*.json
   %s
`, r.config(card.File), r.dirFlag(), ifChainsRun)
		return
	}
	var force string
	if exists(r.config(nodeFile)) {
		force = " --force"
	}
	keys := r.keysInUse()
	fmt.Fprintf(w, "The keys are in %s, their password is in %s.\n", keys.dir, keys.password)
	r.printNotes(w)
	fmt.Fprintf(w, `
Next:
1. Send %s to the other operators. It has no secrets. Save all cards as cards/<operator's name>.json.
2. A running set gives you its operators.json. For a new set, one of you writes it and sends it to the others:
     op-shared-sequencer genesis --set NAME --chains %s%s cards/*.json
3. Write the settings. init remembers the other flags:
     op-shared-sequencer init%s --operators operators.json cards/*.json
   %s
`, r.config(card.File), r.chainList(), r.paramFlags(), force+r.dirFlag(), ifChainsRun)
}

// paramFlags are those of genesis that give a new set what this operator has asked for.
func (r *run) paramFlags() (text string) {
	if r.Set.HandOver { // the card has them
		return ""
	}
	if r.Encrypted {
		text += " --param bundles.encrypted=true"
	}
	if r.SyncChains != "" {
		text += " --param sync-chains=" + r.SyncChains
	}
	for _, usual := range protocol.Default().Ordering().Settings() { // from the operator's edits
		if value := r.nodeValue("shared-sequencer." + usual.Name); value != "" && value != usual.Value {
			text += " --param " + usual.Name + "=" + envfile.Quote(value)
		}
	}
	return text
}

// explainFilter names the flags that init gives to its own clients, so that their pools ask op-node about executing messages.
func (r *run) explainFilter() {
	for _, c := range r.Chains {
		if c.Engine != "" {
			r.note("from Lagoon on, your own client of chain %d must ask this op-node about executing messages, or op-reth refuses them all: "+
				"give op-reth --rollup.interop-http=%s, or op-geth --rollup.interoprpc=%[2]s --rollup.interopmempoolfiltering",
				c.ID, installed.Sequencer.URL(r.files[nodeFile].env))
		}
	}
}

// explainStart says what listens where, and gives the commands that start the operator.
func (r *run) explainStart(w io.Writer) {
	fmt.Fprintln(w, "\nsharedseq RPC at", installed.Sequencer.URL(r.files[nodeFile].env))
	for _, c := range r.Chains {
		fmt.Fprintf(w, "chain %d: op-node at %s", c.ID, r.rollupRPC(c))
		if c.Engine == "" {
			fmt.Fprintf(w, ", %s at %s", r.clientName(), r.publicRPC(c))
		}
		if port := r.nodeValue(c.name("vn.%d.p2p.listen.tcp")); port != "" {
			fmt.Fprintf(w, ", port %s for replicas", port)
		}
		fmt.Fprintln(w)
	}
	if r.Set != nil && !r.hidden() && !r.follows() {
		r.explainFirewall(w)
	}
	r.explainFilter()
	r.printNotes(w)
	if r.first != nil {
		r.explainHandover(w)
		return
	}
	if r.follows() {
		r.explainFollower(w)
		return
	}
	fmt.Fprintln(w, "\nNext, start this node, or restart it if it runs. If another sequencer has these chains, follow docs/adopting.md instead.")
	for _, line := range r.startCommands() {
		fmt.Fprintln(w, "  "+line)
	}
	fmt.Fprintf(w, `After a few seconds, check its health:
  op-shared-sequencer check-config --online%s
  op-shared-sequencer status%[1]s
`, r.dirFlag())
	if r.Set != nil && !r.gossips() {
		fmt.Fprintln(w, "Each chain's owner runs followers, which gossip its blocks and feed its batcher. Give init their cards too.")
		return
	}
	fmt.Fprintf(w, `Blocks become safe when one op-batcher runs for each chain. Its endpoints are in op-batcher-<chain>.env. In a trial:
  devnet batcher%s >batcher.log &
`, r.dirFlag())
}

// explainFirewall says who dials an operator: followers take part in its consensus network, but share no mempool.
func (r *run) explainFirewall(w io.Writer) {
	fmt.Fprintln(w, "open only to the other operators and the followers: port", r.consensusPort())
	var pools []string
	for i, c := range r.ownEngines() {
		pools = append(pools, r.poolPort(i, c))
	}
	if len(pools) > 0 {
		fmt.Fprintln(w, "open only to the other operators: port", strings.Join(pools, ", "))
	}
}

func (r *run) printNotes(w io.Writer) {
	for _, n := range r.notes {
		fmt.Fprintln(w, n)
	}
}

// dirFlag leads other commands to this operator.
func (l Layout) dirFlag() string {
	if l.units != "" {
		return ""
	}
	return " --dir " + envfile.Quote(l.Config)
}

func (r *run) startCommands() []string {
	if r.units == "" {
		return []string{"op-shared-sequencer run" + r.dirFlag() + " &"}
	}
	restart := "systemctl restart op-node"
	for _, c := range r.ownEngines() {
		restart += fmt.Sprintf(" %s@%d", r.clientName(), c.ID)
	}
	return []string{"systemctl daemon-reload", "systemctl enable op-node", restart}
}
