// Package system tests the whole system as its users and operators meet it: a real L1,
// real contracts and engines, op-node with the shared sequencer, batchers, a proposer,
// and op-supernode's verification. Nothing on the path is a mock.
//
// What is promised, and where it is tested:
//
//	slots in lockstep under load, bundles whole or not at all     TestShared/lockstep
//	super roots served, safe heads keep up                        TestShared/super_root
//	a price gap over two rollups is captured whole or not at all   TestShared/arbitrage
//	a bundle comes right behind a public transaction              TestShared/behind_a_transaction
//	a flash loan is traded on another rollup, within one call     TestShared/synchronous_calls
//	forged messages never get into a block, senders learn why     TestShared/forged_messages
//	a stranger to our block building derives the same blocks      TestShared/independent_verifier
//	a replica follows the gossiped unsafe heads                   TestShared/gossip_replica
//	an L1 reorg takes all chains back together                    TestL1Reorg
//	a bad block is replaced, lockstep resumes                     TestInvalidatedBlock
//	half a synchronous call is invalid for op-supernode           TestInvalidatedBlock/carriers
//	wallets send, replace and learn of failures at any gateway    TestGateway…
//	a restart goes on where it was                                TestRestart
//	data of an earlier version opens whole, and its set goes on   TestStored
//	SIGKILL at any moment loses nothing that was announced        TestKill
//	an engine's restart does not stop the slots                   TestEngineRestart
//	an engine that hangs holds up its own chain alone             TestEngineHangs, TestEnginesOfTwoOperatorsHang
//	an L1 that does not answer holds up no slot                   TestL1Hangs
//	most of this with unpatched execution clients                 TestStockClients, TestStockClientsOfTwo
//	a chain is taken over on its client, and given back           TestAdopting
//	operators agree; a lying, stopped or cut-off one costs no slot TestOperators
//	op-shared-sequencer shows, sends and drills                   TestOperators/command_line
//	one operator overrides nobody; a batcher that does is seen    TestOverride
//	without a chain's keys it moves no replica and no safe head   TestFollowers
//	full blocks of calldata on three chains halt no set           TestFullBlocks
//	in full blocks, tips count and bundles keep their order       TestRoom…
//	an operator joins, from genesis or from a snapshot            TestJoin
//	an operator posts a bond, is paid, leaves; a liar is slashed  TestJoin
//	an operator changes its keys, as docs/keys.md says            TestOperatorKeys
//	agreed subblocks are published at once: pending,              TestConfirmations
//	    subscriptions, stream; plain messages are relayed in-slot
//	Karst and Lagoon become active on a running set               TestUpgrades
//	executing messages through pools, chains of 1 s and of 2 s    TestInterop
//	Prometheus scrapes and alerts with ops/prometheus             TestShared/monitoring
//	op-batcher runs with its default flags                        TestShared/default_batcher
//
// op-e2e/failover kills leaders while users send, op-e2e/messagecheck sends valid and invalid messages.
//
// The logs of all services are in build/system, by test. How to run one test again:
//
//	go test ./op-e2e/system -run 'TestShared/lockstep' -args -log trace -seed 7 -slots 300
package system

import (
	"context"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

const (
	chainA = 901
	chainB = 902
)

// root is the repository.
var root = sync.OnceValue(func() string {
	dir, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		panic(err)
	}
	return dir
})

func TestMain(m *testing.M) {
	// L1's fake proof of stake and some of geth log to the default logger.
	log.SetDefault(log.NewLogger(log.DiscardHandler()))
	// All services are on loopback, where gzip only costs time.
	http.DefaultTransport.(*http.Transport).DisableCompression = true
	// No test here evaluates a point, and loading the trusted setup is half of the work of an engine's process.
	os.Setenv("OP_GETH_LAZY_KZG", "1")
	os.Exit(m.Run())
}

// scenario is one devnet and what is done with it. Its methods fail the test.
type scenario struct {
	t   *testing.T
	ctx context.Context
	*devnet.Devnet
}

// logger writes to a file of the test, which stays when the test has ended.
func logger(t *testing.T) log.Logger { return systemtest.Logger(t, log.LevelDebug) }

// devnetConfig has a lean genesis. The tests of compose, install and clients have the whole one.
func devnetConfig(t *testing.T) devnet.Config {
	cfg := devnet.DefaultConfig(logger(t))
	cfg.Dir, cfg.LeanGenesis = t.TempDir(), true
	return cfg
}

