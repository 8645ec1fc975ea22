package system

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/p2p/enode"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/mempool"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/footprint"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// poolWatch has the transactions that have entered a client's mempool.
type poolWatch chan common.Hash

func watchPool(t *testing.T, ctx context.Context, url string) poolWatch {
	t.Helper()
	c, err := gethrpc.DialContext(ctx, url)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	hashes := make(chan common.Hash, 1<<12)
	_, err = c.EthSubscribe(ctx, hashes, "newPendingTransactions")
	require.NoError(t, err)
	return hashes
}

// news returns those since its last call.
func (w poolWatch) news() (hashes []common.Hash) {
	for len(w) > 0 {
		hashes = append(hashes, <-w)
	}
	return hashes
}

// dialAsStranger starts a client that is in nobody's settings, and knows the enodes of some cards.
func dialAsStranger(t *testing.T, ctx context.Context, chain *core.Genesis, enodes ...string) *embedded.Node {
	t.Helper()
	cfg := embedded.Config{Chain: chainA, Genesis: chain, WS: &embedded.Listen{}, P2P: &embedded.P2P{}, Log: logger(t).New("service", "stranger")}
	for _, url := range enodes {
		cfg.P2P.Peers = append(cfg.P2P.Peers, enode.MustParseV4(url))
	}
	stranger, err := embedded.Start(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, stranger.Close()) })
	// op-geth takes gossip once it has been told its head.
	require.NoError(t, stranger.Engine().SetHead(ctx, stranger.Backend().BlockChain().Genesis().Hash(), common.Hash{}, common.Hash{}))
	waitFor(t, ctx, "the stranger's connections", func(context.Context) (bool, error) { return stranger.Peers() == len(enodes), nil })
	return stranger
}

func waitFor(t *testing.T, ctx context.Context, what string, done func(context.Context) (bool, error)) {
	t.Helper()
	patience, cancel := context.WithTimeout(ctx, pace.Hung())
	defer cancel()
	require.NoError(t, devnet.WaitFor(patience, what, done))
}

// fetchesBlocks has a replica get a client's newest block, which only its peers can give it.
func fetchesBlocks(t *testing.T, ctx context.Context, replica *embedded.Node, from *ethclient.Client) {
	t.Helper()
	head, err := from.HeaderByNumber(ctx, nil)
	require.NoError(t, err)
	waitFor(t, ctx, "the replica to fetch the chain", func(ctx context.Context) (bool, error) {
		return true, replica.Engine().SetHead(ctx, head.Hash(), common.Hash{}, common.Hash{})
	})
}

