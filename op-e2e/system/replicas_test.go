package system

import (
	"context"
	"crypto/rand"
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// TestStockReplicas has upstream's op-node, with the libp2p that upstream ships, follow our sequencer by gossip alone.
// One replica dials the sequencer, and the sequencer dials the other.
//
// Stage: all
func TestStockReplicas(t *testing.T) {
	hasUpstreamsLibp2p(t, systemtest.Program(t, "stock-op-node"))
	w := newWorkplace(t, "stock-op-node", "stock-op-geth")
	s := start(t, func(c *devnet.Config) { c.P2P = true })
	replicas := startStockReplicas(s, w)
	require.NoError(t, devnet.ConnectPeers(s.ctx, s, replicas, []uint64{chainA}, s.net.log))
	require.NoError(t, devnet.ConnectPeers(s.ctx, replicas, s, []uint64{chainB}, s.net.log))

	// Batches bring the blocks from before gossip began.
	for _, id := range s.Chains() {
		w.awaitLog(replicaOf(id), "Received signed execution payload")
		missed := s.head(id)
		replicas.await(s, id, "to catch up", func(st *eth.SyncStatus) bool { return st.UnsafeL2.Number >= missed })
	}
	s.pauseBatchers()

	// Gossip treats large messages differently, and random bytes stay large.
	data := make([]byte, 100_000)
	rand.Read(data)
	large := s.NewBundle()
	for _, id := range s.Chains() {
		large.Tx(s.user(1), devnet.Tx{Chain: id, To: common.Address{0xa}, Gas: 5_000_000, Data: data})
	}
	s.executes(large)
	s.bridges(s.user(2), chainA, chainB)
	for _, id := range s.Chains() {
		head := s.head(id)
		st := replicas.await(s, id, "to have the blocks that L1 lacks", func(st *eth.SyncStatus) bool { return st.UnsafeL2.Number > head })
		require.Less(t, st.LocalSafeL2.Number, head)
		require.Equal(t, s.blockHash(id, st.UnsafeL2.Number), st.UnsafeL2.Hash, "chain %d", id)
	}
}

func hasUpstreamsLibp2p(t *testing.T, program string) {
	upstream, err := os.ReadFile(filepath.Join(systemtest.Root(t), "build", "upstream", "optimism", "go.mod"))
	require.NoError(t, err)
	info, err := buildinfo.ReadFile(program)
	require.NoError(t, err)
	linked := map[string]string{}
	for _, dep := range info.Deps {
		linked[dep.Path] = dep.Version
		if dep.Replace != nil {
			linked[dep.Path] = dep.Replace.Version
		}
	}
	for _, name := range []string{"go-libp2p", "go-libp2p-pubsub", "go-libp2p-mplex", "go-yamux/v5"} {
		path := "github.com/libp2p/" + name
		_, required, found := strings.Cut(string(upstream), "\t"+path+" ")
		require.True(t, found, "upstream does not require %s", path)
		require.Equal(t, strings.Fields(required)[0], linked[path], "%s in %s", path, program)
	}
}

// stockReplicas are the URLs of upstream's op-nodes, by chain.
type stockReplicas map[uint64]string

func (r stockReplicas) NodeRPC(chain uint64) string { return r[chain] }

func replicaOf(chain uint64) string { return fmt.Sprint("replica-", chain) }

func (w *workplace) awaitLog(service, text string) {
	w.t.Helper()
	w.until(fmt.Sprintf("%s to log %q", service, text), func() (bool, error) {
		logged, err := os.ReadFile(w.path("logs", service))
		return strings.Contains(string(logged), text), err
	})
}

func startStockReplicas(s *scenario, w *workplace) stockReplicas {
	require.NoError(s.t, s.Genesis().Write(w.path("chains")))
	w.write("jwt.hex", strings.Repeat("11", 32))
	w.write("no-peers.toml", "[Node.P2P]\nListenAddr = \"\"\n")
	replicas := stockReplicas{}
	for _, id := range s.Chains() {
		client, engine, node := fmt.Sprint("client-", id), freePort(s.t), freePort(s.t)
		w.run(fmt.Sprintf("stock-op-geth --datadir=%s --cache=32 init chains/%s", client, genesis.L2File(id)), nil)
		w.start(client, fmt.Sprintf("stock-op-geth --datadir=%s --networkid=%d --cache=32 --datadir.minfreedisk=0 --config=no-peers.toml --maxpeers=0 --nodiscover --nat=none "+
			"--ipcdisable --syncmode=full --authrpc.jwtsecret=jwt.hex --authrpc.port=%d", client, id, engine))
		w.awaitLog(client, "HTTP server started")
		w.start(replicaOf(id), fmt.Sprintf("stock-op-node --log.level=debug --l1=%s --l1.beacon=%s --l1.http-poll-interval=500ms --l2=%s --l2.jwt-secret=jwt.hex --l2.enginekind=geth "+
			"--rollup.config=chains/%s --rollup.l1-chain-config=chains/%s --interop.dependency-set=chains/%s --rpc.addr=127.0.0.1 --rpc.port=%d "+
			"--p2p.listen.ip=127.0.0.1 --p2p.listen.tcp=0 --p2p.no-discovery --p2p.bootnodes= --p2p.priv.path=%d.key --p2p.peerstore.path=memory --p2p.discovery.path=memory",
			s.L1().HTTP(), s.L1().Beacon(), localURL(engine), genesis.RollupFile(id), genesis.L1File, s.Genesis().SetFile(id), node, id))
		replicas[id] = localURL(node)
		rpc := s.dial(replicas[id]).Client()
		w.until(replicaOf(id), func() (bool, error) { return true, rpc.CallContext(s.ctx, nil, "opp2p_self") })
	}
	return replicas
}

func (r stockReplicas) await(s *scenario, chain uint64, what string, holds func(*eth.SyncStatus) bool) *eth.SyncStatus {
	rpc, status := s.dial(r[chain]).Client(), new(eth.SyncStatus)
	s.until(replicaOf(chain)+" "+what, func(ctx context.Context) (bool, error) {
		err := rpc.CallContext(ctx, status, "optimism_syncStatus")
		return err == nil && holds(status), err
	})
	return status
}
