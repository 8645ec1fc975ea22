package system

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	altda "github.com/ethereum-optimism/optimism/op-alt-da"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	deriveparams "github.com/ethereum-optimism/optimism/op-node/rollup/derive/params"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chainkind"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/strangers"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
)

// Four operators sequence a chain with Alt-DA, one with its own gas token and one with blocks of five seconds.
//
// Stage: all
func TestChainKinds(t *testing.T) {
	stock := systemtest.Program(t, "stock-op-supernode")
	s := start(t, func(c *devnet.Config) {
		c.Operators, c.Chains = 4, []uint64{chainA, chainB, chainC}
		c.Kinds = map[uint64]chainkind.Kind{chainA: {AltDA: chainkind.Generic}, chainB: {GasToken: true}}
		c.L1BlockTime, c.BlockTimes = max(5, c.L1BlockTime), map[uint64]uint64{chainC: 5}
	})
	var bundles []common.Hash
	var txs []devnet.Executed
	overAll := func(s *scenario, o *devnet.Operator) {
		st := s.runAt(o, s.over(s.user(1), s.Chains()...))
		bundles, txs = append(bundles, st.BundleHash), append(txs, s.whole(st)...)
	}
	s.step("each is of its kind", func(s *scenario) {
		overAll(s, s.Operator(0))
		s.awaitState(bundles[0], bundlepool.Safe)
		require.Equal(s.t, [][]uint64{{chainA}, {chainB}, {chainC}}, s.Genesis().Sets())
		_, commitment := s.lastCommitment(chainA)
		require.Equal(s.t, altda.GenericCommitmentType, commitment.CommitmentType())
		for _, id := range s.Chains() {
			custom := must.Get(s.engine(id).CallContract(s.ctx, callMsg(predeploys.L1BlockAddr, encodeCall("isCustomGasToken()")), nil))
			require.Equal(s.t, id == chainB, common.BytesToHash(custom) != common.Hash{}, "the gas token of chain %d", id)
		}
		require.EqualValues(s.t, 5, s.block(chainC, 1).Time-s.Genesis().Rollup[chainC].Genesis.L2Time)
	})
	for _, o := range s.Operators() {
		s.step(fmt.Sprint("a restart of operator ", o.Index()), func(s *scenario) {
			require.NoError(s.t, s.restartNode(o, nil))
			overAll(s, o)
		})
	}
	s.step("the bundles are safe at stock verifiers", func(s *scenario) {
		for _, bundle := range bundles {
			s.awaitState(bundle, bundlepool.Safe)
		}
		s.stayed(txs)
		s.sameAsStock(stock, txs[len(txs)-1].Timestamp)
	})
}

// sameAsStock stops the batchers, so that the verifiers get the processor.
func (s *scenario) sameAsStock(program string, upTo uint64) {
	s.awaitCrossSafe(upTo)
	require.NoError(s.t, errors.Join(s.StopBatchers(), s.L1().Pause()))
	s.net.hung.Reset(pace.Of(systemtest.Patience))
	require.NoError(s.t, errors.Join(s.CompareWithStock(s.ctx, program, upTo), s.L1().Resume()))
}

// lastCommitment is the newest that a chain's batcher has posted, with its block of L1.
func (s *scenario) lastCommitment(chain uint64) (uint64, altda.CommitmentData) {
	for number := s.L1().Head().Number.Uint64(); ; number-- {
		require.Positive(s.t, number, "chain %d has posted nothing", chain)
		if posted := s.commitments(chain, number); len(posted) > 0 {
			return number, posted[0]
		}
	}
}

// commitments are those of a chain in a block of L1.
func (s *scenario) commitments(chain, number uint64) (posted []altda.CommitmentData) {
	l1, inbox := s.dial(s.L1().HTTP()), s.Genesis().Rollup[chain].BatchInboxAddress
	for _, tx := range must.Get(l1.BlockByNumber(s.ctx, bigInt(number))).Transactions() {
		if tx.To() != nil && *tx.To() == inbox {
			require.EqualValues(s.t, deriveparams.DerivationVersion1, tx.Data()[0], "a batch is on L1")
			posted = append(posted, must.Get(altda.DecodeCommitmentData(tx.Data()[1:])))
		}
	}
	return posted
}

