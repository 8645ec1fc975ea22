package system

import (
	"context"
	"fmt"
	"math/big"
	"slices"
	"sync"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// safeHeads: safe and finalized heads rise while the batchers' operator is cut off or the set has no quorum,
// and never go back when op-node restarts.
func safeHeads(s *scenario, net *faultnet.Network) {
	s.step("batchers leave an operator without a quorum", func(s *scenario) { batchersMoveOn(s, net) })
	s.step("agreed blocks reach L1 while the set has no quorum", func(s *scenario) { batchersDrain(s, net) })
	s.step("restarts on our engine", func(s *scenario) { headsOnlyRise(s, s.Operator(3)) })
	s.step("restarts on a stock engine", func(s *scenario) { headsOnlyRise(s, s.Operator(1)) })
}

func (s *scenario) awaitActive(o *devnet.Operator, chain uint64, want bool) {
	s.until(fmt.Sprintf("admin_sequencerActive to be %t", want), func(ctx context.Context) (bool, error) {
		active, err := o.Rollup(chain).SequencerActive(ctx)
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
	s.awaitActive(first, chainA, true)
	require.NoError(s.t, s.StopBatchers()) // new ones choose the first active operator
	require.NoError(s.t, s.StartBatchers(s.ctx))
	net.Set(0, true)
	s.awaitActive(first, chainA, false)
	stuck := s.head(chainA)
	s.awaitSyncStatus(s.Operator(1), "later blocks to be safe", func(st *eth.SyncStatus) bool { return st.SafeL2.Number > stuck })
	net.Set(0, false)
	s.awaitActive(first, chainA, true)
}

func batchersDrain(s *scenario, net *faultnet.Network) {
	first := s.Operator(0)
	require.NoError(s.t, s.StopBatchers())                // or they might post everything before the loss is noticed
	unseen := uint64(time.Now().Unix()) + pace.Seconds(2) // by time: this operator may still be catching up on posted blocks
	s.awaitSyncStatus(first, "a block that no batcher has seen", func(st *eth.SyncStatus) bool { return st.UnsafeL2.Time >= unseen })
	net.Set(2, true)
	net.Set(3, true)
	for i := range s.Operators() {
		s.awaitStatus("the quorum to be lost", i, func(st *rpc.Status) bool { return st.Agreement.Quorum.Lost })
	}
	require.NoError(s.t, s.StartBatchers(s.ctx))
	s.awaitSyncStatus(first, "all blocks to be on L1", func(st *eth.SyncStatus) bool { return st.LocalSafeL2 == st.UnsafeL2 })
	s.awaitActive(first, chainA, false)
	net.Set(2, false)
	net.Set(3, false)
	s.awaitActive(first, chainA, true)
}

func headsOnlyRise(s *scenario, o *devnet.Operator) {
	before := s.awaitSyncStatus(o, "a finalized block", func(st *eth.SyncStatus) bool { return st.FinalizedL2.Number > 0 })
	stop := s.watchLabels(o)
	defer stop()
	for range 2 { // the second start finds what the first has left
		require.NoError(s.t, s.restartNode(o, nil))
	}
	s.awaitSyncStatus(o, "both heads to go on", func(st *eth.SyncStatus) bool {
		return st.SafeL2.Number > before.UnsafeL2.Number && st.FinalizedL1.Number > 0 && st.FinalizedL2.Number > before.FinalizedL2.Number
	})
	s.awaitActive(o, chainA, true)
	seen := stop()
	require.Len(s.t, seen, 4)
	for who, numbers := range seen {
		assert.True(s.t, slices.IsSorted(numbers), "%s: %v", who, slices.Compact(numbers))
	}
}

// watchLabels records the safe and finalized heads that an operator's op-node and engine name, from now until stop.
func (s *scenario) watchLabels(o *devnet.Operator) (stop func() map[string][]uint64) {
	node := s.dial(o.NodeRPC(chainA)).Client()
	engine := o.Client(chainA)
	return s.watchHeads(func(ctx context.Context, seen map[string][]uint64) {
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
	})
}

// watchHeads has look add to lists of numbers, from now until stop.
func (s *scenario) watchHeads(look func(context.Context, map[string][]uint64)) (stop func() map[string][]uint64) {
	ctx, cancel := context.WithCancel(s.ctx)
	seen := map[string][]uint64{}
	look(ctx, seen)
	var watching sync.WaitGroup
	watching.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			look(ctx, seen)
		}
	})
	return func() map[string][]uint64 {
		cancel()
		watching.Wait()
		return seen
	}
}
