package system

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/strangers"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Chains A and B share a dependency set, C crosses Lagoon alone, and D never does.
const (
	chainC uint64 = 903
	chainD uint64 = 904

	bothSets = `\{901, 902\}.*\{903\}|\{903\}.*\{901, 902\}`
)

// Stage: all
func TestDependencySets(t *testing.T) { dependencySets(t, 1, func(*devnet.Config) {}) }

// Stage: all
func TestDependencySetsOnStock(t *testing.T) {
	dependencySets(t, 2, func(c *devnet.Config) { c.Engines = unpatched(t, c) })
}

// Stage: all
func TestDependencySetsOfFourOperators(t *testing.T) {
	dependencySets(t, 2, func(c *devnet.Config) { c.Operators, c.Followers = 4, 1 })
}

func dependencySets(t *testing.T, blockTime uint64, change func(*devnet.Config)) {
	stock := systemtest.Program(t, "stock-op-supernode")
	blockTime = pace.Seconds(blockTime)
	s := start(t, change, func(c *devnet.Config) {
		c.Sets = []genesis.Set{{Chains: []uint64{chainA, chainB}, Lagoon: 4 * blockTime}, {Chains: []uint64{chainC}, Lagoon: 8 * blockTime}, {Chains: []uint64{chainD}, NoLagoon: true}}
		c.Chains = genesis.ChainsOf(c.Sets)
		c.L1BlockTime, c.L2BlockTime, c.BlockTimes = 3*blockTime, 2*blockTime, map[uint64]uint64{chainC: blockTime}
		c.Encrypted, c.Relays, c.Ports.Metrics, c.L1Finality = true, relay.All, freePort(t), 6
	})
	s.step("each crosses Lagoon as its own set does", crossesWithItsSet)
	s.step("bundles span them", bundlesSpanSets)
	s.step("messages do not", messagesStayInTheirSet)
	s.step("a reorg of L1 takes all parts of a bundle", reorgOverSets)
	s.step("a batcher holds and replaces only its own", batcherOfOneSet)
	s.step("a chain leaves and joins", otherSetLeavesAndJoins)
	s.step("stock verifiers agree", func(s *scenario) { s.sameAsStock(stock, s.slotNow()) })
}

func crossesWithItsSet(s *scenario) {
	lagoon := func(chain uint64) *hexutil.Uint64 { return (*hexutil.Uint64)(s.Genesis().Rollup[chain].LagoonTime) }
	s.awaitTime(uint64(*lagoon(chainC)) + 1)
	for _, id := range s.Chains() {
		_, err := s.engine(id).CallContract(s.ctx, callMsg(predeploys.CrossL2InboxAddr, encodeCall("version()")), nil)
		require.Equal(s.t, id <= chainB, err == nil, "the inbox of chain %d: %v", id, err)
	}
	require.Equal(s.t, []client.DependencySet{
		{Chains: []hexutil.Uint64{901, 902}, LagoonTime: lagoon(chainA)}, {Chains: []hexutil.Uint64{903}, LagoonTime: lagoon(chainC)}, {Chains: []hexutil.Uint64{904}},
	}, must.Get(s.Operator(0).Status(s.ctx)).DependencySets)
	status, _ := s.cli("", "status", "--rpc", s.SharedSequencerURL(), "--node-rpc", s.NodeURL())
	require.Contains(s.t, status, "{901, 902}, {903}, {904} without Lagoon")
	require.Equal(s.t, 3, strings.Count(s.scraped(), "\nsupernode_info{"), "one scrape has all hosts")
}

func (s *scenario) scraped() string {
	answer, err := http.DefaultClient.Do(must.Get(http.NewRequestWithContext(s.ctx, http.MethodGet, s.Endpoints().Metrics, nil)))
	require.NoError(s.t, err)
	defer answer.Body.Close()
	return string(must.Get(io.ReadAll(answer.Body)))
}

func tiny(chain uint64) devnet.Tx {
	return devnet.Transfer(chain, 0, common.Address{0xab}, common.Big1)
}