// Chain B has Keccak commitments, which can be challenged on L1. Chain A is a standard rollup.
//
// Stage: all
func TestAltDA(t *testing.T) {
	stock := systemtest.Program(t, "stock-op-supernode")
	s := start(t, func(c *devnet.Config) {
		c.Kinds, c.L1Finality = map[uint64]chainkind.Kind{chainB: {AltDA: chainkind.Keccak}}, 4
	})
	s.step("bundles go on while a restarted node reads the batches again", restartWithAltDA)
	s.step("stock verifiers agree", func(s *scenario) {
		s.sameAsStock(stock, s.slotNow())
		require.NoError(s.t, s.StartBatchers(s.ctx))
	})
	s.step("a challenge expires", challengeExpires)
	s.step("finality goes on when the batcher falls back to L1", batcherFallsBackToL1)
	s.step("a new node derives the same blocks", func(s *scenario) {
		safe := must.Get(s.Rollup(chainB).SyncStatus(s.ctx)).SafeL2
		v := must.Get(s.StartVerifier(s.ctx, devnet.VerifierConfig{Name: "verifier"}))
		defer func() { require.NoError(s.t, v.Stop(s.ctx)) }()
		s.until("the verifier's safe head", func(ctx context.Context) (bool, error) {
			st, err := v.SyncStatus(ctx, chainB)
			return err == nil && st.SafeL2.Number >= safe.Number, err
		})
		require.Equal(s.t, safe.Hash, must.Get(v.BlockHash(s.ctx, chainB, safe.Number)))
	})
}

// heldDAServer stands in front of a chain's DA server, and answers nothing until it is released.
func (s *scenario) heldDAServer(chain uint64) (address string, release func()) {
	proxy := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(s.Endpoints().Chains[chain].DAServer)))
	released := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-released
		proxy.ServeHTTP(w, r)
	}))
	release = sync.OnceFunc(func() { close(released) })
	s.t.Cleanup(func() { release(); server.Close() })
	return server.URL, release
}

// L1 stands still, so no batch can become overdue however slow the machine is.
func restartWithAltDA(s *scenario) {
	s.awaitHeads(chainB, "a safe block", func(st *eth.SyncStatus) bool { return st.SafeL2.Number > 0 })
	begun, _ := s.lastCommitment(chainB) // the batcher has started some time after the genesis
	s.awaitHeads(chainB, "many safe epochs", func(st *eth.SyncStatus) bool { return st.SafeL2.L1Origin.Number >= begun+6 })
	require.NoError(s.t, s.L1().Pause())
	l1 := s.L1().Head()
	ordinary, before := must.Get(s.Rollup(chainA).SyncStatus(s.ctx)).SafeL2, must.Get(s.Rollup(chainB).SyncStatus(s.ctx)).SafeL2
	server, release := s.heldDAServer(chainB)
	require.NoError(s.t, s.restartNode(s.Operator(0), func(c *config.Config) {
		c.Nodes[eth.ChainIDFromUInt64(chainB)].AltDA.DAServerURL = server
		longestDelay := max(begun, l1.Number.Uint64()-ordinary.L1Origin.Number)
		c.SharedSequencer.MaxBatchDelay = float64(longestDelay+1) / float64(s.Genesis().Rollup[chainA].SeqWindowSize)
	}))
	s.awaitSlots(2)
	for _, chain := range must.Get(s.Operator(0).Status(s.ctx)).Chains {
		require.Empty(s.t, chain.Warnings)
	}
	bundle := s.run(s.over(s.user(1), chainA, chainB))
	s.whole(bundle)

	fallen := must.Get(s.Rollup(chainB).SyncStatus(s.ctx)).LocalSafeL2
	require.Less(s.t, fallen.Number, before.Number)
	require.GreaterOrEqual(s.t, must.Get(s.Rollup(chainA).SyncStatus(s.ctx)).SafeL2.Number, ordinary.Number)
	var status overview.Overview
	s.cliJSON(&status, "", "status", "--rpc", s.SharedSequencerURL(), "--node-rpc", s.NodeURL(), fmt.Sprintf("--max-safe-lag=%ds", l1.Time-fallen.Time))
	require.Contains(s.t, fmt.Sprint(status.Problems), "chain 902: its cross-safe head is")
	require.NotContains(s.t, fmt.Sprint(status.Problems), "batcher")

	release()
	s.awaitHeads(chainB, "the safe head to be back", func(st *eth.SyncStatus) bool { return st.SafeL2.Number >= before.Number })
	require.NoError(s.t, errors.Join(s.restartNode(s.Operator(0), nil), s.L1().Resume()))
	s.awaitState(bundle.BundleHash, bundlepool.Safe)
}

