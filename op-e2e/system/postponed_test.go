package system

import (
	"context"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/schedule"
	clients "github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// TestPostponedFork has an operator that misses a postponement of Lagoon, and later mistypes a time.
//
// Stage: all
func TestPostponedFork(t *testing.T) {
	const falseBlock = 6
	var informed atomic.Bool
	s := start(t, processes(t), func(c *devnet.Config) {
		c.EnginesOf = map[int]devnet.EngineMode{0: devnet.Embedded}
		c.Operators, c.Powers, c.L1Finality, c.LagoonIn = 2, []uint64{3, 1}, 2, pace.Of(40*time.Second)
		c.Node = func(node *config.Config) {
			if !informed.Load() && strings.HasSuffix(node.Host.DataDir, "/operators/1/node") {
				for _, n := range node.Nodes {
					n.Rollup.LagoonTime = new(n.Rollup.TimestampForBlock(falseBlock))
				}
				for id, e := range node.SharedSequencer.Engines { // clients that told their later time would stop the chains
					e.Public = localURL(freePort(t))
					node.SharedSequencer.Engines[id] = e
				}
			}
		}
	})
	late, lagoon := s.Operator(1), *s.Genesis().Rollup[chainA].LagoonTime
	hashAt := func(s *scenario, chain, number uint64) eth.BlockID {
		header, err := late.Header(s.ctx, chain, bigInt(number))
		require.NoError(s.t, err)
		return eth.HeaderBlockID(header)
	}
	finalizes := func(s *scenario, timestamp uint64) (final eth.BlockID) {
		for _, chain := range []uint64{chainB, chainA} {
			s.until(fmt.Sprintf("chain %d to finalize %d", chain, timestamp), func(ctx context.Context) (bool, error) {
				header, err := late.Header(ctx, chain, big.NewInt(int64(gethrpc.FinalizedBlockNumber)))
				if err != nil {
					return false, err
				}
				final = eth.HeaderBlockID(header)
				return header.Time >= timestamp, nil
			})
		}
		return final
	}
	agrees := func(s *scenario, chain uint64) {
		next := s.head(chain) + 2
		s.until(fmt.Sprintf("a new agreed block of chain %d", chain), func(ctx context.Context) (bool, error) {
			header, err := late.Header(ctx, chain, nil)
			return err == nil && header.Number.Uint64() >= next && s.head(chain) >= next, err
		})
		require.Equal(s.t, s.blockHash(chain, next), hashAt(s, chain, next).Hash)
	}

	s.step("it finalizes a false block, and says why", func(s *scenario) {
		finalizes(s, s.Genesis().Rollup[chainA].TimestampForBlock(falseBlock))
		require.NotEqual(s.t, s.blockHash(chainA, falseBlock), hashAt(s, chainA, falseBlock).Hash)
		require.NotContains(s.t, s.statusSays(late, "chain 901: this node has lagoon at"), "batcher")
	})
	s.step("with the right time it rejoins, and crosses with the set", func(s *scenario) {
		informed.Store(true)
		require.NoError(s.t, s.restartNode(late, nil))
		agrees(s, chainA)
		agrees(s, chainB)
		final := finalizes(s, lagoon+1)
		require.Equal(s.t, s.blockHash(chainA, final.Number), final.Hash)
		roots := map[eth.Bytes32]bool{}
		for _, o := range s.Operators() {
			s.until("the super root after Lagoon", func(ctx context.Context) (bool, error) {
				answer, err := o.SuperNode().SuperRootAtTimestamp(ctx, lagoon+1)
				if err != nil || answer.Data == nil {
					return false, err
				}
				roots[answer.Data.SuperRoot] = true
				return true, nil
			})
		}
		require.Len(s.t, roots, 1)
	})
	s.step("a mistyped time stops one chain, and discards nothing", func(s *scenario) {
		final := finalizes(s, lagoon+1)
		require.NoError(s.t, late.StopNode(s.ctx))
		mistype := func(node *config.Config) {
			r := &node.Nodes[eth.ChainIDFromUInt64(chainA)].Rollup
			r.KarstTime = new(r.TimestampForBlock(falseBlock))
		}
		s.net.node.Store(&mistype)
		waiting, giveUp := context.WithCancel(s.ctx) // the devnet waits for every chain
		started := make(chan error, 1)
		go func() { started <- late.StartNode(waiting) }()
		said := s.statusSays(late, "chain 901 is stopped: the time of karst was")
		giveUp()
		require.Error(s.t, <-started)
		require.Contains(s.t, said, "restore the old one")
		require.NotContains(s.t, said, "chain 902 is stopped")
		agrees(s, chainB)
		require.GreaterOrEqual(s.t, must.Get(late.Header(s.ctx, chainA, big.NewInt(int64(gethrpc.FinalizedBlockNumber)))).Number.Uint64(), final.Number)
		require.Equal(s.t, final, hashAt(s, chainA, final.Number))

		s.net.node.Store(nil)
		require.NoError(s.t, s.restartNode(late, nil))
		agrees(s, chainA)
	})
	s.step("an outdated record stops a chain only until its client shows the right blocks", func(s *scenario) {
		require.NoError(s.t, late.StopNode(s.ctx))
		outdated := *s.Genesis().Rollup[chainA] // as a release without records leaves it
		outdated.LagoonTime = new(outdated.TimestampForBlock(falseBlock))
		require.NoError(s.t, schedule.Record(filepath.Dir(late.DenyListDir(chainA)), &outdated))
		client := late.EngineProcess(chainA)
		require.NoError(s.t, client.Stop(s.ctx))
		started := make(chan error, 1)
		go func() { started <- late.StartNode(s.ctx) }()
		s.statusSays(late, "cannot be compared with that yet")
		require.NoError(s.t, client.Start(s.ctx))
		require.NoError(s.t, <-started)
		agrees(s, chainA)
	})
}

// statusSays waits until an operator's status has a text, and returns all of it.
func (s *scenario) statusSays(o *devnet.Operator, text string) (out string) {
	s.t.Helper()
	s.until("status to say: "+text, func(context.Context) (bool, error) {
		out, _ = s.cli("", "status", "--rpc", o.SharedSequencerURL(), "--node-rpc", "")
		out = strings.Join(strings.Fields(out), " ")
		if !strings.Contains(out, text) {
			return false, fmt.Errorf("it says: %s", out)
		}
		return true, nil
	})
	return out
}

// TestCalledOffFork runs init's settings as the systemd units do, which read the genesis file only once.
//
// Stage: all
func TestCalledOffFork(t *testing.T) {
	w := newWorkplace(t, "op-geth", "op-node", "op-shared-sequencer")
	cfg := genesis.DevConfig(must.Get(genesis.FindArtifacts(".")), uint64(time.Now().Unix()), chainA)
	cfg.Lean, cfg.Lagoon, cfg.CacheDir = true, pace.Seconds(20), filepath.Join(systemtest.Root(t), "build", "genesis")
	chains, err := genesis.Build(w.ctx, cfg)
	require.NoError(t, err)
	l1, err := devnet.StartL1(devnet.L1Config{Dir: w.path("l1"), Genesis: chains.L1, BlockTime: pace.Seconds(2), Log: silent})
	require.NoError(t, err)
	t.Cleanup(func() { l1.Close() })
	manifest := network.Manifest{
		Genesis: w.path("chains"), Chains: []uint64{chainA}, L1BlockTime: pace.Seconds(2), Client: devnet.Process,
		Nodes: []network.Node{{Dir: w.path("op"), State: w.path("op", "data"), L1: l1.HTTP(), Beacon: l1.Beacon(), Listen: must.Get(network.Loopback(1))}},
	}
	unit := filepath.Join(systemtest.Root(t), "ops", "install", "files", "init-op-geth")
	var client clients.Endpoint
	startGeth := func() (forks *clients.Schedule) {
		require.NoError(t, os.RemoveAll(manifest.Genesis))
		require.NoError(t, chains.Write(manifest.Genesis))
		made, err := network.Make(w.ctx, manifest)
		require.NoError(t, err)
		client.URL = made.Homes[0].URL(network.Public, chainA)
		w.write("geth.sh", "set -ae; . op/op-geth-901.env; GETH_CACHE=32; sh "+unit+" op-geth op/genesis/l2-genesis-901.json; exec op-geth")
		w.start("geth", "bash geth.sh")
		w.until("op-geth", func() (_ bool, err error) {
			forks, err = client.Schedule(w.ctx)
			return true, err
		})
		return forks
	}
	r := chains.Rollup[chainA]
	old := *r.LagoonTime
	require.Equal(t, old, startGeth().Next.ActivationTime)

	r.LagoonTime, chains.L2[chainA].Config.LagoonTime = nil, nil
	for range 2 { // a later init has no file with the old time
		w.stop("geth")
		require.Nil(t, startGeth().Next)
	}
	w.write("node.sh", "set -a; . op/op-node.env; exec op-node")
	w.start("node", "bash node.sh")
	var block struct{ Transactions []string }
	w.until("the block at the old time", func() (bool, error) {
		err := client.Call(w.ctx, &block, "eth_getBlockByNumber", gethrpc.BlockNumber(must.Get(r.TargetBlockNumber(old+r.BlockTime-1))), false)
		return len(block.Transactions) > 0, err
	})
	require.Len(t, block.Transactions, 1)
	require.Zero(t, must.Get(client.Schedule(w.ctx)).Current.ActivationTime)
	require.NotContains(t, w.run("op-shared-sequencer check-config --online --dir op", nil), "has an upgrade")
}