// over is a bundle with a transfer on each of some chains.
func (s *scenario) over(from devnet.Account, chains ...uint64) *devnet.Bundle {
	b := s.NewBundle()
	for _, id := range chains {
		b.Tx(from, tiny(id))
	}
	return b
}

func bundlesSpanSets(s *scenario) {
	all := s.run(s.over(s.user(1), s.Chains()...))
	require.Len(s.t, s.whole(all), 4)
	s.refuses(s.over(s.user(2), chainA, chainC).Tx(s.user(2), devnet.Burn(chainD, 100_000)))
	require.Zero(s.t, s.nonce(chainA, s.user(2).Address)+s.nonce(chainC, s.user(2).Address))
	s.executes(s.over(s.user(1), s.Chains()...).Encrypted(s.user(1)))

	relays, _ := s.bridgeBy(s.over(s.user(1), chainD), s.user(1), chainA, chainB)
	s.executes(relays.Tx(s.user(1), tiny(chainC)))
	payee := s.fresh().Address
	s.executes(s.over(s.user(1), chainC).SyncTx(s.user(1), devnet.There(chainA, devnet.Transfer(chainB, 0, payee, ether(1)))))
	require.Equal(s.t, ether(1), s.wei(chainB, payee), "a remote call belongs to its caller's set")

	if len(s.Operators()) > 1 {
		first := must.Get(s.sequencer().WaitCertificate(s.ctx, client.CertificateArgs{})).Certificate
		proven, err := s.sequencer().VerifiedCertificate(s.ctx, first.Signers.Trust(first.Statement.Set), client.CertificateArgs{BundleHash: &all.BundleHash})
		require.NoError(s.t, err)
		require.Len(s.t, proven.Receipts, 4)
	}
	s.awaitState(all.BundleHash, bundlepool.Safe)
}

func (s *scenario) awaitState(bundle common.Hash, want bundlepool.State) {
	s.t.Helper()
	s.until(fmt.Sprint("the bundle to be ", want), func(ctx context.Context) (bool, error) {
		st, err := s.sequencer().BundleStatus(ctx, bundle)
		return err == nil && st.State == want, err
	})
}

// executing has a chain emit a log, and returns a transaction that executes it on chain A.
func (s *scenario) executing(source uint64) devnet.Tx {
	tx := s.signNext(s.user(3), devnet.MintToken(source, 0, s.Genesis().TestToken, s.user(3).Address, common.Big1))
	require.NoError(s.t, s.engine(source).SendTransaction(s.ctx, tx))
	l := must.Get(devnet.AwaitSuccess(s.ctx, s.engine(source), tx)).Logs[0]
	return must.Get(devnet.ValidateMessage(chainA, 0, devnet.MessageOf(l, source, s.Genesis().Rollup[source].TimestampForBlock(l.BlockNumber)), true))
}

