package system

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/nuts"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// TestCrossingBesideStock has a set cross Lagoon with chains of unequal block times, as OP Mainnet and Unichain do.
//
// Stage: all
func TestCrossingBesideStock(t *testing.T) {
	crossingBesideStock(t, func(c *devnet.Config) { c.Operators = 4 })
}

// With op-reth, that is the client of the operators and of op-supernode.
//
// Stage: all
func TestCrossingBesideStockUnpatched(t *testing.T) {
	crossingBesideStock(t, func(c *devnet.Config) { c.Operators, c.Engines = 2, unpatched(t, c) })
}

func crossingBesideStock(t *testing.T, change func(*devnet.Config)) {
	stock := systemtest.Program(t, "stock-op-supernode")
	s := start(t, change, func(c *devnet.Config) {
		c.BlockTimes, c.LagoonIn = map[uint64]uint64{chainB: pace.Seconds(2)}, pace.Of(30*time.Second)
	})
	lagoon := *s.Genesis().Rollup[chainA].LagoonTime
	s.load(5)
	s.step("bundles run on both sides of the fork", func(s *scenario) {
		bridge, _ := s.bridge(s.user(2), chainA, chainB)
		atTheFork := s.args(bridge)
		atTheFork.FirstSlot = (*hexutil.Uint64)(&lagoon)
		waiting := s.sendTo(s.Operator(0), atTheFork)
		for last := uint64(0); last <= lagoon; {
			last = s.executes(s.over(s.user(1), chainA, chainB))[0].Timestamp
		}
		require.Greater(s.t, s.whole(s.awaitBundle(waiting))[0].Timestamp, lagoon)
		s.awaitUpgrade(lagoon)
	})
	s.step("messages and remote calls go both ways", func(s *scenario) {
		for from, to := range map[uint64]uint64{chainA: chainB, chainB: chainA} {
			s.bridges(s.user(3), from, to)
			payee := s.fresh().Address
			s.executes(s.NewBundle().SyncTx(s.user(4), devnet.There(from, devnet.Transfer(to, 0, payee, ether(1)))))
			require.Equal(s.t, ether(1), s.wei(to, payee))
		}
	})
	s.step("op-supernode agrees at every timestamp", func(s *scenario) { s.sameAsStock(stock, s.slotNow()+1) })
}

// TestEarlierLagoonUpgrade has chains that crossed Lagoon under a release with other upgrade transactions, of other gas.
//
// Stage: all
func TestEarlierLagoonUpgrade(t *testing.T) {
	final := nuts.LagoonNUTBundleJSON
	t.Cleanup(func() { nuts.LagoonNUTBundleJSON = final })
	var earlier struct {
		Metadata     any              `json:"metadata"`
		Transactions []map[string]any `json:"transactions"`
	}
	require.NoError(t, json.Unmarshal(final, &earlier))
	earlier.Transactions[0]["gasLimit"] = earlier.Transactions[0]["gasLimit"].(float64) + 100_000
	nuts.LagoonNUTBundleJSON = must.Get(json.Marshal(earlier))

	s := start(t, func(c *devnet.Config) { c.LagoonIn, c.L1Finality = pace.Of(10*time.Second), 1000 })
	o, lagoon := s.Operator(0), *s.Genesis().Rollup[chainA].LagoonTime
	s.awaitUpgrade(lagoon)
	s.awaitCrossSafe(s.bridges(s.user(1), chainA, chainB)[0].Timestamp)
	crossed := s.heads()
	// goesOn waits for derivation to pass the blocks that the chains have had.
	goesOn := func(s *scenario) {
		s.awaitCrossSafe(crossed[chainA].Time)
		s.keeps(crossed)
	}

	s.step("the new release derives the block again", func(s *scenario) {
		require.NoError(s.t, o.Stop(s.ctx)) // its clients too, which then call no block safe that is not final
		nuts.LagoonNUTBundleJSON = final
		require.NoError(s.t, o.Start(s.ctx))
		for _, id := range s.Chains() {
			require.NoError(s.t, s.dial(o.NodeRPC(id)).Client().CallContext(s.ctx, nil, "admin_resetDerivationPipeline"))
		}
		s.awaitCrossSafe(s.bridges(s.user(1), chainA, chainB)[0].Timestamp)
		goesOn(s)
	})
	s.step("also on clients that have lost it", func(s *scenario) {
		s.awaitCrossSafe(s.slotNow())
		require.NoError(s.t, s.StopBatchers())
		require.NoError(s.t, o.Stop(s.ctx))
		for _, dir := range []string{filepath.Join(o.Dir(), "engines"), o.LedgerDir()} {
			require.DirExists(s.t, dir)
			require.NoError(s.t, os.RemoveAll(dir))
		}
		s.net.node.Store(new(stopSequencers))
		require.NoError(s.t, o.Start(s.ctx))
		s.until("the blocks to be derived", func(ctx context.Context) (bool, error) {
			status, err := o.Rollup(chainA).SyncStatus(ctx)
			return err == nil && status.LocalSafeL2.Number >= crossed[chainA].Number, err
		})
		goesOn(s)
	})
}

func stopSequencers(c *config.Config) {
	for _, n := range c.Nodes {
		n.Driver.SequencerStopped = true
	}
}
