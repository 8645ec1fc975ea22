package setup

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

// addEngines adds the settings of each op-geth.
func (r *run) addEngines() {
	underscores := strings.NewReplacer(".", "_", "-", "_")
	variable := func(flag string) string { return "GETH_" + strings.ToUpper(underscores.Replace(flag)) }
	for i, c := range r.ownEngines() {
		r.files[c.name(gethFile)] = file{data: r.gethSettings(i, c).env("op-geth --help", variable)}
		if r.Set == nil {
			continue
		}
		var peers []string
		for _, p := range r.peers {
			if e := p.Enodes[c.ID]; e != "" {
				peers = append(peers, strconv.Quote(e))
			}
		}
		r.files[c.name(gethPeersFile)] = file{data: fmt.Appendf(nil, "[Node.P2P]\nStaticNodes = [%s]\nTrustedNodes = [%[1]s]\n", strings.Join(peers, ", "))}
	}
}

// gethSettings are op-geth's flags, as op-node/README.md explains them.
func (r *run) gethSettings(i int, c Chain) (s settings) {
	s.set("datadir", r.gethDir(c))
	if !r.files.has(c.name(genesisFile)) && c.network() != "" {
		s.set("op-network", c.network())
	} else {
		s.set("networkid", c.ID)
	}
	s.set("syncmode", "full") // and no state.scheme: a new directory gets path, a copied one keeps its own
	s.set("ipcdisable", true)
	s.set("http", true)
	s.set("http.port", httpPort(i))
	s.set("http.api", "eth,net,web3,txpool,miner")
	s.set("authrpc.addr", "127.0.0.1")
	s.set("authrpc.port", authPort(i))
	s.set("authrpc.jwtsecret", r.config(jwtFile))
	s.set("rollup.interoprpc", local(flags.RPCPort.Value))
	s.set("rollup.interopmempoolfiltering", true)
	s.set("rollup.txpool.disable-gossip", r.Set == nil)
	s.set("nodiscover", true)
	s.set("nat", "none")
	if r.Set == nil {
		s.set("maxpeers", 0)
		return s
	}
	s.set("maxpeers", 3*(len(r.peers)+1)) // op-geth dials a third of them
	s.set("port", poolPort(i))
	s.set("nodekey", r.config(c.name(gethKeyFile)))
	s.set("config", r.config(c.name(gethPeersFile)))
	return s
}