func messagesStayInTheirSet(s *scenario) {
	s.executes(s.NewBundle().Tx(s.user(3), s.executing(chainB)))
	user, gateway := s.user(4), s.dial(s.GatewayURL(chainA))
	had := s.wei(chainA, user.Address)
	message := s.executing(chainC)
	bridging := devnet.SendETH(chainA, 0, user.Address, chainC, ether(1))
	remote := devnet.There(chainA, devnet.Transfer(chainC, 0, user.Address, ether(1)))
	s.executes(s.NewBundle().Tx(s.user(3), devnet.MintToken(chainA, 0, s.Genesis().TestTokenV2, user.Address, ether(1))))
	for what, b := range map[string]*devnet.Bundle{
		"a message":                s.NewBundle().Tx(user, message),
		"a message in an envelope": s.NewBundle().Tx(user, message).Encrypted(s.user(5)),
		"a relay step":             s.over(user, chainA).Relay(chainC),
		"a relay in an envelope":   s.NewBundle().Tx(user, bridging).Relay(chainC).Encrypted(s.user(6)),
		"ether":                    s.NewBundle().Tx(user, bridging),
		"a contract's message":     s.NewBundle().Tx(user, devnet.SendTokenV2(chainA, 0, s.Genesis().TestTokenV2, user.Address, chainC, ether(1))),
		"a remote call":            s.over(user, chainC).SyncTx(user, remote),
	} {
		_, err := b.Execute(s.ctx)
		require.Regexp(s.t, bothSets, err, what)
	}
	for what, tx := range map[string]devnet.Tx{"a message": message, "ether": bridging, "a remote call": remote} {
		require.Regexp(s.t, bothSets, gateway.SendTransaction(s.ctx, s.signNext(user, tx)), "%s at the gateway", what)
	}
	_, err := s.Transact(s.ctx, user, remote)
	require.Regexp(s.t, "estimate gas.*("+bothSets+")", err)
	_, err = s.SignIntent(s.ctx, user, []intent.Call{tiny(chainA).Call(), tiny(chainC).Call()}...)
	require.Regexp(s.t, bothSets, err, "an intent")
	require.Error(s.t, s.engine(chainA).SendTransaction(s.ctx, s.signNext(user, message)), "the mempool")

	// The client takes this, and burns the ether, as on a stock chain.
	burnt := s.signNext(s.user(3), bridging)
	require.NoError(s.t, s.engine(chainA).SendTransaction(s.ctx, burnt))
	must.Get(devnet.AwaitSuccess(s.ctx, s.engine(chainA), burnt))
	s.awaitSlots(2)
	require.Regexp(s.t, `relay_backlog_messages\{.*\} 0\n`, s.scraped())
	require.NotRegexp(s.t, `relay_backlog_messages\{.*\} [1-9]`, s.scraped(), "the relayer does not try")
	require.Equal(s.t, had, s.wei(chainA, user.Address), "none of it has cost its sender anything")
}

func reorgOverSets(s *scenario) {
	require.NoError(s.t, s.StopBatchers())
	require.NoError(s.t, s.L1().Pause()) // so that the bundle's origin is not finalized, however slow the machine is
	s.until("a recent L1 origin", func(context.Context) (bool, error) {
		return s.heads()[chainA].Origin.Number+s.net.cfg.ConfDepth >= s.L1().Head().Number.Uint64(), nil
	})
	b := s.send("over all sets", s.over(s.user(7), s.Chains()...))
	first := s.whole(s.awaitBundle(b.hash))[0]
	was := s.block(first.Chain, first.BlockNumber)
	require.NoError(s.t, s.L1().Resume())
	_, _, err := s.L1().ReorgAfter(s.ctx, was.Origin.Number-1, 1)
	require.NoError(s.t, err)
	s.until("its block to be replaced", func(ctx context.Context) (bool, error) {
		hash, err := s.BlockHash(ctx, first.Chain, first.BlockNumber)
		return err == nil && hash != was.Hash, err
	})
	require.NoError(s.t, s.StartBatchers(s.ctx))
	s.settle()
	s.wholeOrUndone(b, true)
}

// awaitHeads waits until a condition holds for a chain's status at the first operator.
func (s *scenario) awaitHeads(chain uint64, what string, holds func(*eth.SyncStatus) bool) {
	s.t.Helper()
	s.until(fmt.Sprintf("%s on chain %d", what, chain), func(ctx context.Context) (bool, error) {
		st, err := s.Rollup(chain).SyncStatus(ctx)
		return err == nil && holds(st), err
	})
}

