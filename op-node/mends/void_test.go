package mends

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	oplog "github.com/ethereum-optimism/optimism/op-service/log"
	"github.com/ethereum-optimism/optimism/op-service/testutils"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/superroot"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/resources"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
)

const (
	firstDropped = 140 // the batch in L1 block 14 is challenged
	safeAgainIn  = 30  // the L1 block that makes those heights safe again
)

// derivation is how far a changingChain is derived, and with what outcome. L1 does not change.
type derivation struct {
	safe, readL1 uint64
	otherFrom    uint64                 // the first block that is another than at first; 0: none
	source       func(ts uint64) uint64 // the L1 block that makes a block safe; nil: as at first
	gaps         *safedb.SafeDB         // may be nil
	failure      error
}

// postedAgain is a derivation's source after the batch has been dropped.
func postedAgain(ts uint64) uint64 {
	if ts < firstDropped {
		return ts / perL1
	}
	return safeAgainIn
}

// changingChain is a chain whose derivation a test replaces between the verifier's rounds.
type changingChain struct {
	rootedChain
	derived atomic.Pointer[derivation]
}

func (c *changingChain) set(d derivation) { c.derived.Store(&d) }

func newChangingChain() *changingChain {
	c := &changingChain{rootedChain: rootedChain{&derivedChain{id: eth.ChainIDFromUInt64(902), l1: &forkingL1{head: 100}}}}
	c.set(derivation{safe: lastSafe})
	return c
}

func (c *changingChain) at(ts uint64) eth.BlockID {
	id := c.block(ts)
	if from := c.derived.Load().otherFrom; from != 0 && ts >= from {
		id.Hash = crypto.Keccak256Hash(id.Hash[:])
	}
	return id
}

func (c *changingChain) SyncStatus(context.Context) (*eth.SyncStatus, error) {
	d := c.derived.Load()
	return &eth.SyncStatus{CurrentL1: c.l1.block(max(d.readL1, d.safe/perL1)), LocalSafeL2: eth.L2BlockRef{Number: d.safe, Time: d.safe}}, nil
}

func (c *changingChain) OptimisticAt(ctx context.Context, ts uint64) (l2, l1 eth.BlockID, err error) {
	d := c.derived.Load()
	switch {
	case d.failure != nil:
		return l2, l1, d.failure
	case ts > d.safe:
		return l2, l1, ethereum.NotFound
	case d.gaps != nil:
		l1, _, err = d.gaps.L1AtSafeHead(ctx, ts)
		return c.at(ts), l1, err
	case d.source != nil:
		return c.at(ts), c.l1.block(d.source(ts)).ID(), nil
	}
	return c.at(ts), c.l1.block(ts / perL1).ID(), nil
}

func (c *changingChain) FetchReceipts(_ context.Context, id eth.BlockID) (eth.BlockInfo, optypes.Receipts, error) {
	if id != c.at(id.Number) {
		return nil, nil, ethereum.NotFound
	}
	return &testutils.MockBlockInfo{InfoHash: id.Hash, InfoNum: id.Number, InfoTime: id.Number, InfoParentHash: c.at(id.Number - 1).Hash}, nil, nil
}

func (c *changingChain) OptimisticOutputAtTimestamp(_ context.Context, ts uint64) (*eth.OutputV0, error) {
	return &eth.OutputV0{StateRoot: c.id.Bytes32(), BlockHash: c.at(ts).Hash}, nil
}

func (c *changingChain) OutputV0AtBlockNumber(ctx context.Context, n uint64) (*eth.OutputV0, error) {
	return c.OptimisticOutputAtTimestamp(ctx, n)
}

// servingVerifier is a verifier of a changingChain, with its RPC.
type servingVerifier struct {
	*verifier
	roots superRoots
}

// verify starts a verifier on a directory, and lets it do all that it can.
func (c *changingChain) verify(t *testing.T, dir string) servingVerifier {
	v := &verifier{t: t, l1: c.l1, chain: c.derivedChain, dir: dir, metrics: resources.NewSupernodeMetrics()}
	v.openOn(map[eth.ChainID]chain_container.InteropChain{c.id: c}, firstSafe, 0, 0)
	v.run()
	t.Cleanup(func() { v.stop() })
	v.round()
	served := map[eth.ChainID]chain_container.ChainContainer{c.id: c}
	return servingVerifier{v, superroot.New(oplog.NewLogger(oplog.DiscardHandler()), served, v.Interop).RPCService().(superRoots)}
}

