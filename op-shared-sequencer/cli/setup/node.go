package setup

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

type setting struct{ flag, value string }

type settings []setting

func (s *settings) set(flag string, value any) { *s = append(*s, setting{flag, fmt.Sprint(value)}) }

func (s *settings) list(flag string, values []string) {
	if len(values) > 0 {
		s.set(flag, strings.Join(values, ","))
	}
}

// env writes them as environment variables. help is the command that explains them.
func (s settings) env(help string, variable func(flag string) string) []byte {
	out := fmt.Appendf(nil, "# Made by op-shared-sequencer init, and yours to change. Each flag of `%s` is a variable.\n", help)
	for _, x := range s {
		out = fmt.Appendf(out, "%s=%s\n", variable(x.flag), envfile.Quote(x.value))
	}
	return out
}

func (p *Plan) chainList() string {
	var ids []string
	for _, c := range p.Chains {
		ids = append(ids, fmt.Sprint(c.ID))
	}
	return strings.Join(ids, ",")
}

func (r *run) nodeEnv() []byte {
	var ids []uint64
	for _, c := range r.Chains {
		ids = append(ids, c.ID)
	}
	byName := map[string]cli.Flag{}
	for _, f := range flags.All(ids) {
		byName[f.Names()[0]] = f
	}
	return r.nodeSettings().env("op-node --chains "+r.chainList()+" --help", func(flag string) string {
		return byName[flag].(interface{ GetEnvVars() []string }).GetEnvVars()[0]
	})
}

// nodeSettings are op-node's flags, as op-node/README.md explains them.
func (r *run) nodeSettings() (s settings) {
	s.set("chains", r.chainList())
	s.set("data-dir", r.nodeDir())
	s.set("l1", r.L1)
	s.set("l1.beacon", r.Beacon)
	if r.files.has(l1File) {
		s.set("vn.all.rollup.l1-chain-config", r.config(l1File))
	}
	if r.files.has(depSetFile) {
		s.set("dependency-set", r.config(depSetFile))
	}
	s.set("rpc.port", nodePort)
	s.set("rpc.enable-admin", true)
	s.set("metrics.enabled", true)
	r.chainSettings(&s)
	r.gossipSettings(&s)
	s.set(flags.Enabled.Name, true)
	s.set(flags.RelayerKeyFile.Name, r.config(relayerFile))
	if r.Set == nil {
		return s
	}
	s.set(flags.Rotation.Name, "cometbft")
	s.set(flags.Operators.Name, r.config(setFile))
	s.set(flags.OperatorKeyFile.Name, r.operatorKey())
	s.set(flags.OperatorPasswordFile.Name, r.config(passwordFile))
	s.set(flags.ConsensusListen.Name, fmt.Sprintf("0.0.0.0:%d", consensusPort))
	var peers []string
	for _, p := range r.peers {
		peers = append(peers, p.Peer)
	}
	s.list(flags.ConsensusPeers.Name, peers)
	return s
}

func (r *run) chainSettings(s *settings) {
	var public []string
	for i, c := range r.Chains {
		if name := c.name(rollupFile); r.files.has(name) {
			s.set(c.name("vn.%d.rollup.config"), r.config(name))
		} else {
			s.set(c.name("vn.%d.network"), c.network())
		}
		engine, jwt := c.Engine, c.name(clientJWTFile)
		if engine == "" {
			engine, jwt = local(authPort(i)), jwtFile
		}
		s.set(c.name("vn.%d.l2"), engine)
		s.set(c.name("vn.%d.l2.jwt-secret"), r.config(jwt))
		if c.Public == "" {
			s.set(c.name("vn.%d.l2.enginekind"), "geth")
		} else {
			public = append(public, c.name("%d=")+c.Public)
		}
	}
	s.list(flags.EnginesPublic.Name, public)
}

func (r *run) gossipSettings(s *settings) {
	if !r.gossips() {
		s.set("disable-p2p", true)
		return
	}
	s.set("vn.all.p2p.no-discovery", true)
	s.set("vn.all.p2p.bootnodes", "")
	var keys []string
	for i, c := range r.Chains {
		s.set(c.name("vn.%d.p2p.listen.tcp"), gossipPort(i))
		keys = append(keys, c.name("%d=")+r.config(c.name(gossipFile)))
	}
	s.list(flags.GossipKeyFile.Name, keys)
}

func local(port int) string { return fmt.Sprintf("http://127.0.0.1:%d", port) }
