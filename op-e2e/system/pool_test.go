package system

import (
	"context"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/footprint"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// One key sends 31 MB through the gateway, behind a gap in its nonces, and so for no fee. Our op-geth has init's settings on one
// chain, and those of v0.1.5 on the other.
//
// Stage: all
func TestClientKeepsOnlyItsPool(t *testing.T) {
	testClientKeepsOnlyItsPool(t, devnet.Process, systemtest.Program(t, "op-geth"))
}

// Here only init's settings bound it.
//
// Stage: all
func TestStockClientKeepsOnlyItsPool(t *testing.T) {
	testClientKeepsOnlyItsPool(t, devnet.Stock, systemtest.Program(t, "stock-op-geth"))
}

func testClientKeepsOnlyItsPool(t *testing.T, engines devnet.EngineMode, program string) {
	const (
		sends, size           = 800, 39_000
		queue                 = 64 // op-geth's limit for one sender
		maxJournal, maxGrowth = 10e6, 15e6
	)
	ctx := systemtest.Context(t)
	contract := common.Address{0xc0} // a transfer to an address without code would wait at the sequencer
	state := types.GenesisAlloc{contract: {Code: []byte{0}, Balance: new(big.Int)}}
	profilers := map[uint64]footprint.Profiler{}
	plan := schedule.Schedule{Operators: 1, Subblocks: 1, BlockTimes: map[uint64]uint64{chainA: 2, chainB: 2}}
	c, err := cluster.Start(ctx, cluster.Config{
		Schedule: plan.Slowed(pace.Seconds(1)), Gateway: true, State: map[uint64]types.GenesisAlloc{chainA: state, chainB: state},
		Programs: cluster.Programs{Node: systemtest.Program(t, "op-node"), Engine: program, Engines: engines},
		Dir:      t.TempDir(), Logs: filepath.Join(systemtest.Dir(t), t.Name()), Log: logger(t),
		Adjust: func(n *cluster.Node) error {
			for chain, client := range n.Clients {
				port, err := freeport.Reserve()
				require.NoError(t, err)
				client.Set("pprof", true).Set("pprof.port", port)
				profilers[chain] = footprint.Profiler(port)
			}
			if engines == devnet.Process {
				n.Clients[chainB].Unset("txpool.nolocals", "txpool.journalremotes")
			}
			return nil
		},
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, c.Close()) }()
	node := c.Nodes[0]
	until := func(what string, done func(context.Context) (bool, error)) {
		t.Helper()
		patience, cancel := context.WithTimeout(ctx, pace.Hung())
		defer cancel()
		require.NoError(t, devnet.WaitFor(patience, what, done))
	}

	for _, chain := range []uint64{chainA, chainB} {
		id := new(big.Int).SetUint64(chain)
		gateway, err := ethclient.Dial(node.URL(network.SequencerRPC, 0) + "/eth/" + id.String())
		require.NoError(t, err)
		client, err := ethclient.Dial(node.URL(network.Public, chain))
		require.NoError(t, err)
		until("the first blocks", func(ctx context.Context) (bool, error) {
			head, err := gateway.BlockNumber(ctx)
			return head > 12, err // the log index keeps 1.5 MB for each of the last eight
		})
		heap := func() int {
			bytes, err := profilers[chain].Heap(ctx, os.DevNull)
			require.NoError(t, err)
			return bytes
		}
		idle := heap()
		judge := func(when string) {
			until("the sender's queue to be full "+when, func(ctx context.Context) (bool, error) {
				var status struct{ Queued hexutil.Uint }
				err := client.Client().CallContext(ctx, &status, "txpool_status")
				return status.Queued == queue, err
			})
			if journal, err := os.Stat(filepath.Join(node.Clients[chain].Get("datadir"), "geth", "transactions.rlp")); !os.IsNotExist(err) {
				require.NoError(t, err)
				require.Less(t, journal.Size(), int64(maxJournal), "journal of chain %d %s", chain, when)
			}
			until("a small heap "+when, func(context.Context) (bool, error) { // a start needs more for a moment
				if grown := heap() - idle; grown > maxGrowth {
					return false, fmt.Errorf("that of chain %d has grown by %d bytes", chain, grown)
				}
				return true, nil
			})
		}

		for i := range uint64(sends) {
			tx := types.MustSignNewTx(devnet.MustUser(1).Key, types.LatestSignerForChainID(id), &types.DynamicFeeTx{
				ChainID: id, Nonce: 1000 + i, To: &contract, Gas: 500_000, Data: make([]byte, size),
				GasFeeCap: big.NewInt(30 * params.GWei), GasTipCap: big.NewInt(params.GWei),
			})
			until("the gateway to take a transaction", func(ctx context.Context) (bool, error) { return true, gateway.SendTransaction(ctx, tx) })
		}
		judge("after the sends")

		stopped := node.EnginePID(chain)
		require.NoError(t, syscall.Kill(stopped, syscall.SIGTERM))
		until("the client's restart", func(context.Context) (bool, error) {
			pid := node.EnginePID(chain)
			return pid != 0 && pid != stopped, nil
		})
		judge("after a restart")
	}
}