// start runs a devnet until the test ends, and returns when its chains are on time.
func start(t *testing.T, change ...func(*devnet.Config)) *scenario {
	ctx := systemtest.Context(t)
	cfg := devnetConfig(t)
	for _, f := range change {
		f(&cfg)
	}
	d, err := devnet.Start(ctx, cfg)
	require.NoError(t, err)
	s := &scenario{t: t, ctx: ctx, Devnet: d}
	t.Cleanup(func() { require.NoError(t, d.Stop(context.WithoutCancel(ctx))) })
	require.NoError(t, d.AwaitOnTime(ctx))
	return s
}

// in is the scenario for a subtest.
func (s *scenario) in(t *testing.T) *scenario { return &scenario{t: t, ctx: s.ctx, Devnet: s.Devnet} }

// user is an account with money everywhere; every part of a test takes its own.
func (s *scenario) user(i uint64) devnet.Account {
	a, err := devnet.User(i)
	require.NoError(s.t, err)
	return a
}

func (s *scenario) fresh() devnet.Account {
	a, err := devnet.FreshAccount()
	require.NoError(s.t, err)
	return a
}

// until waits for a condition.
func (s *scenario) until(what string, cond func(context.Context) (bool, error)) {
	s.t.Helper()
	require.NoError(s.t, devnet.WaitFor(s.ctx, what, cond))
}

// run sends a bundle and returns its result.
func (s *scenario) run(b *devnet.Bundle) *rpc.BundleStatus {
	s.t.Helper()
	st, err := b.Run(s.ctx)
	require.NoError(s.t, err)
	return st
}

// runAt is run with one operator of several.
func (s *scenario) runAt(o *devnet.Operator, b *devnet.Bundle) *rpc.BundleStatus {
	s.t.Helper()
	args, _, err := b.Sign(s.ctx)
	require.NoError(s.t, err)
	client, err := o.Sequencer(s.ctx)
	require.NoError(s.t, err)
	sent, err := client.SendBundle(s.ctx, args)
	require.NoError(s.t, err)
	st, err := client.WaitBundle(s.ctx, sent.BundleHash)
	require.NoError(s.t, err)
	for _, it := range st.Items {
		require.NoError(s.t, s.AwaitBlock(s.ctx, uint64(it.ChainID), uint64(it.BlockNumber)))
	}
	return st
}

// executes runs a bundle that must be executed whole, in blocks of one timestamp, and
// returns its transactions.
func (s *scenario) executes(b *devnet.Bundle) []devnet.Executed {
	s.t.Helper()
	return s.whole(s.run(b))
}

// whole checks that a bundle was executed whole, in blocks of one timestamp, and returns
// its transactions.
func (s *scenario) whole(st *rpc.BundleStatus) []devnet.Executed {
	s.t.Helper()
	require.Contains(s.t, executedStates, st.State, "%+v", st.Failure)
	txs, err := s.Receipts(s.ctx, st)
	require.NoError(s.t, err)
	s.together(txs)
	return txs
}

// together checks that transactions have succeeded, in blocks of one timestamp.
func (s *scenario) together(txs []devnet.Executed) {
	s.t.Helper()
	for _, tx := range txs {
		require.EqualValues(s.t, 1, tx.Status, "transaction %s on chain %d", tx.TxHash, tx.Chain)
		require.Equal(s.t, txs[0].Timestamp, tx.Timestamp, "one timestamp for the whole bundle")
	}
}

var executedStates = []bundlepool.State{bundlepool.Executed, bundlepool.Safe}

// sent is a bundle under way, with the transactions that its senders signed.
type sent struct {
	name string
	hash common.Hash
	txs  []sentTx
}

type sentTx struct {
	chain uint64
	hash  common.Hash
}

// send sends a bundle and does not wait for it.
func (s *scenario) send(name string, b *devnet.Bundle) sent {
	s.t.Helper()
	args, hashes, err := b.Sign(s.ctx)
	require.NoError(s.t, err)
	client, err := s.Sequencer(s.ctx)
	require.NoError(s.t, err)
	res, err := client.SendBundle(s.ctx, args)
	require.NoError(s.t, err)
	out := sent{name: name, hash: res.BundleHash}
	for i, h := range hashes {
		if h != (common.Hash{}) { // else it is a relay step
			out.txs = append(out.txs, sentTx{uint64(*args.Items[i].ChainID), h})
		}
	}
	return out
}

// refuses runs a bundle that must fail, and returns the reason the sender is given.
func (s *scenario) refuses(b *devnet.Bundle) *rpc.Failure {
	s.t.Helper()
	st := s.run(b)
	require.Equal(s.t, bundlepool.Failed, st.State)
	require.NotNil(s.t, st.Failure)
	require.NotEmpty(s.t, st.Failure.Reason)
	return st.Failure
}