// TestPrivateMempool has operators with both kinds of client. One with each kind joins, by approvals and by a registry, and one
// that the others' settings name is removed.
//
// Stage: all
func TestPrivateMempool(t *testing.T) {
	s := start(t, func(c *devnet.Config) {
		mode := unpatched(t, c)
		c.Operators, c.Joiners, c.EnginesOf = 3, 2, map[int]devnet.EngineMode{0: mode, 4: mode}
		c.L1Finality, c.NoBatcher = 2, true
	})
	unpatchedOne, patchedOne, removed := s.Operator(0), s.Operator(1), s.Operator(2)
	watches := map[*devnet.Operator]poolWatch{}
	watch := func(o *devnet.Operator) { watches[o] = watchPool(t, s.ctx, o.EngineWS(chainA)) }
	for _, o := range s.Operators() {
		watch(o)
	}
	sender := s.user(0)
	// reached sends a transaction to an operator's client, and returns the operators that had it before its block.
	reached := func(from *devnet.Operator) (indexes []int) {
		tx := s.signNext(sender, devnet.Tx{Chain: chainA, To: sender.Address})
		require.NoError(t, from.Client(chainA).SendTransaction(s.ctx, tx))
		s.until("its block", func(context.Context) (bool, error) { return s.included(chainA, tx.Hash()), nil })
		s.awaitSlots(1)
		for o, w := range watches {
			if slices.Contains(w.news(), tx.Hash()) {
				indexes = append(indexes, o.Index())
			}
		}
		slices.Sort(indexes)
		return indexes
	}
	// sharedAmong waits until transactions reach exactly these operators, twice in a row from each sender.
	sharedAmong := func(want []int, senders ...*devnet.Operator) {
		t.Helper()
		s.until(fmt.Sprint("the mempool to be shared among ", want), func(context.Context) (bool, error) {
			for _, from := range slices.Repeat(senders, 2) {
				if got := reached(from); !slices.Equal(got, want) {
					return false, fmt.Errorf("a transaction at operator %d has reached %v", from.Index(), got)
				}
			}
			return true, nil
		})
	}

	own, err := mempool.Unpatched(unpatchedOne.Client(chainA).Client().CallContext).Enode(s.ctx)
	require.NoError(t, err)
	replica := dialAsStranger(t, s.ctx, s.Genesis().L2[chainA], strings.Replace(own, "@0.0.0.0:", "@127.0.0.1:", 1))
	strangers := watchPool(t, s.ctx, replica.WSEndpoint())
	sharedAmong([]int{0, 1, 2}, unpatchedOne, patchedOne)
	require.Empty(t, strangers.news())
	fetchesBlocks(t, s.ctx, replica, unpatchedOne.Client(chainA))

	first, second := s.Joiner(0), s.Joiner(1)
	for _, o := range []*devnet.Operator{first, second} {
		require.NoError(t, o.Start(s.ctx))
		s.follows(o)
		watch(o)
	}
	sharedAmong([]int{0, 1, 2}, unpatchedOne, patchedOne) // they are only shadow nodes
	keys, err := cometbft.InitKeys(config.ConsensusDir(first.SequencerDir()))
	require.NoError(t, err)
	s.agreeTo([]int{0, 1, 2}, "add", "operator-3", first.Address().Hex(), keys.ConsensusKey.String(), "1")
	s.inSet(first, first.Address(), true)
	sharedAmong([]int{0, 1, 2, 3}, unpatchedOne, patchedOne, first)

	s.adoptsRegistry().joins(second)
	s.inSet(second, second.Address(), true)
	sharedAmong([]int{0, 1, 2, 3, 4}, unpatchedOne, patchedOne, second)

	s.agreeTo([]int{0, 1, 3, 4}, "remove", removed.Address().Hex())
	s.inSet(removed, removed.Address(), false)
	sharedAmong([]int{0, 1, 3, 4}, unpatchedOne, patchedOne, first, second)
	require.Empty(t, strangers.news())

	s.step("traces", tracesOnlyForIndexers)
}

// tracesOnlyForIndexers: the first operator's client is unpatched, and its devnet names the loopback.
func tracesOnlyForIndexers(s *scenario) {
	sender, tracer := s.user(0), map[string]string{"tracer": "callTracer"}
	tx := s.signNext(sender, devnet.Tx{Chain: chainA, To: sender.Address})
	require.NoError(s.t, s.engine(chainA).SendTransaction(s.ctx, tx))
	s.until("its block", func(context.Context) (bool, error) { return s.included(chainA, tx.Hash()), nil })
	trace := func(o *devnet.Operator) (refusals []string) {
		gateway := s.dial(fmt.Sprintf("%s/eth/%d", o.SharedSequencerURL(), chainA)).Client()
		for method, args := range map[string][]any{
			"debug_traceCall": {map[string]any{"to": sender.Address}, "latest", tracer}, "debug_traceTransaction": {tx.Hash(), tracer},
			"debug_traceBlockByNumber": {"latest", tracer},
		} {
			if err := gateway.CallContext(s.ctx, new(json.RawMessage), method, args...); err != nil {
				refusals = append(refusals, err.Error())
			}
		}
		execution, err := o.RPC().TraceTransaction(s.ctx, tx.Hash())
		require.NoError(s.t, err)
		if execution.Untraced != "" {
			refusals = append(refusals, execution.Untraced)
		}
		return refusals
	}
	s.has(s.Operator(1))
	require.Empty(s.t, trace(s.Operator(1)), "our op-geth")
	require.Empty(s.t, trace(s.Operator(0)), "an indexer")
	s.reconfigure(func(c *config.Config) { c.SharedSequencer.RPCTrusted = nil })
	refusals := trace(s.Operator(0))
	require.Len(s.t, refusals, 4)
	for _, refusal := range refusals {
		require.Contains(s.t, refusal, "--shared-sequencer.rpc.trusted")
	}
}

// Our op-geth has the settings that init wrote in v0.1.6, which name no policy for gossip.
//
// Stage: all
func TestStrangersAtAClient(t *testing.T) {
	testStrangersAtAClient(t, devnet.Process, systemtest.Program(t, "op-geth"))
}

