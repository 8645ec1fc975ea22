package system

import (
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/geth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
)

// TestEveryHashReachesALeader has an operator and two followers, one with our op-geth and one with unpatched clients. Each follower
// forwards the transactions of chain A only.
//
// Stage: all
func TestEveryHashReachesALeader(t *testing.T) {
	s := newSite(t, 2)
	for _, node := range []string{"op0", "ours", "stock"} {
		s.givePorts(node)
	}
	stockEngines := s.startStockClients("stock", s.gatewayURL("op0", chainA))
	s.must(layoutShell + fmt.Sprintf(`cp -r chains owner && rm chains/p2p-*.key
		op-shared-sequencer init --dir op0 --host 127.0.0.1 --from chains --no-challenger --gateway
		op-shared-sequencer genesis --set ours --chains 901,902 --param sync-chains=901,902 op0/card.json
		FOLLOWER="--follower --from owner --no-challenger --gateway --operators operators.json"
		op-shared-sequencer init --dir ours $FOLLOWER --forward-to 901=%s op0/card.json
		op-shared-sequencer init --dir stock $FOLLOWER %s op0/card.json
		op-shared-sequencer init --dir op0 --operators operators.json */card.json`, localURL(s.ports["op0"]["geth-http"]), stockEngines))
	s.run("op0")
	s.awaitGateways("op0")
	s.passes("op0", s.heads("op0"))
	operator := s.gateway("op0", chainA)

	padded := transferOf(chainA, 1, 1, params.TxGas*3/2)
	require.NoError(t, operator.SendTransaction(s.ctx, padded))
	sent := must.Get(operator.HeaderByNumber(s.ctx, nil)).Time

	for i, follower := range []string{"ours", "stock"} {
		t.Log("a follower:", follower)
		s.run(follower)
		s.awaitGateways(follower)
		s.passes(follower, s.heads("op0"))
		kept := transferOf(chainB, uint64(2+i), 0, params.TxGas)
		require.ErrorContains(t, s.gateway(follower, chainB).SendTransaction(s.ctx, kept), "--forward-to")
		s.runs(s.gateway(follower, chainA), transferOf(chainA, uint64(2+i), 0, params.TxGas))
		s.stop(follower)
	}

	t.Log("a transfer behind a gap outlives a remote transaction")
	s.until("135 seconds of blocks", func() error {
		if head := must.Get(operator.HeaderByNumber(s.ctx, nil)); head.Time < sent+135 {
			return fmt.Errorf("the head is at %d", head.Time)
		}
		return nil
	})
	s.runs(operator, transferOf(chainA, 1, 0, params.TxGas))
	must.Get(devnet.AwaitSuccess(s.ctx, operator, padded))

	t.Log("a chain that has left")
	s.runs(s.gateway("op0", chainB), transferOf(chainB, 1, 0, params.TxGas))
	s.must("op-shared-sequencer operators propose --dir op0 leave 902")
	s.await("the chain to leave", "op0", func(o *overview.Overview) bool { return o.Chains[1].Outside })
	s.runs(operator, transferOf(chainA, 1, 2, params.TxGas))
	require.ErrorContains(t, s.gateway("op0", chainB).SendTransaction(s.ctx, transferOf(chainB, 1, 1, params.TxGas)), "has left it")
}

// startStockClients starts a node's unpatched clients, of which chain A's forwards to a URL. It returns init's flags for them.
func (s *site) startStockClients(node, forwardTo string) (flags string) {
	s.must(`printf %064d 1 >stock.jwt && printf '[Node.P2P]\nListenAddr = ""\n' >no-peers.toml`)
	for i, chain := range []uint64{chainA, chainB} {
		dir, public, auth := fmt.Sprint(node, "-", chain), s.ports[node]["geth-http"]+i, s.ports[node]["geth-auth"]+i
		s.must(fmt.Sprintf("stock-op-geth init --datadir %s chains/%s", dir, genesis.L2File(chain)))
		command := fmt.Sprintf("stock-op-geth --datadir %s --config no-peers.toml --networkid %d --maxpeers 0 %s --authrpc.jwtsecret stock.jwt --authrpc.port %d "+
			"--http --http.port %d --http.api eth,net,web3,txpool,miner", dir, chain, strings.Join(geth.Flags(), " "), auth, public)
		if chain == chainA {
			command += " --rollup.txpool.enable-admission --rollup.sequencerhttp " + forwardTo
		}
		s.startAs(dir, command)
		flags += fmt.Sprintf(" --engine %d=%s --engine-jwt-secret %[1]d=stock.jwt --engine-public %[1]d=%[3]s", chain, localURL(auth), localURL(public))
	}
	return flags
}

func (s *site) gatewayURL(node string, chain uint64) string {
	return fmt.Sprint(localURL(s.ports[node]["rpc"]), "/eth/", chain)
}

func (s *site) gateway(node string, chain uint64) *ethclient.Client {
	c := must.Get(ethclient.Dial(s.gatewayURL(node, chain)))
	s.t.Cleanup(c.Close)
	return c
}

// awaitGateways waits until a node's gateways answer.
func (s *site) awaitGateways(node string) {
	for _, chain := range []uint64{chainA, chainB} {
		c := s.gateway(node, chain)
		s.until("the gateway of "+node, func() error { _, err := c.BlockNumber(s.ctx); return err })
	}
}

// runs sends a transaction, and waits for its receipt.
func (s *site) runs(at *ethclient.Client, tx *types.Transaction) {
	s.t.Helper()
	require.NoError(s.t, at.SendTransaction(s.ctx, tx))
	must.Get(devnet.AwaitSuccess(s.ctx, at, tx))
}

func transferOf(chain, user, nonce, gas uint64) *types.Transaction {
	tx := devnet.Transfer(chain, nonce, common.Address{0xa}, common.Big1)
	tx.Gas, tx.Tip, tx.FeeCap = gas, big.NewInt(params.GWei), big.NewInt(20*params.GWei)
	return must.Get(devnet.MustUser(user).Sign(tx))
}
