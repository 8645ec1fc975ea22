package system

import (
	"context"
	"fmt"
	"math/big"
	"slices"
	"sync"
	"testing"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// TestSafeHeads: safe and finalized heads rise while the batchers' operator is cut off or the set has no quorum,
// and never go back when op-node restarts.
func TestSafeHeads(t *testing.T) {
	net := faultnet.New()
	s := start(t, func(c *devnet.Config) {
		c.Operators = 4
		c.ConsensusDial = net.Link
		c.EnginesOf = map[int]devnet.EngineMode{2: unpatched(t, c)}
		c.NoProposer = true
	})
	t.Cleanup(net.Close)
	require.NoError(t, net.Err())
	t.Run("batchers leave an operator without a quorum", func(t *testing.T) { batchersMoveOn(s.in(t), net) })
	t.Run("agreed blocks reach L1 while the set has no quorum", func(t *testing.T) { batchersDrain(s.in(t), net) })
	t.Run("restarts on our engine", func(t *testing.T) { headsOnlyRise(s.in(t), s.Operator(3)) })
	t.Run("restarts on a stock engine", func(t *testing.T) { headsOnlyRise(s.in(t), s.Operator(2)) })
}

func (s *scenario) awaitActive(o *devnet.Operator, want bool) {
	s.until(fmt.Sprintf("admin_sequencerActive to be %t", want), func(ctx context.Context) (bool, error) {
		active, err := o.Rollup(chainA).SequencerActive(ctx)
		return err == nil && active == want, err
	})
}

func (s *scenario) awaitSyncStatus(o *devnet.Operator, what string, cond func(*eth.SyncStatus) bool) (st *eth.SyncStatus) {
	s.until(what, func(ctx context.Context) (_ bool, err error) {
		st, err = o.Rollup(chainA).SyncStatus(ctx)
		return err == nil && cond(st), err
	})
	return st
}

func batchersMoveOn(s *scenario, net *faultnet.Network) {
	first := s.Operator(0)
	s.awaitActive(first, true)
	require.NoError(s.t, s.StopBatchers()) // new ones choose the first active operator
	require.NoError(s.t, s.StartBatchers(s.ctx))
	net.Set(0, true)
	s.awaitActive(first, false)
	stuck := s.head(chainA)
	s.awaitSyncStatus(s.Operator(1), "later blocks to be safe", func(st *eth.SyncStatus) bool { return st.SafeL2.Number > stuck })
	net.Set(0, false)
	s.awaitActive(first, true)
}

func batchersDrain(s *scenario, net *faultnet.Network) {
	first := s.Operator(0)
	require.NoError(s.t, s.StopBatchers())  // or they might post everything before the loss is noticed
	unseen := uint64(time.Now().Unix()) + 2 // by time: this operator may still be catching up on posted blocks
	s.awaitSyncStatus(first, "a block that no batcher has seen", func(st *eth.SyncStatus) bool { return st.UnsafeL2.Time >= unseen })
	net.Set(2, true)
	net.Set(3, true)
	for i := range s.Operators() {
		s.awaitStatus("the quorum to be lost", i, func(st *rpc.Status) bool { return st.Agreement.Quorum.Lost })
	}
	require.NoError(s.t, s.StartBatchers(s.ctx))
	s.awaitSyncStatus(first, "all blocks to be on L1", func(st *eth.SyncStatus) bool { return st.LocalSafeL2 == st.UnsafeL2 })
	s.awaitActive(first, false)
	net.Set(2, false)
	net.Set(3, false)
	s.awaitActive(first, true)
}

func headsOnlyRise(s *scenario, o *devnet.Operator) {
	before := s.awaitSyncStatus(o, "a finalized block", func(st *eth.SyncStatus) bool { return st.FinalizedL2.Number > 0 })
	stop := s.watchLabels(o)
	defer stop()
	for range 2 { // the second start finds what the first has left
		require.NoError(s.t, o.StopNode(s.ctx))
		require.NoError(s.t, o.StartNode(s.ctx))
	}
	s.awaitSyncStatus(o, "both heads to go on", func(st *eth.SyncStatus) bool {
		return st.SafeL2.Number > before.UnsafeL2.Number && st.FinalizedL1.Number > 0 && st.FinalizedL2.Number > before.FinalizedL2.Number
	})
	s.awaitActive(o, true)
	seen := stop()
	require.Len(s.t, seen, 4)
	for who, numbers := range seen {
		assert.True(s.t, slices.IsSorted(numbers), "%s: %v", who, slices.Compact(numbers))
	}
}

// watchLabels records the safe and finalized heads that an operator's op-node and engine name, from now until stop.
func (s *scenario) watchLabels(o *devnet.Operator) (stop func() map[string][]uint64) {
	node, err := gethrpc.DialContext(s.ctx, o.NodeRPC(chainA))
	require.NoError(s.t, err)
	s.t.Cleanup(node.Close)
	engine, err := o.Eth(chainA)
	require.NoError(s.t, err)
	ctx, cancel := context.WithCancel(s.ctx)
	seen := map[string][]uint64{}
	look := func() {
		var st eth.SyncStatus
		if node.CallContext(ctx, &st, "optimism_syncStatus") == nil {
			seen["safe_l2"] = append(seen["safe_l2"], st.SafeL2.Number)
			seen["finalized_l2"] = append(seen["finalized_l2"], st.FinalizedL2.Number)
		}
		for _, label := range []gethrpc.BlockNumber{gethrpc.SafeBlockNumber, gethrpc.FinalizedBlockNumber} {
			if h, err := engine.HeaderByNumber(ctx, big.NewInt(label.Int64())); err == nil {
				seen[label.String()] = append(seen[label.String()], h.Number.Uint64())
			}
		}
	}
	look()
	var watching sync.WaitGroup
	watching.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			look()
		}
	})
	return func() map[string][]uint64 {
		cancel()
		watching.Wait()
		return seen
	}
}
