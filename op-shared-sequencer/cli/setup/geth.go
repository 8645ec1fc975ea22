package setup

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	opservice "github.com/ethereum-optimism/optimism/op-service"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/geth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
)

func gethVariable(flag string) string { return opservice.FlagNameToEnvVarName(flag, "GETH") }

// publicModules are the namespaces that op-node, op-batcher and users need of a client. With miner, callers can empty the blocks
// that it builds, so a leader's op-geth offers that to no other machine.
func (r *run) publicModules() string {
	switch open := r.at[gethHTTP].open(); {
	case open && r.Reth == "" && r.leads():
		return "eth,net,web3,txpool"
	case !open && r.Reth != "": // by a trace, op-node learns in one request which state a transaction reads
		return "eth,net,web3,txpool,miner,debug"
	}
	return "eth,net,web3,txpool,miner"
}

// addEngines adds the settings of each client.
func (r *run) addEngines() error {
	for i, c := range r.ownEngines() {
		if r.Reth != "" {
			if err := r.addText(c.name(rethFile), r.rethScript(i, c), mergeLines); err != nil {
				return err
			}
			continue
		}
		err := r.addGeth(i, c)
		if err == nil && r.hasPeers() {
			err = r.addText(c.name(gethPeersFile), r.gethNetwork(i, c), mergeLines)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// addGeth keeps a WebSocket listener to which the operator has given an address of its own.
func (r *run) addGeth(i int, c Chain) error {
	if r.leads() {
		if err := r.checkClientPort(); err != nil {
			return err
		}
	}
	name, s := c.name(gethFile), append(r.gethSettings(i, c), r.gethForks(c)...)
	trial := *r
	trial.files, trial.notes = files{}, nil
	if err := trial.addEnv(name, s.named(gethVariable).env(""), false); err != nil {
		return err
	}
	edited := func(flag string) string { return trial.files[name].env[gethVariable(flag)] }
	if edited("ws") == "" && edited("ws.addr")+edited("ws.port") != "" { // the operator has moved what v0.1.3 wrote
		s.set("ws", true)
		s.set("ws.addr", cmp.Or(edited("http.addr"), loopback))
		s.set("ws.port", cmp.Or(edited("http.port"), strconv.Itoa(installed.Geth.Port)))
		s.set("ws.api", "eth")
		if cmp.Or(edited("ws.port"), edited("http.port")) == edited("http.port") {
			r.warn("%s: on one port, your GETH_WS_ADDR replaces GETH_HTTP_ADDR: delete the lines with GETH_WS, and subscriptions follow HTTP", r.config(name))
		}
	}
	return r.addEnv(name, append(s.named(gethVariable), r.forwardTrust(c)...).env("op-geth --help"), false)
}

// enodes are the other operators' clients of a chain.
func (r *run) enodes(c Chain) (all []string) {
	for _, p := range r.neighbours() {
		if e := p.Enodes[c.ID]; e != "" && r.sharesPools() && !slices.Contains(all, e) {
			all = append(all, e)
		}
	}
	return all
}

// gethNetwork has the settings for which op-geth has no flags.
func (r *run) gethNetwork(i int, c Chain) string {
	var peers []string
	for _, e := range r.enodes(c) {
		peers = append(peers, strconv.Quote(e))
	}
	text := "[Node.P2P]\n"
	if pool := r.at[gethPool].of(i); pool.ip != everywhere {
		text += fmt.Sprintf("ListenAddr = %q\n", pool)
	}
	return text + fmt.Sprintf("StaticNodes = [%s]\nTrustedNodes = [%[1]s]\n", strings.Join(peers, ", "))
}

// poolPort is where the other operators' op-geths connect, after this one's edits.
func (r *run) poolPort(i int, c Chain) string {
	return cmp.Or(r.files[c.name(gethFile)].env[gethVariable("port")], strconv.Itoa(r.at[gethPool].of(i).port))
}

// gethSettings are op-geth's flags, as op-node/README.md explains them.
func (r *run) gethSettings(i int, c Chain) (s settings) {
	s.set("datadir", r.gethDir(c))
	if !r.files.has(c.name(genesisFile)) && c.clientsKnow() {
		s.set("op-network", c.network())
	} else {
		s.set("networkid", c.ID)
	}
	s.set("verbosity", 2) // warnings and errors: at info, op-geth logs every block
	r.gethProofSettings(&s)
	s.set("http", true)
	s.set("http.ws", true)
	s.listen(r.at[gethHTTP].of(i), listener{ip: loopback}, "http.addr", "http.port")
	// op-geth refuses host names, so that no web page reaches miner_* on the loopback. At a follower that changes no block.
	if r.at[gethHTTP].open() || r.follows() {
		s.set("http.vhosts", "*")
	}
	if r.at[gethAuth].open() {
		s.set("authrpc.vhosts", "*")
	}
	s.set("http.api", r.publicModules())
	s.listen(r.at[gethAuth].of(i), listener{}, "authrpc.addr", "authrpc.port")
	s.set("authrpc.jwtsecret", r.config(jwtFile))
	s.set("rollup.interoprpc", installed.Sequencer.URL(r.files[nodeFile].env))
	s.set("rollup.interopmempoolfiltering", true)
	s.set("rollup.txpool.disable-gossip", !r.sharesPools())
	if to := r.forward[c.ID]; to != "" {
		s.set("rollup.sequencerhttp", to)
		s.set("rollup.txpool.enable-admission", true) // or pending nonces and replacements would miss what it has forwarded
	}
	for _, common := range geth.Settings() { // and no state.scheme: a new directory gets path, a copied one keeps its own
		s.set(common.Flag, common.Value)
	}
	switch {
	case r.sharesPools():
		s.set("maxpeers", 3*(len(r.neighbours())+1)) // op-geth dials a third of them
	case r.hasPeers():
		s.set("maxpeers", maxReplicas)
	default:
		s.set("maxpeers", 0)
		return s
	}
	if pool := r.at[gethPool].of(i); pool.ip == everywhere {
		s.set("port", pool.port)
	} else {
		s.set("port", "") // any value, the unit's too, would replace ListenAddr
	}
	s.set("nodekey", r.config(c.name(gethKeyFile)))
	s.set("config", r.config(c.name(gethPeersFile)))
	return s
}