func (v servingVerifier) root(ts uint64) eth.SuperRootAtTimestampResponse {
	answer, err := v.roots.AtTimestamp(context.Background(), hexutil.Uint64(ts))
	require.NoError(v.t, err)
	return answer
}

func (v servingVerifier) rewinds() float64 { return testutil.ToFloat64(v.metrics.InteropRewinds) }

// servedBy expects what a verifier would serve that has never seen other blocks.
func (c *changingChain) servedBy(t *testing.T, v servingVerifier) {
	t.Helper()
	safe := c.derived.Load().safe
	require.Equal(t, c.at(safe), v.label(), "the newest verified block")
	for ts := uint64(firstSafe); ts <= safe; ts++ {
		block, source, err := c.OptimisticAt(t.Context(), ts)
		require.NoError(t, err)
		output := eth.OutputRoot(&eth.OutputV0{StateRoot: c.id.Bytes32(), BlockHash: block.Hash})
		super := eth.NewSuperV1(ts, eth.ChainIDAndOutput{ChainID: c.id, Output: output})
		require.Equal(t, &eth.SuperRootResponseData{VerifiedRequiredL1: source, Super: super, SuperRoot: eth.SuperRoot(super)}, v.root(ts).Data, "at %d", ts)
	}
	require.Nil(t, v.root(safe+1).Data)
}

func TestResultsFollowSafeBlocks(t *testing.T) {
	for name, tt := range map[string]struct {
		then derivation
		kept uint64 // the newest result that L1 block 16 has made safe
	}{
		"the same blocks are posted again":   {derivation{safe: lastSafe + 2, source: postedAgain}, firstDropped - 1},
		"the blocks are lost":                {derivation{safe: lastSafe + 2, source: postedAgain, otherFrom: firstDropped}, firstDropped - 1},
		"only some are derived again":        {derivation{safe: firstDropped + 3, source: postedAgain}, firstDropped - 1},
		"nothing is posted again":            {derivation{safe: firstDropped - 1, readL1: safeAgainIn}, firstDropped - 1},
		"the same L1 blocks give others":     {derivation{safe: lastSafe, otherFrom: firstDropped}, lastSafe},
		"even the first result is different": {derivation{safe: lastSafe, otherFrom: firstSafe}, lastSafe},
	} {
		for how, change := range map[string]func(*testing.T, *changingChain, servingVerifier) servingVerifier{
			"after a reset": func(_ *testing.T, c *changingChain, v servingVerifier) servingVerifier {
				c.set(derivation{safe: firstSafe})
				v.DriverReset(c.id)
				v.round()
				c.set(tt.then)
				return v
			},
			"unannounced": func(_ *testing.T, c *changingChain, v servingVerifier) servingVerifier {
				c.set(tt.then)
				return v
			},
			"while the verifier is stopped": func(t *testing.T, c *changingChain, v servingVerifier) servingVerifier {
				v.stop()
				c.set(tt.then)
				return c.verify(t, v.dir)
			},
		} {
			t.Run(name+", "+how, func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					c := newChangingChain()
					v := change(t, c, c.verify(t, t.TempDir()))
					v.round()
					c.servedBy(t, v)
					require.EqualValues(t, 1, v.rewinds())
					final, _, err := v.VerifiedBlockAtL1(c.id, c.l1.block(lastSafe/perL1))
					require.NoError(t, err)
					require.Equal(t, c.at(tt.kept), final)
				})
			})
		}
	}
}