// Here only init's settings, and the gateway, keep them out.
//
// Stage: all
func TestStrangersAtAStockClient(t *testing.T) {
	var c devnet.Config
	mode := unpatched(t, &c)
	testStrangersAtAClient(t, mode, cmp.Or(c.Reth, c.Geth))
}

func testStrangersAtAClient(t *testing.T, engines devnet.EngineMode, program string) {
	ctx := systemtest.Context(t)
	plan := schedule.Schedule{Operators: 2, Subblocks: 1, BlockTimes: map[uint64]uint64{chainA: 2, chainB: 2}}
	c, err := cluster.Start(ctx, cluster.Config{
		Schedule: plan.Slowed(pace.Seconds(1)), Gateway: true, Direct: true,
		Programs: cluster.Programs{Node: systemtest.Program(t, "op-node"), Engine: program, Engines: engines},
		Dir:      t.TempDir(), Logs: filepath.Join(systemtest.Dir(t), t.Name()), Log: logger(t),
		Adjust: func(n *cluster.Node) error {
			client := n.Clients[chainA]
			client.Set("http.api", client.Get("http.api")+",debug") // as the chart has it
			switch engines {
			case devnet.Process:
				client.Unset("rollup.txpool.trusted-peers-only")
			case devnet.Reth:
				client.Set("ws.api", client.Get("http.api"))
			}
			return nil
		},
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, c.Close()) }()
	operator := c.Nodes[0]
	gateway, err := ethclient.Dial(fmt.Sprintf("%s/eth/%d", operator.URL(network.SequencerRPC, 0), chainA))
	require.NoError(t, err)
	waitFor(t, ctx, "the first blocks", func(ctx context.Context) (bool, error) {
		head, err := gateway.BlockNumber(ctx)
		return head > 2, err
	})

	t.Run("mempool", func(t *testing.T) {
		var card struct{ Enodes map[uint64]string }
		data, err := os.ReadFile(filepath.Join(operator.Config, "card.json"))
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(data, &card))
		stranger := dialAsStranger(t, ctx, c.Genesis().L2[chainA], card.Enodes[chainA])
		strangers, others := watchPool(t, ctx, stranger.WSEndpoint()), watchPool(t, ctx, "ws://"+c.Nodes[1].Addr(network.Public, chainA))
		sender, nonce, shared := devnet.MustUser(1), uint64(0), 0
		waitFor(t, ctx, "the other operator to get three transactions", func(ctx context.Context) (bool, error) {
			tx, err := sender.Sign(devnet.Tx{Chain: chainA, Nonce: nonce, To: sender.Address})
			require.NoError(t, err)
			require.NoError(t, gateway.SendTransaction(ctx, tx))
			nonce++
			waitFor(t, ctx, "its block", func(ctx context.Context) (bool, error) {
				_, err := gateway.TransactionReceipt(ctx, tx.Hash())
				return true, err
			})
			shared += len(others.news())
			return shared >= 3, nil
		})
		require.Empty(t, strangers.news())
		fetchesBlocks(t, ctx, stranger, gateway)
	})

	t.Run("traces", func(t *testing.T) {
		// trace makes so many calls with 512 KiB of input each, for under a million gas.
		trace := func(calls uint16) error {
			to, code := common.Address{0x55}, fmt.Sprintf("0x61%04x5b5f5f620800005f60775afa50600190038060035700", calls)
			options := map[string]any{"tracer": "callTracer", "stateOverrides": map[common.Address]any{to: map[string]string{"code": code}}}
			return gateway.Client().CallContext(ctx, new(json.RawMessage), "debug_traceCall", map[string]any{"to": to, "gas": hexutil.Uint64(1e6)}, "latest", options)
		}
		before, err := footprint.Peak(operator.EnginePID(chainA))
		require.NoError(t, err)
		if engines == devnet.Process {
			require.ErrorContains(t, trace(400), "the trace needs more than 256 MB of memory")
		} else {
			require.ErrorContains(t, trace(400), "--shared-sequencer.rpc.trusted")
		}
		after, err := footprint.Peak(operator.EnginePID(chainA))
		require.NoError(t, err)
		t.Logf("the client's peak has risen by %d MB", (after-before)>>20)
		require.Less(t, after-before, 256<<20)
		if engines == devnet.Process { // their peak depends on when garbage is collected
			require.NoError(t, trace(31), "the most that fit")
			require.ErrorContains(t, trace(32), "the trace needs more than 256 MB of memory")
		}
	})
}