// bridge is a bundle in which from sends ETH from one chain to a new account on another,
// and that account spends half of it there.
func (s *scenario) bridge(from devnet.Account, source, dest uint64) (*devnet.Bundle, devnet.Account) {
	return s.bridgeBy(s.NewBundle(), from, source, dest)
}

// maxWait is how many slots a bundle may wait on a slow machine.
const maxWait = 300

// bridgeBy is bridge for any bundle that is empty.
func (s *scenario) bridgeBy(b *devnet.Bundle, from devnet.Account, source, dest uint64) (*devnet.Bundle, devnet.Account) {
	to := s.fresh()
	return b.MaxSlots(maxWait).
		Tx(from, devnet.SendETH(source, 0, to.Address, dest, ether(1))).
		Relay(dest).
		Tx(to, devnet.Transfer(dest, 0, from.Address, new(big.Int).Div(ether(1), big.NewInt(2)))), to
}

// spoilt is bridge with a last transaction that reverts.
func (s *scenario) spoilt(from devnet.Account, source, dest uint64) (*devnet.Bundle, devnet.Account) {
	b, to := s.bridge(from, source, dest)
	return b.Tx(from, devnet.SendETH(dest, 0, common.Address{}, source, ether(1))), to
}

// block is a block of a chain with its L1 origin.
type block struct {
	Number uint64
	Hash   common.Hash
	Time   uint64
	Origin eth.BlockID
	Txs    types.Transactions
}

func (s *scenario) block(chain, number uint64) block {
	s.t.Helper()
	c, err := s.Eth(chain)
	require.NoError(s.t, err)
	b, err := c.BlockByNumber(s.ctx, new(big.Int).SetUint64(number))
	require.NoError(s.t, err, "block %d of chain %d", number, chain)
	out := block{Number: number, Hash: b.Hash(), Time: b.Time(), Txs: b.Transactions()}
	require.NotEmpty(s.t, out.Txs, "block %d of chain %d has its L1 info deposit", number, chain)
	info, err := derive.L1BlockInfoFromBytes(s.Genesis().Rollup[chain], out.Time, out.Txs[0].Data())
	require.NoError(s.t, err)
	out.Origin = eth.BlockID{Hash: info.BlockHash, Number: info.Number}
	return out
}

func (s *scenario) head(chain uint64) uint64 {
	s.t.Helper()
	h, err := s.Head(s.ctx, chain)
	require.NoError(s.t, err)
	return h.Number.Uint64()
}

// missesNoSlot checks slots that followed each other: both chains took part in each.
func (s *scenario) missesNoSlot(slots []devnet.SlotSeen) {
	s.t.Helper()
	require.NotEmpty(s.t, slots)
	for i, slot := range slots[1:] { // the first one may have been under way
		require.Equal(s.t, slots[i].Slot+1, slot.Slot, "no slot is missed")
		require.Len(s.t, slot.Blocks, 2, "both chains take part in slot %d", slot.Slot)
	}
}

// lockstep checks a range of blocks: both chains have them at the same timestamps, on
// the same L1 origins.
func (s *scenario) lockstep(from, to uint64) {
	s.t.Helper()
	for n := from; n <= to; n++ {
		a, b := s.block(chainA, n), s.block(chainB, n)
		require.Equal(s.t, a.Time, b.Time, "timestamps of block %d", n)
		require.Equal(s.t, a.Origin, b.Origin, "L1 origins of block %d", n)
	}
}

// awaitCrossSafe waits until every chain has passed a timestamp with blocks that
// op-supernode has derived from L1 and verified.
func (s *scenario) awaitCrossSafe(timestamp uint64) {
	s.t.Helper()
	for _, id := range s.Chains() {
		s.until(fmt.Sprintf("chain %d to be cross-safe at %d", id, timestamp), func(ctx context.Context) (bool, error) {
			local, cross, err := s.Safety(ctx, id, timestamp)
			return local && cross, err
		})
	}
}

// included says whether a chain has a transaction in a block.
func (s *scenario) included(chain uint64, tx common.Hash) bool {
	s.t.Helper()
	c, err := s.Eth(chain)
	require.NoError(s.t, err)
	r, err := c.TransactionReceipt(s.ctx, tx)
	return err == nil && r != nil
}

func ether(n uint64) *big.Int { return eth.Ether(n).ToBig() }

func callMsg(to common.Address, data []byte) ethereum.CallMsg {
	return ethereum.CallMsg{To: &to, Data: data}
}

func bigInt(n uint64) *big.Int { return new(big.Int).SetUint64(n) }

// artifacts are the built contracts.
func artifacts(t *testing.T) string {
	t.Helper()
	dir, err := genesis.FindArtifacts(".")
	require.NoError(t, err)
	return dir
}