// A verifier of v0.1.6 is left with a pending result that follows a void one. A crash can leave one that is void itself.
func TestVoidPendingResultIsDropped(t *testing.T) {
	for _, otherFrom := range []uint64{firstDropped, lastSafe + 1} {
		bubble.Test(t, func(t *testing.T) {
			c := newChangingChain()
			v := c.verify(t, t.TempDir())
			v.stop()
			then := derivation{safe: lastSafe + 2, otherFrom: otherFrom}
			if otherFrom <= lastSafe {
				c.set(then)
			}
			result := interop.Result{Timestamp: lastSafe + 1, L1Inclusion: c.l1.block(lastSafe / perL1).ID(), L2Heads: map[eth.ChainID]eth.BlockID{c.id: c.at(lastSafe + 1)}}
			db, err := interop.OpenVerifiedDB(v.dir)
			require.NoError(t, err)
			require.NoError(t, errors.Join(db.SetPendingTransition(interop.PendingTransition{Decision: interop.DecisionAdvance, Result: &result}), db.Close()))

			c.set(then)
			c.servedBy(t, c.verify(t, v.dir))
		})
	}
}

// To take a result back forgets the replaced blocks and rewinds the engines, so it needs a contradiction.
func TestDoubtTakesNothingBack(t *testing.T) {
	gaps, err := safedb.NewSafeDB(oplog.NewLogger(oplog.DiscardHandler()), t.TempDir())
	require.NoError(t, err)
	defer gaps.Close()
	late := new(forkingL1).block(safeAgainIn).ID()
	require.NoError(t, errors.Join(gaps.Resume(lastSafe-1), gaps.SafeHeadUpdated(eth.L2BlockRef{Number: lastSafe}, late)))
	require.NoError(t, gaps.Forget(safedb.Record{L1Block: late, SafeHead: eth.BlockID{Number: lastSafe}}))
	require.NoError(t, gaps.SafeHeadUpdated(eth.L2BlockRef{Number: lastSafe + 1}, late))

	for name, meanwhile := range map[string]derivation{
		"the chain is derived again":        {safe: firstSafe},
		"it is within the batch's L1 block": {safe: firstDropped - 1, readL1: firstDropped / perL1},
		"its driver is resetting":           {readL1: safeAgainIn},
		"its engine is down":                {safe: lastSafe, failure: errors.New("connection refused")},
		"its SafeDB has got a gap":          {safe: lastSafe, gaps: gaps},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				c := newChangingChain()
				v := c.verify(t, t.TempDir())
				c.set(meanwhile)
				v.DriverReset(c.id)
				v.round()
				v.round()
				require.True(t, v.ComparedWithL1(c.id))
				require.Zero(t, v.rewinds())
				require.Equal(t, c.at(lastSafe), v.label())
			})
		})
	}
}

// The clock is fake, so the verifier has no round in which it could take anything back.
func TestSuperRootIsOfTheSafeBlocksNow(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newChangingChain()
		v := c.verify(t, t.TempDir())
		before := v.root(firstDropped).Data

		for _, withheld := range []derivation{{safe: firstDropped - 1, readL1: safeAgainIn}, {safe: lastSafe, otherFrom: firstDropped}} {
			c.set(withheld)
			require.Nil(t, v.root(firstDropped).Data)
			require.Zero(t, v.root(firstDropped).CurrentL1, "a challenger must wait")
			require.NotNil(t, v.root(firstDropped-1).Data)
		}
		for _, source := range []uint64{firstDropped/perL1 - 1, safeAgainIn} { // a gap was filled; the batch was posted again
			c.set(derivation{safe: lastSafe, source: func(uint64) uint64 { return source }})
			require.Equal(t, before.SuperRoot, v.root(firstDropped).Data.SuperRoot)
			require.Equal(t, c.l1.block(source).ID(), v.root(firstDropped).Data.VerifiedRequiredL1)
		}
	})
}

// The verifier takes a chain that has read an L1 block, and lacks that block's batches, as having dropped them.
func TestResetLeavesNoProgressOnL1(t *testing.T) {
	r := newRestarted(t)
	r.emitter.Emit(t.Context(), rollup.ResetEvent{})
	r.emitter.Emit(t.Context(), derive.DeriverL1StatusEvent{Origin: r.l1.chain.block(50)})
	require.NoError(t, r.events.Drain())
	status, err := r.SyncStatus(t.Context())
	require.NoError(t, err)
	require.Zero(t, status.CurrentL1)
}
