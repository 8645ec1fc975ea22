package system

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
)

// unpatched gives a devnet the client of a chain that exists: the op-reth whose path is in RETH, else an op-geth with
// only the rules of upgrades. `make test-reth` runs the tests that call it.
func unpatched(t *testing.T, c *devnet.Config) devnet.EngineMode {
	t.Helper()
	c.Reth = os.Getenv("RETH")
	if c.Reth != "" {
		return devnet.Reth
	}
	c.Geth = verifierGeth(t)
	return devnet.Stock
}

// TestStockClients has an operator whose execution clients have nothing of this project but the rules of upgrades.
func TestStockClients(t *testing.T) {
	part := share(t, func(c *devnet.Config) { c.Engines, c.StatusPage = unpatched(t, c), true }).part
	part("StockL1Reorg", l1Reorg)
	part("StockLockstep", func(s *scenario) { lockstep(s, 8, 20) })
	part("StockSynchronousCalls", synchronousCalls)
	part("GatewayOnUnpatchedClients", gatewayOnClient)
	part("StockClientIsKilled", clientIsKilled)
	part("StockClientHangs", engineHangs)
	part("TakeOver", takeOver)
	part("RoomAloneOnStock", roomAndFees)
}

func clientIsKilled(s *scenario) {
	g := s.EngineProcess(chainB)
	// A stock op-geth that has never stopped cleanly has no state but that of genesis on its disk. If it is killed, it
	// waits for a snap sync, and takes no block.
	require.NoError(s.t, g.Stop(s.ctx))
	require.NoError(s.t, g.Start(s.ctx))
	s.catchUp()
	s.awaitBlocks(chainB, 3) // which the crash takes
	engineFails(s, func() (back func()) {
		g.Kill()
		return func() { require.NoError(s.t, g.Start(s.ctx)) }
	})
}

// takeOver: an op-node without any data goes on with the chains that the clients have. TestAdopting gets them from upstream's.
func takeOver(s *scenario) {
	s.awaitSlots(3)
	resume := s.pauseBatchers()
	require.NoError(s.t, s.StopNode(s.ctx))
	before := s.heads()
	for _, dir := range []string{s.Operator(0).SequencerDir(), filepath.Join(s.Dir(), "node")} {
		require.DirExists(s.t, dir)
		require.NoError(s.t, os.RemoveAll(dir))
	}
	require.NoError(s.t, s.StartNode(s.ctx))
	resume()
	s.awaitCrossSafe(s.bridges(s.user(0), chainA, chainB)[0].Timestamp)
	s.keeps(before)
}

// TestMixedClients has four operators. The first two have such clients, and the others have ours.
func TestMixedClients(t *testing.T) {
	var net *faultnet.Network
	var successor *recording
	part := share(t, func(c *devnet.Config) {
		mode := unpatched(t, c)
		net, successor = proxies(t), newRecording()
		c.Operators, c.Joiners, c.EnginesOf = members, 1, map[int]devnet.EngineMode{0: mode, 1: mode}
		c.ConsensusDial, c.Ports.Metrics, c.L1Finality = net.Link, freePort(t), 4
		c.OperatorOptions = func(i int, o *service.Options) {
			if i == members {
				o.Machine = successor.wrap
			}
		}
	}).part
	part("StockClientsOfTwo", func(s *scenario) {
		intentsToAny(s, s.Operators())
		bracketsToAny(s, s.Operators()[1:3])
		s.step("agree", agree)
		refunded(s)
		s.sameChains()
		votersDoNotBuild(s)
	})
	part("RoomOfSetOnStock", scarceRoom)
	part("EnginesOfTwoOperatorsHang", twoEnginesHang)
	part("SafeHeads", func(s *scenario) { safeHeads(s, net) })
	part("PoolsGossip", poolsGossip)
	part("OperatorKeys", func(s *scenario) { operatorKeys(s, successor) })
}

// votersDoNotBuild: the first operator's client gets each block once, and has built only those that it has led.
func votersDoNotBuild(s *scenario) {
	text := s.fetchPage(s.Endpoints().Metrics)
	calls := func(method string) (n int) {
		for _, m := range regexp.MustCompile(`sequencer_rpc_client_requests_total{method="`+method+`.*} (\d+)`).FindAllStringSubmatch(text, -1) {
			count, err := strconv.Atoi(m[1])
			require.NoError(s.t, err)
			n += count
		}
		return n
	}
	built, validated := calls("engine_getPayload"), calls("engine_newPayload")
	s.t.Logf("built %d blocks, validated %d", built, validated)
	require.Positive(s.t, built)
	require.Less(s.t, built, validated)
}

// poolsGossip: a transaction that one operator's client takes reaches all others. It stops the op-nodes, so that no block
// can carry it there.
func poolsGossip(s *scenario) {
	s.pauseBatchers()
	for _, o := range s.Operators() {
		require.NoError(s.t, o.StopNode(s.ctx))
		s.afterwards(func() { require.NoError(s.t, o.StartNode(s.ctx)) })
	}
	for _, from := range s.Operators() {
		c := from.Client(chainA)
		sender := s.user(uint64(from.Index()))
		nonce, err := c.PendingNonceAt(s.ctx, sender.Address)
		require.NoError(s.t, err)
		tx := s.signed(sender, devnet.Tx{Chain: chainA, Nonce: nonce, To: sender.Address})
		require.NoError(s.t, c.SendTransaction(s.ctx, tx))
		for _, to := range s.Operators() {
			c := to.Client(chainA)
			s.until(fmt.Sprintf("operator %d to have the transaction of operator %d", to.Index(), from.Index()), func(ctx context.Context) (bool, error) {
				_, pending, err := c.TransactionByHash(ctx, tx.Hash())
				return pending, err
			})
		}
	}
}
