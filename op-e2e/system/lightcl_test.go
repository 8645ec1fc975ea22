package system

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// TestLightCL has upstream's op-node follow a solo operator of init with --l2.follow.source. It derives nothing and has no gossip,
// so its client has every block from the operator's op-geth.
//
// Stage: all
func TestLightCL(t *testing.T) {
	s := newStack(t, devnet.Stock, func(c *genesis.Config) { c.Chains, c.OwnContracts, c.Lagoon = c.Chains[:1], false, 0 }, "op-geth")
	solo := s.first
	var listen []string
	for name, port := range map[string]int{
		"node-rpc": s.port(solo.name), "rpc": s.port(solo.name, "shared"), "geth-http": s.port(solo.client(chainA)),
		"geth-auth": freePort(t), "geth-p2p": freePort(t), "gossip": freePort(t), "metrics": freePort(t),
	} {
		listen = append(listen, fmt.Sprintf("%s=127.0.0.1:%d", name, port))
	}
	said := s.run(fmt.Sprintf("op-shared-sequencer init --dir solo --from chains --l1 %s --l1-beacon %s --listen %s", s.l1.HTTP(), s.l1.Beacon(), strings.Join(listen, ",")), nil)
	peer := regexp.MustCompile(`enode://[^,]+`).FindString(said)
	require.NotEmpty(t, peer, said)
	s.start("solo", "env GETH_CACHE=32 GETH_DATADIR_MINFREEDISK=0 op-shared-sequencer run --dir solo")
	t.Cleanup(func() { s.stop("solo") })
	solo.startBatcher(chainA, solo.chainURL(chainA))

	light := &machine{stack: s, name: "light"}
	engine := s.port(light.client(chainA), "auth")
	s.write("peer.toml", fmt.Sprintf("[Node.P2P]\nListenAddr = \"\"\nStaticNodes = [%q]\n", peer))
	s.run("stock-op-geth --datadir=light --cache=32 init chains/"+genesis.L2File(chainA), nil)
	s.start("light-client", fmt.Sprintf("stock-op-geth --datadir=light --networkid=%d --cache=32 --datadir.minfreedisk=0 --config=peer.toml --nodiscover --nat=none "+
		"--ipcdisable --syncmode=full --authrpc.jwtsecret=jwt.hex --authrpc.port=%d --http --http.port=%d", chainA, engine, s.port(light.client(chainA))))
	s.awaitLog("light-client", "HTTP server started")
	s.start("light-node", fmt.Sprintf("stock-op-node --l2.follow.source=%s --p2p.disable --safedb.path=safedb --l1=%s --l1.beacon=%s --l2=%s --l2.jwt-secret=jwt.hex --l2.enginekind=geth "+
		"--rollup.config=chains/%s --rollup.l1-chain-config=chains/%s --interop.dependency-set=chains/%s --rpc.addr=127.0.0.1 --rpc.port=%d",
		solo.chainURL(chainA), s.l1.HTTP(), s.l1.Beacon(), localURL(engine), genesis.RollupFile(chainA), genesis.L1File, s.genesis.SetFile(chainA), s.port(light.name)))

	var status eth.SyncStatus
	operators, replica := s.dial(solo.clientURL(chainA)), s.dial(light.clientURL(chainA))
	for range 2 { // it catches up, and goes on
		before := status.SafeL2.Number
		s.until("the Light CL's safe head", func() (bool, error) {
			err := s.call(light.nodeURL(), &status, "optimism_syncStatus")
			return status.SafeL2.Number > before, err
		})
		safe := bigInt(status.SafeL2.Number)
		require.Equal(t, must.Get(operators.HeaderByNumber(s.ctx, safe)).Hash(), status.SafeL2.Hash)
		s.until("its client to have that block", func() (bool, error) {
			header, err := replica.HeaderByNumber(s.ctx, safe)
			return err == nil && header.Hash() == status.SafeL2.Hash, err
		})
	}

	refusal, err := s.try("set -a; . solo/op-node.env; op-node read-safe-heads --from 901="+light.nodeURL(), nil)
	require.ErrorContains(t, err, "exit status 1")
	require.Contains(t, refusal, "it is a Light CL")
}
