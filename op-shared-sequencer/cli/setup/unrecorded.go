package setup

import (
	"regexp"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

// fromFlags matches the settings that init made of its flags until dfa1902, when it kept no record.
var fromFlags = regexp.MustCompile(`^(` + strings.Join([]string{
	`OP_SUPERNODE_(CHAINS|L1_ETH_RPC|L1_BEACON|DISABLE_P2P|VN_\d+_(NETWORK|L2_ENGINE_KIND))=.*`,
	`OP_NODE_SHARED_SEQUENCER_(ROTATION|ENGINES_PUBLIC)=.*`,
	`GETH_(OP_NETWORK|NETWORKID|ROLLUP_TXPOOL_DISABLE_GOSSIP)=.*`,
	`GETH_MAXPEERS=(0|3|6|9|12|15|18|21)`,
	`\w+=.*/(node|node/shared-sequencer/operator\.key|geth-\d+|operators\.json|operator\.password|jwt(-\d+)?\.hex)`,
	`\w+=.*/genesis/(p2p-\d+\.key|rollup-\d+\.json|depset\.json|l1-genesis\.json|relayer\.key)`,
	`(Static|Trusted)Nodes = \[.*\]\s*`,
}, "|") + `)$`)

// guessBase is the part of a file without a record that init seems to have written. The rest counts as edits.
func (r *run) guessBase(name, text string) string {
	f, err := envfile.Parse(text)
	if err != nil || !strings.HasSuffix(name, ".env") {
		return strings.Join(slices.DeleteFunc(lines(text), func(line string) bool { return !fromFlags.MatchString(line) }), "\n")
	}
	usual := r.usualSettings(name)
	var base envfile.File
	for variable, value := range f.Values() {
		values := []string{value}
		if slices.Contains(listVariables, variable) {
			values = items(value)
		}
		values = slices.DeleteFunc(values, func(v string) bool {
			return !fromFlags.MatchString(variable+"="+v) && !slices.Contains(usual, setting{variable, v})
		})
		if len(values) > 0 {
			base.Set(variable, strings.Join(values, ","))
		}
	}
	for _, c := range r.Chains { // --engine left a secret behind
		engine := r.nodeVariable(c.name("vn.%d.l2"))
		if v := lookUp(f, engine); v.set && exists(r.config(c.name(clientJWTFile))) {
			base.Set(engine, v.value)
		}
	}
	return base.String()
}

// usualSettings are the variables that this plan would have had then, when init had no choice of ports.
func (r *run) usualSettings(name string) settings {
	then := *r
	then.at = defaultListeners
	then.files = nil
	usual := then.nodeSettings()
	for _, p := range r.peers {
		usual.set(flags.ConsensusPeers.Name, p.Peer)
	}
	for i, c := range r.Chains {
		if name == c.name(gethFile) {
			return then.gethSettings(i, c).named(gethVariable)
		}
		usual.set(c.name("vn.%d.l2"), then.at[gethAuth].of(i).url())
		usual.set(c.name("vn.%d.p2p.listen.tcp"), then.at[gossip].of(i).port)
	}
	return usual.named(r.nodeVariable)
}
