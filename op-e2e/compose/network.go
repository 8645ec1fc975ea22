package compose

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// makeNetwork runs init for every node, which keeps its keys, and moves the commands into containers.
func (l *layout) makeNetwork(ctx context.Context, dir string) (*network.Network, error) {
	m := network.Manifest{
		Genesis: filepath.Join(dir, genesisDir), Chains: l.ChainIDs, L1BlockTime: l.l1BlockTime(), Gateway: true, Small: true,
		Set: l.Project, SetFile: filepath.Join(dir, setFile), Params: protocol.Default(), Route: l.route,
	}
	m.Params.Refunds, m.Params.Encrypted = protocol.RefundsBackrun, true
	if len(l.ChainIDs) > 1 {
		m.Params.SyncChains = protocol.ChainList(l.ChainIDs)
	}
	if l.Reth != "" {
		m.Client = devnet.Reth
	}
	var batchers []string
	for _, id := range l.ChainIDs {
		batchers = append(batchers, fmt.Sprint(id, "=", l.batcherAddress(id)))
	}
	for _, o := range l.nodes() {
		if err := adoptKeys(dir, o.Number); err != nil {
			return nil, fmt.Errorf("keys of %s: %w", title(o.Number), err)
		}
		m.Nodes = append(m.Nodes, network.Node{
			Name: fmt.Sprint("operator-", o.Number), Key: o.Number - 1, Power: o.Power, Follower: isFollower(o.Number),
			Dir: filepath.Join(dir, homeOf(o.Number)), State: filepath.Join(dir, stateOf(o.Number)), L1: l1URL, Beacon: beaconURL,
			Listen:   []string{fmt.Sprint("node-rpc=0.0.0.0:", rpcPort), "rpc=0.0.0.0", "metrics=0.0.0.0", "batcher=0.0.0.0", "geth-http=0.0.0.0", "geth-auth=0.0.0.0"},
			Batchers: batchers,
		})
	}
	n, err := network.Make(ctx, m)
	if err != nil {
		return nil, err
	}
	for i, o := range l.nodes() {
		l.containNode(n.Homes[i], o.Number)
		for _, id := range l.ChainIDs {
			l.containClient(n.Homes[i], o.Number, id)
		}
	}
	return n, nil
}

// adoptKeys puts the keys of a node that an earlier release made where init looks for them.
func adoptKeys(dir string, number int) error {
	home, to := filepath.Join(dir, homeOf(number)), filepath.Join(dir, keysOf(number), consensusDir)
	if !exists(filepath.Join(home, consensusDir)) || exists(to) {
		return nil
	}
	// Its parts of the threshold key are encrypted to the operator key.
	if key, err := os.ReadFile(filepath.Join(home, "operator.key")); err == nil {
		if err := writeFile(filepath.Join(home, "encryption.key"), key); err != nil {
			return err
		}
	}
	return os.CopyFS(to, os.DirFS(filepath.Join(home, consensusDir)))
}

// route names the container that has a listener. Each has its image's ports.
func (l *layout) route(_ int, to network.Listener, _ string) string {
	number := l.nodes()[to.Node].Number
	switch to.Port {
	case network.Public:
		return fmt.Sprint(engineService(number, to.Chain), ":", rpcPort)
	case network.Pool:
		return fmt.Sprint(engineService(number, to.Chain), ":", enginePeerPort)
	case network.Auth:
		return fmt.Sprint(engineAlias(number, to.Chain), ":", authPort)
	case network.SequencerRPC:
		return fmt.Sprint(nodeService(number), ":", sequencerRPC)
	case network.Batcher:
		return fmt.Sprint(batcherAlias(number), ":", flags.BatcherPort.Value)
	case network.Consensus:
		return fmt.Sprint(nodeService(number), ":", consensusPort)
	}
	return fmt.Sprint(nodeService(number), ":", rpcPort)
}

// containNode has all in which a container's op-node differs from an operator's.
func (l *layout) containNode(h *network.Home, number int) {
	h.Node.Replace(h.SequencerDir(), "/keys", h.NodeDir(), "/data", h.Config, "/config")
	h.Node.Set(flags.Refunds.Name, protocol.RefundsBackrun).Set(flags.RelayBudget.Name, 0)
	if !l.alone() { // a machine that needs longer blocks also needs longer to propose them
		h.Node.Set(flags.TimeoutPropose.Name, l.slot()/4).Set(flags.TimeoutVote.Name, l.slot()/20)
	}
	if isFollower(number) { // its own clients forward no transactions
		var clients []string
		for _, id := range l.ChainIDs {
			clients = append(clients, fmt.Sprintf("%d=http://%s:%d", id, engineService(l.Members[0].Number, id), rpcPort))
		}
		h.Node.Set(flags.Gateway.Name, strings.Join(clients, ","))
	}
}

// containClient is containNode for an execution client.
func (l *layout) containClient(h *network.Home, number int, chain uint64) {
	c := h.Clients[chain]
	modules := c.Get("http.api") + ",debug"
	c.Replace(h.Config, "/config")
	c.Set("datadir", "/data").Set("http.port", rpcPort).Set("ws.port", rpcPort).Set("authrpc.port", authPort).Set("http.api", modules).Set("ws.api", modules)
	sharesPool := !l.alone() && !isFollower(number)
	if sharesPool {
		c.Set("port", enginePeerPort)
	}
	if l.Reth != "" { // it takes no host name for the Engine API, so the secret alone keeps the other networks out
		c.Set("metrics", fmt.Sprint("0.0.0.0:", gethMetrics))
		return
	}
	if sharesPool { // the same for a set of any size, so that a new operator restarts no container
		c.Set("maxpeers", 3*MaxOperators)
	}
	c.Set("override.genesis", "/config/genesis/"+genesis.L2File(chain)) // in place of op-geth init
	c.Set("http.vhosts", "localhost,"+engineService(number, chain))
	c.Set("authrpc.addr", engineAlias(number, chain)).Set("authrpc.vhosts", engineAlias(number, chain))
	c.Set("metrics", true).Set("metrics.addr", "0.0.0.0").Set("metrics.port", gethMetrics)
}