func batcherOfOneSet(s *scenario) {
	between := s.signNext(s.user(4), s.executing(chainC))
	s.awaitCrossSafe(s.slotNow())
	require.NoError(s.t, s.StopBatcher(chainA))
	rival := s.signNext(s.user(9), devnet.Transfer(chainA, 0, common.Address{1}, common.Big2))
	again, split := s.send("runs again", s.over(s.user(8), chainA, chainC, chainD)), s.send("stays split", s.over(s.user(9), chainA, chainC))
	kept := slices.Concat(s.whole(s.awaitBundle(again.hash))[1:], s.whole(s.awaitBundle(split.hash))[1:])
	ran := s.slotNow()
	for _, id := range []uint64{chainC, chainD} {
		s.awaitHeads(id, "finality", func(st *eth.SyncStatus) bool { return st.FinalizedL2.Time >= ran })
		var root eth.SuperRootAtTimestampResponse
		require.NoError(s.t, s.dial(s.Endpoints().Chains[id].SuperRoots).Client().CallContext(s.ctx, &root, "superroot_atTimestamp", hexutil.Uint64(ran)))
		require.NotNil(s.t, root.Data)
	}
	require.Less(s.t, must.Get(s.Rollup(chainB).SyncStatus(s.ctx)).SafeL2.Time, ran, "its own set waits")
	s.awaitState(again.hash, bundlepool.Executed)

	owner := strangers.Owner{L1: s.L1().HTTP(), Rollup: s.Genesis().Rollup[chainA]}
	for _, tx := range []*types.Transaction{rival, between} {
		parent := must.Get(s.Rollup(chainA).SyncStatus(s.ctx)).LocalSafeL2
		require.NoError(s.t, owner.PostBlock(s.ctx, parent, tx))
		s.awaitHeads(chainA, "the posted block", func(st *eth.SyncStatus) bool { return st.SafeL2.Number > parent.Number })
	}
	require.True(s.t, s.included(chainA, rival.Hash()))
	require.False(s.t, s.included(chainA, between.Hash()))
	require.Regexp(s.t, `supernode_interop_invalidations_total\{chain_id="901".* 1\n`, s.scraped())
	require.NotRegexp(s.t, `supernode_virtual_node_restarts_total\{chain_id="90[34]".* [1-9]`, s.scraped())

	require.NoError(s.t, s.StartBatchers(s.ctx))
	require.Equal(s.t, bundlepool.Safe, s.wholeOrUndone(again, false))
	// Only an operator that tries to complete it learns that it cannot. With these block times, two of four never lead chain A.
	s.until("a leader to give up the split bundle", func(ctx context.Context) (givenUp bool, _ error) {
		for _, o := range s.Operators() {
			st, err := o.RPC().BundleStatus(ctx, split.hash)
			if err != nil {
				return false, err
			}
			require.Contains(s.t, []bundlepool.State{bundlepool.Pending, bundlepool.Undone}, st.State)
			givenUp = givenUp || st.State == bundlepool.Undone
		}
		return givenUp, nil
	})
	s.stayed(kept)
}

// otherSetLeavesAndJoins: nodes only follow chain C for a while, and it has no blocks then.
func otherSetLeavesAndJoins(s *scenario) {
	approve := func(kind operators.Kind) {
		if len(s.Operators()) > 1 {
			s.approve(kind, chainC, func(chains []hexutil.Uint64) bool {
				return slices.Contains(chains, hexutil.Uint64(chainC)) == (kind == operators.JoinChain)
			})
		}
	}
	restartAll := func(change func(*config.Config)) {
		for _, o := range slices.Concat(s.Operators(), s.Followers()) {
			require.NoError(s.t, s.restartNode(o, change))
		}
		present := uint64(time.Now().Unix())
		s.awaitHeads(chainA, "a new safe block", func(st *eth.SyncStatus) bool { return st.SafeL2.Time > present })
	}
	require.NoError(s.t, s.StopBatcher(chainC))
	approve(operators.LeaveChain)
	restartAll(func(c *config.Config) {
		id, own := sequence.ChainID(chainC), &c.SharedSequencer
		own.Chains = slices.DeleteFunc(own.Chains, func(other sequence.ChainID) bool { return other == id })
		own.SyncChains = own.Chains[:2]
		delete(own.Gateway, id)
		delete(own.Wallets, id)
		delete(own.Engines, id)
		c.Nodes[id.ID()].Driver.SequencerEnabled = false
	})
	s.executes(s.over(s.user(1), chainA, chainD))
	restartAll(nil)
	if len(s.Operators()) > 1 {
		s.until("all operators to be connected", func(ctx context.Context) (bool, error) {
			for _, o := range s.Operators() {
				if p, err := o.RPC().Protocol(ctx); err != nil || len(p.Operators) < len(s.Operators()) {
					return false, err
				}
			}
			return true, nil
		})
	}
	approve(operators.JoinChain)
	require.NoError(s.t, s.StartBatchers(s.ctx))
	s.catchUp()
	s.executes(s.over(s.user(1), s.Chains()...))
}