// Nobody resolves the challenge, so derivation drops a batch that was safe. The batcher posts its blocks again.
func challengeExpires(s *scenario) {
	kept := s.executes(s.over(s.user(2), chainA, chainB))
	s.awaitCrossSafe(kept[0].Timestamp)
	// After a restart the batcher posts batches that derivation drops anyway. This L1 block has one that has counted.
	var postedIn uint64
	window := s.Genesis().Rollup[chainB].AltDAConfig.DAChallengeWindow
	s.awaitHeads(chainB, "a derived batch that can still be challenged", func(st *eth.SyncStatus) bool {
		postedIn = must.Get(s.Rollup(chainB).SafeHeadAtL1Block(s.ctx, st.CurrentL1.Number)).L1Block.Number
		return s.L1().Head().Number.Uint64() <= postedIn+window/2
	})
	expired := s.challenge(chainB, postedIn)

	safeAt := func(l1 uint64) uint64 { return must.Get(s.Rollup(chainB).SafeHeadAtL1Block(s.ctx, l1)).SafeHead.Number }
	s.awaitHeads(chainB, "the batch to be read", func(st *eth.SyncStatus) bool { return st.CurrentL1.Number > postedIn })
	madeSafe := safeAt(postedIn)

	s.awaitL1(expired)
	s.awaitHeads(chainB, "derivation to pass the expiry", func(st *eth.SyncStatus) bool { return st.CurrentL1.Number > expired })
	later := s.run(s.over(s.user(2), chainA, chainB))
	s.awaitState(later.BundleHash, bundlepool.Safe)
	require.Less(s.t, safeAt(postedIn), madeSafe, "the batch counts no more")
	s.stayed(kept)
}

// challenge challenges a chain's batches in a block of L1, and returns the block in which that expires.
func (s *scenario) challenge(chain, postedIn uint64) uint64 {
	return must.Get(strangers.Challenger{L1: s.dial(s.L1().HTTP()), Rollup: s.Genesis().Rollup[chain]}.Challenge(s.ctx, postedIn))
}

