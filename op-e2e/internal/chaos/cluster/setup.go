package cluster

import (
	"context"
	"crypto/ecdsa"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// flags splits a command line at its spaces, and then fills in a value for each %v. So values may have spaces.
func flags(format string, values ...any) []string {
	words := strings.Fields(format)
	for i, word := range words {
		if n := strings.Count(word, "%v"); n > 0 {
			words[i] = fmt.Sprintf(word, values[:n]...)
			values = values[n:]
		}
	}
	return words
}

func (c *Cluster) genesisFile(name string) string { return filepath.Join(c.GenesisDir(), name) }
func (c *Cluster) keyFile(name ...any) string     { return c.file(fmt.Sprint(name...) + ".key") }
func (c *Cluster) unpatched() bool                { return c.cfg.Programs.Engines != devnet.Process }
func (n *Node) engineDir(chain uint64) string {
	return filepath.Join(n.dir, fmt.Sprint("engine-", chain))
}
func (n *Node) sequencerDir() string { return filepath.Join(n.dir, "sequencer") }

// writeFiles writes the keys, and the genesis of a set.
func (c *Cluster) writeFiles() error {
	errs := []error{os.WriteFile(c.file("jwt"), []byte(strings.Repeat("7a", 32)), 0o600)}
	save := func(name ...any) func(*ecdsa.PrivateKey, error) {
		return func(key *ecdsa.PrivateKey, err error) {
			if err == nil {
				err = crypto.SaveECDSA(c.keyFile(name...), key)
			}
			errs = append(errs, err)
		}
	}
	save("relayer")(c.Keys().Relayer())
	for _, chain := range schedule.Chains {
		save("gossip-", chain)(c.Keys().SequencerP2P(chain))
		for _, n := range c.Operators() {
			save("engine-", n.index, "-", chain)(c.Keys().EngineNode(n.index, chain))
		}
	}
	for _, n := range c.Operators() {
		save("operator-", n.index)(c.Keys().Operator(n.index))
	}
	if c.inSet() {
		errs = append(errs, c.writeSet())
	}
	return errors.Join(errs...)
}

func (c *Cluster) writeSet() error {
	settings := config.DefaultSharedSequencer()
	settings.Subblocks = c.cfg.Schedule.Subblocks
	settings.Encrypted = true
	for _, chain := range schedule.Chains {
		settings.SyncChains = append(settings.SyncChains, sequence.ChainID(chain))
	}
	set := &operators.Genesis{Set: "chaos", Time: time.Now().UTC().Truncate(time.Second), Chains: settings.SyncChains, Params: settings.Params(protocol.Highest())}
	for _, n := range c.Nodes {
		keys, err := cometbft.InitKeys(config.ConsensusDir(n.sequencerDir()))
		if err != nil {
			return err
		}
		n.consensusPeer = keys.NodeID
		if c.follows(n) {
			continue
		}
		key, err := c.Keys().Operator(n.index)
		if err != nil {
			return err
		}
		set.Operators = append(set.Operators, operators.Operator{
			Name: OperatorName(n.index), Address: crypto.PubkeyToAddress(key.PublicKey), ConsensusKey: keys.ConsensusKey, Power: 1,
		})
	}
	return set.Write(c.file("operators.json"))
}

// initEngines makes each chain's database once, and copies it. op-reth makes its own at its first start.
func (c *Cluster) initEngines(ctx context.Context) error {
	if c.cfg.Programs.Engines == devnet.Reth {
		return nil
	}
	for _, chain := range schedule.Chains {
		empty := c.file(fmt.Sprint("empty-", chain))
		args := flags("--datadir %v --state.scheme path --cache 16 init %v", empty, c.genesisFile(genesis.L2File(chain)))
		if out, err := exec.CommandContext(ctx, c.cfg.Programs.Engine, args...).CombinedOutput(); err != nil {
			return fmt.Errorf("op-geth init of chain %d: %w: %s", chain, err, out)
		}
		for _, n := range c.Nodes {
			if err := os.CopyFS(n.engineDir(chain), os.DirFS(empty)); err != nil {
				return err
			}
		}
	}
	return nil
}

// mempoolPeers are the other operators' clients of a chain.
func (c *Cluster) mempoolPeers(n *Node, chain uint64) ([]string, error) {
	peers := []string{}
	for _, other := range c.Operators() {
		if other == n {
			continue
		}
		key, err := c.Keys().EngineNode(other.index, chain)
		if err != nil {
			return nil, err
		}
		peers = append(peers, embedded.Peer(&key.PublicKey, net.IPv4(127, 0, 0, 1), other.engines[chain].p2p).URLv4())
	}
	return peers, nil
}

func (c *Cluster) engineArgs(n *Node, chain uint64) ([]string, error) {
	e := n.engines[chain]
	node := reth.Node{
		Chain: c.genesisFile(genesis.L2File(chain)), DataDir: n.engineDir(chain), Public: reth.Loopback(e.public),
		Modules: embedded.PublicModules(), Auth: reth.Loopback(e.auth), JWTFile: c.file("jwt"),
	}
	if !c.cfg.Control {
		node.Filter = n.SequencerURL()
	}
	if c.inSet() && !c.follows(n) {
		peers, err := c.mempoolPeers(n, chain)
		if err != nil {
			return nil, err
		}
		node.Network = &reth.Network{Listen: reth.Loopback(e.p2p), KeyFile: c.keyFile("engine-", n.index, "-", chain), Peers: peers}
	}
	if c.cfg.Programs.Engines == devnet.Reth {
		return slices.Concat([]string{"node"}, node.Flags(), reth.DevFlags()), nil
	}
	return gethArgs(node, chain, c.file(fmt.Sprintf("engine-%d-%d.toml", n.index, chain)))
}

// gethArgs gives op-geth the settings of an op-reth. Its peers have no flag, and go into a file.
func gethArgs(n reth.Node, chain uint64, file string) ([]string, error) {
	modules := strings.Join(n.Modules, ",")
	args := flags(`--config %v --datadir %v --datadir.minfreedisk 0 --networkid %v --syncmode full --state.scheme path --cache 64
		--nodiscover --nat none --ipcdisable --history.logs.disable --verbosity 2
		--http --http.addr 127.0.0.1 --http.port %v --http.api %v --ws --ws.addr 127.0.0.1 --ws.port %v --ws.api %v
		--authrpc.addr 127.0.0.1 --authrpc.port %v --authrpc.jwtsecret %v`,
		file, n.DataDir, chain, n.Public.Port(), modules, n.Public.Port(), modules, n.Auth.Port(), n.JWTFile)
	if n.Filter != "" {
		args = append(args, "--rollup.interoprpc", n.Filter, "--rollup.interopmempoolfiltering")
	}
	if n.Network == nil {
		return append(args, "--maxpeers", "0", "--rollup.disabletxpoolgossip"), os.WriteFile(file, []byte("[Node.P2P]\nListenAddr = \"\"\n"), 0o644)
	}
	peers, err := json.Marshal(n.Network.Peers) // a list of strings is the same in TOML
	if err != nil {
		return nil, err
	}
	text := fmt.Sprintf("[Node.P2P]\nListenAddr = %q\nStaticNodes = %s\nTrustedNodes = %s\n", n.Network.Listen, peers, peers)
	return append(args, "--nodekey", n.Network.KeyFile), os.WriteFile(file, []byte(text), 0o644)
}

// link is the address at which a node reaches a port of an engine.
func (c *Cluster) link(e *engine, port int) string { return c.links.Link(0, e.auth, address(port)) }

func (c *Cluster) nodeArgs(n *Node) []string {
	kind := "geth"
	if c.cfg.Programs.Engines == devnet.Reth {
		kind = "reth"
	}
	args := flags(`--data-dir %v --l1 %v --l1.beacon %v --l1.http-poll-interval 2s --dependency-set %v --disable-p2p
		--vn.all.l1.epoch-poll-interval 12s --vn.all.sequencer.l1-confs 1 --vn.all.rollup.l1-chain-config %v
		--vn.all.l2.jwt-secret %v --vn.all.l2.enginekind %v --rpc.addr 127.0.0.1 --rpc.port %v --rpc.enable-admin`,
		filepath.Join(n.dir, "node"), n.l1.URL, n.beacon.URL, c.genesisFile(genesis.DepSetFile), c.genesisFile(genesis.L1File), c.file("jwt"), kind, n.rpc)
	for _, chain := range schedule.Chains {
		e := n.engines[chain]
		args = append(args, flags("--chains %v --vn.%v.rollup.config %v --vn.%v.l2 http://%v",
			chain, chain, c.genesisFile(genesis.RollupFile(chain)), chain, c.link(e, e.auth))...)
	}
	if c.cfg.Control {
		return append(args, "--vn.all.sequencer.enabled")
	}
	for _, own := range c.sequencerArgs(n) {
		args = append(args, "--shared-sequencer."+own)
	}
	return args
}

// sequencerArgs are the flags of the shared sequencer, without their prefix.
func (c *Cluster) sequencerArgs(n *Node) []string {
	args := flags("enabled data-dir=%v rpc.port=%v", n.sequencerDir(), n.sequencer)
	for _, chain := range schedule.Chains {
		if e := n.engines[chain]; c.unpatched() {
			args = append(args, flags("engines.public=%v=ws://%v", chain, c.link(e, e.public))...)
		}
		if c.follows(n) {
			args = append(args, flags("gossip-key-file=%v=%v", chain, c.keyFile("gossip-", chain))...)
		}
	}
	if !c.follows(n) {
		args = append(args, flags("relay.policy=all relayer-key-file=%v", c.keyFile("relayer"))...)
	}
	if !c.inSet() {
		return append(args, flags("subblocks-per-slot=%v bundles.encrypted sync-chains=%v,%v", c.cfg.Schedule.Subblocks, schedule.Chains[0], schedule.Chains[1])...)
	}
	args = append(args, flags("rotation=cometbft operators=%v consensus.listen=%v", c.file("operators.json"), address(n.consensus))...)
	for _, other := range c.Nodes {
		switch {
		case other == n:
		case !c.follows(other):
			args = append(args, flags("consensus.peers=%v@%v", other.consensusPeer, c.peers.Link(n.index, other.index, address(other.consensus)))...)
		case !c.follows(n):
			args = append(args, "consensus.peers="+cometbft.FollowerPrefix+other.consensusPeer)
		}
	}
	if c.follows(n) {
		return append(args, "follower")
	}
	return append(args, "operator-key-file="+c.keyFile("operator-", n.index))
}

// batcherArgs has a batcher read the followers, or else the only node.
func (c *Cluster) batcherArgs(chain uint64) ([]string, error) {
	key, err := c.Keys().Batcher(chain)
	if err != nil {
		return nil, err
	}
	args := flags(`--l1-eth-rpc %v --private-key %v --rpc.addr 127.0.0.1 --rpc.port 0 --max-channel-duration 2 --sub-safety-margin 4
		--poll-interval 2s --num-confirmations 1 --max-pending-tx 4 --txmgr.receipt-query-interval 1s --resubmission-timeout 12s
		--active-sequencer-check-duration 4s`, c.L1().HTTP(), hexutil.Encode(crypto.FromECDSA(key)))
	if chain == schedule.Chains[0] && c.cfg.Schedule.Has(schedule.BeaconFail, schedule.BeaconHang) { // blobs cost much processor time
		args = append(args, "--data-availability-type", "blobs")
	}
	var engines, nodes []string
	for _, n := range c.Nodes {
		if c.inSet() && !c.follows(n) {
			continue
		}
		engines = append(engines, n.EngineURL(chain))
		nodes = append(nodes, fmt.Sprintf("%s/%d", n.URL(), chain))
		if !c.cfg.Control && (c.follows(n) || c.unpatched()) {
			args = append(args, flags("--throttle.additional-endpoints %v/sequencer/%v", n.URL(), chain)...)
		}
	}
	return append(args, "--l2-eth-rpc", strings.Join(engines, ","), "--rollup-rpc", strings.Join(nodes, ",")), nil
}
