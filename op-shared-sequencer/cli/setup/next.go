package setup

import (
	"fmt"
	"io"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

// explainExchange says how operators that have their keys become a set.
func (r *run) explainExchange(w io.Writer) {
	fmt.Fprintf(w, `The keys are in %s, their password is in %s.

Next:
1. Send %s to the other operators. It has no secrets.
2. For a new set, one of you writes its genesis, with an --operator for each card:
     op-shared-sequencer genesis --set NAME --chains %s --operator NAME=%s,%s,1 --operator …
   A set that runs gives you its operators.json.
3. Run init again as now, and add: --operators operators.json --peer CARD --peer …
`, r.sequencerDir(), r.config(passwordFile), r.config(cardFile), r.chainList(), r.card.Address, r.card.ConsensusKey)
}

// explainStart says what listens where, and gives the commands that start the operator.
func (r *run) explainStart(w io.Writer) {
	fmt.Fprintln(w)
	for i, c := range r.Chains {
		fmt.Fprintf(w, "chain %d: op-node at %s/%[1]d", c.ID, local(nodePort))
		if c.Engine == "" {
			fmt.Fprintf(w, ", op-geth at %s", local(httpPort(i)))
		}
		if r.gossips() {
			fmt.Fprintf(w, ", port %d for replicas", gossipPort(i))
		}
		fmt.Fprintln(w)
	}
	if r.Set != nil {
		fmt.Fprintf(w, "open only to the other operators: port %d", consensusPort)
		for i := range r.ownEngines() {
			fmt.Fprintf(w, ", %d", poolPort(i))
		}
		fmt.Fprintln(w)
	}
	for _, n := range r.notes {
		fmt.Fprintln(w, "note:", n)
	}
	fmt.Fprintln(w, "\nNext, if no other sequencer runs these chains (else follow docs/adopting.md):")
	for _, line := range r.startCommands() {
		fmt.Fprintln(w, "  "+line)
	}
	fmt.Fprintf(w, `Some seconds later these say whether all is well:
  op-shared-sequencer check-config --online --ports=false --env-file %s
  op-shared-sequencer status --node-rpc %s
Blocks become safe when an op-batcher runs for each chain.
`, envfile.Quote(r.config(nodeFile)), local(nodePort))
}

func (r *run) startCommands() (lines []string) {
	if r.units != "" {
		restart := "systemctl restart op-node"
		for _, c := range r.ownEngines() {
			restart += c.name(" op-geth@%d")
		}
		return []string{"systemctl daemon-reload", "systemctl enable op-node", restart}
	}
	with := func(settings, command, dir string) {
		lines = append(lines, fmt.Sprintf("(set -a && . %s && %s) >>%s 2>&1 &", envfile.Quote(r.config(settings)), command, envfile.Quote(dir+".log")))
	}
	for _, c := range r.ownEngines() {
		command := "exec op-geth"
		if name := c.name(genesisFile); r.files.has(name) {
			command = "op-geth init " + envfile.Quote(r.config(name)) + " && " + command
		}
		with(c.name(gethFile), command, r.gethDir(c))
	}
	with(nodeFile, "exec op-node", r.nodeDir())
	return lines
}