// The sequencing window has passed when the challenge expires, as it always has where the window to resolve one is as long.
//
// Stage: all
func TestAltDALosesBlocks(t *testing.T) {
	s := start(t, func(c *devnet.Config) {
		c.Kinds, c.L1Finality = map[uint64]chainkind.Kind{chainB: {AltDA: chainkind.Keccak}}, 4
	})
	chain, route := s.Genesis().Rollup[chainB], s.Genesis().Route(chainB)
	resolveWindow := chain.AltDAConfig.DAResolveWindow
	s.awaitCrossSafe(s.slotNow())
	chain.SeqWindowSize = max(s.L1().Head().Number.Uint64(), resolveWindow) // no batch so far has been later
	require.NoError(t, s.restartNode(s.Operator(0), nil))
	s.catchUp()

	s.awaitCrossSafe(s.slotNow())
	require.NoError(t, s.StopBatcher(chainB))
	lost := s.executes(s.over(s.user(2), chainA, chainB))[1]
	require.EqualValues(t, chainB, lost.Chain)
	s.awaitL1(s.block(chainB, lost.BlockNumber).Origin.Number + chain.SeqWindowSize - resolveWindow)
	require.NoError(t, s.StartBatchers(s.ctx))
	s.awaitCrossSafe(lost.Timestamp)
	served := func() *eth.SuperRootResponseData {
		var answer eth.SuperRootAtTimestampResponse
		require.NoError(t, s.dial(s.NodeURL()+route).Client().CallContext(s.ctx, &answer, "superroot_atTimestamp", hexutil.Uint64(lost.Timestamp)))
		require.NotNil(t, answer.Data)
		return answer.Data
	}
	expired := s.challenge(chainB, served().VerifiedRequiredL1.Number)

	s.awaitL1(expired)
	s.until("derivation to replace the block", func(ctx context.Context) (bool, error) {
		hash, err := s.BlockHash(ctx, chainB, lost.BlockNumber)
		return err == nil && hash != lost.BlockHash, nil
	})
	replacedAt := s.slotNow()
	s.awaitL1(expired + chain.SeqWindowSize) // by then even blocks without a batch are safe
	s.awaitHeads(chainB, "blocks to become cross-safe again", func(st *eth.SyncStatus) bool { return st.SafeL2.Time > replacedAt })
	output := must.Get(s.Rollup(chainB).OutputAtBlock(s.ctx, lost.BlockNumber))
	require.NotEqual(t, lost.BlockHash, output.BlockRef.Hash)
	want := eth.NewSuperV1(lost.Timestamp, eth.ChainIDAndOutput{ChainID: eth.ChainIDFromUInt64(chainB), Output: output.OutputRoot})
	require.Equal(t, eth.SuperRoot(want), served().SuperRoot)

	v := must.Get(s.StartVerifier(s.ctx, devnet.VerifierConfig{Name: "verifier"}))
	defer func() { require.NoError(t, v.Stop(s.ctx)) }()
	s.until("a new node to finalize the height", func(ctx context.Context) (bool, error) {
		st, err := v.SyncStatus(ctx, chainB)
		return err == nil && st.FinalizedL2.Number >= lost.BlockNumber, nil
	})
	require.NoError(t, devnet.SameSuperRoots(s.ctx, s.NodeURL()+route, v.NodeURL()+route, s.Genesis().L1.Timestamp+1, replacedAt))
}

// awaitL1 waits for a block of L1, however far off it is.
func (s *scenario) awaitL1(number uint64) {
	for next := s.L1().Head().Number.Uint64() + 1; next <= number; next++ {
		s.until(fmt.Sprint("block ", next, " of L1"), func(context.Context) (bool, error) { return s.L1().Head().Number.Uint64() >= next, nil })
	}
}

func batcherFallsBackToL1(s *scenario) {
	require.NoError(s.t, s.StopBatcher(chainB))
	switched, o := s.head(chainB), s.Operator(0)
	batcher, err := devnet.StartBatcher(s.ctx, devnet.BatcherConfig{
		Chain: chainB, Key: must.Get(s.Keys().Batcher(chainB)), L1: s.L1().HTTP(), Engines: []string{o.EngineRPC(chainB)}, Nodes: []string{o.NodeRPC(chainB)},
		Log: s.net.log, Ended: func(err error) { s.t.Error(err) },
	})
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, batcher.Stop(s.ctx)) }()
	s.awaitL1(s.L1().Head().Number.Uint64() + s.Genesis().Rollup[chainB].AltDAConfig.DAChallengeWindow)
	s.awaitHeads(chainB, "finality", func(st *eth.SyncStatus) bool { return st.FinalizedL2.Number > switched })
}
