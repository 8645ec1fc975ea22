package system

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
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

// TestStockClients: an operator has execution clients without anything of this project but the rules of upgrades.
func TestStockClients(t *testing.T) {
	s := start(t, func(c *devnet.Config) {
		c.Engines = unpatched(t, c)
		c.StatusPage = true
	})
	u := s.signer()
	t.Run("lockstep", func(t *testing.T) { lockstep(s.in(t), 15, 20) })
	t.Run("messages in the slot", func(t *testing.T) { laterPosition(s.in(t), s.user(6)) })
	t.Run("synchronous calls", func(t *testing.T) { synchronousCalls(s.in(t)) })
	t.Run("L1 reorg", func(t *testing.T) { l1Reorg(s.in(t), u) })
	t.Run("one is restarted and killed", func(t *testing.T) {
		s := s.in(t)
		g := s.EngineProcess(chainB)
		// A stock op-geth that has never stopped cleanly has no state but that of genesis on its disk. If it is killed, it
		// waits for a snap sync, and takes no block.
		require.NoError(t, g.Stop(s.ctx))
		require.NoError(t, g.Start(s.ctx))
		require.NoError(t, s.AwaitOnTime(s.ctx))
		s.awaitBlocks(chainB, 3) // which the crash takes
		engineFails(s, func() (back func()) {
			g.Kill()
			return func() { require.NoError(t, g.Start(s.ctx)) }
		})
	})
	t.Run("one hangs", func(t *testing.T) {
		s := s.in(t)
		engineFails(s, func() (back func()) { return s.hang(0) })
	})
}

// TestStockClientsOfTwo: two of four operators have such clients, the others have ours. They lead in turn and agree
// on the same blocks.
func TestStockClientsOfTwo(t *testing.T) {
	s := start(t, func(c *devnet.Config) {
		mode := unpatched(t, c)
		c.Operators = 4
		c.Ports.Metrics = freePort(t)
		c.EnginesOf = map[int]devnet.EngineMode{0: mode, 1: mode}
	})
	load, err := s.StartLoad(10)
	require.NoError(t, err)
	stop := sync.OnceFunc(func() { load.Stop() })
	defer stop()
	intentsToAny(s, s.Operators())
	bracketsToAny(s, s.Operators())
	agree(s)
	refunded(s)
	s.sameChains()
	votersDoNotBuild(s)
	stop()
	poolsGossip(s)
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
	require.Less(s.t, built, validated)
}

// poolsGossip: a transaction that one operator's client takes reaches all others. It stops the op-nodes, so that no block
// can carry it there.
func poolsGossip(s *scenario) {
	require.NoError(s.t, s.StopBatchers())
	for _, o := range s.Operators() {
		require.NoError(s.t, o.StopNode(s.ctx))
	}
	for _, from := range s.Operators() {
		c, err := from.Eth(chainA)
		require.NoError(s.t, err)
		sender := s.user(uint64(from.Index()))
		nonce, err := c.PendingNonceAt(s.ctx, sender.Address)
		require.NoError(s.t, err)
		tx, err := sender.Sign(devnet.Tx{Chain: chainA, Nonce: nonce, To: sender.Address})
		require.NoError(s.t, err)
		require.NoError(s.t, c.SendTransaction(s.ctx, tx))
		for _, to := range s.Operators() {
			c, err := to.Eth(chainA)
			require.NoError(s.t, err)
			s.until(fmt.Sprintf("operator %d to have the transaction of operator %d", to.Index(), from.Index()), func(ctx context.Context) (bool, error) {
				_, pending, err := c.TransactionByHash(ctx, tx.Hash())
				return pending, err
			})
		}
	}
}
