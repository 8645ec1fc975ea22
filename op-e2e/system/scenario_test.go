// Package system tests the whole system as its users and operators meet it: a real L1,
// real contracts and engines, op-node with the shared sequencer, batchers, a proposer,
// and op-supernode's verification. Nothing on the path is a mock.
//
// A devnet is expensive, so most tests are parts that share one: devnets_test.go, stock_test.go and followers_test.go list them.
// op-e2e/README.md says how to write one.
//
// The logs of all services are in build/system, by test. How to run one part again:
//
//	go test ./op-e2e/system -run TestShared/Lockstep -args -log trace -seed 7 -slots 300
package system

import (
	"context"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

const (
	chainA = 901
	chainB = 902
)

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
	net   *shared
	users uint64 // the first of its accounts
}

// in is the scenario for a subtest.
func (s *scenario) in(t *testing.T) *scenario {
	sub := *s
	sub.t = t
	return &sub
}

// step runs a subtest that the following ones build on.
func (s *scenario) step(name string, test func(*scenario)) {
	if !s.t.Run(name, func(t *testing.T) { test(s.in(t)) }) {
		s.t.FailNow()
	}
}

// user is one of the part's own accounts, which have money on every rollup.
func (s *scenario) user(i uint64) devnet.Account {
	require.Less(s.t, i, uint64(usersOfPart))
	return account(s.users + i)
}

// l1User is an account with money on L1. All parts have the same ones.
func (s *scenario) l1User(i uint64) devnet.Account { return devnet.MustUser(i) }

func (s *scenario) fresh() devnet.Account { return devnet.MustFresh() }

// until waits for a condition.
func (s *scenario) until(what string, cond func(context.Context) (bool, error)) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, pace.Hung())
	defer cancel()
	require.NoError(s.t, devnet.WaitFor(ctx, what, cond))
}

// awaitSlots waits for so many more blocks of each chain.
func (s *scenario) awaitSlots(n uint64) {
	s.t.Helper()
	require.NoError(s.t, s.AwaitSlots(s.ctx, n))
}

// catchUp waits until all chains have passed the one that is furthest now, and share an L1 origin. One that has caught up
// alone may have had another.
func (s *scenario) catchUp() {
	s.t.Helper()
	var furthest uint64
	s.until("the heads", func(ctx context.Context) (bool, error) {
		for _, id := range s.Chains() {
			h, err := s.Head(ctx, id)
			if err != nil {
				return false, err
			}
			furthest = max(furthest, h.Time)
		}
		return true, nil
	})
	s.awaitTime(furthest + 1)
	s.until("the chains to have one L1 origin", func(context.Context) (bool, error) {
		heads := s.heads()
		return heads[chainA].Origin == heads[chainB].Origin, nil
	})
}

// awaitTime waits until each chain has a block of a timestamp, or a later one.
func (s *scenario) awaitTime(timestamp uint64) {
	s.t.Helper()
	for _, id := range s.Chains() {
		for at := uint64(0); at < timestamp; { // a chain that makes blocks has not hung, however far it has to go
			s.until(fmt.Sprintf("chain %d to reach %d", id, timestamp), func(ctx context.Context) (bool, error) {
				h, err := s.Head(ctx, id)
				if err != nil || h.Time <= at {
					return false, err
				}
				at = h.Time
				return true, nil
			})
		}
	}
}

// awaitPresent waits for the blocks that are due now. A slow machine may be late again by then, so no check relies on it.
func (s *scenario) awaitPresent() { s.awaitTime(uint64(time.Now().Unix())) }

// longest is how many seconds a bundle or an intent may wait: nearly all that a pool allows.
const longest = 500

// NewBundle starts a bundle that does not expire on a slow machine.
func (s *scenario) NewBundle() *devnet.Bundle { return devnet.NewBundle(s).MaxSlots(s.longestSlots()) }

func (s *scenario) longestSlots() uint64 { return longest / s.Genesis().Rollup[chainA].BlockTime }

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
	return s.awaitAt(o, s.sendTo(o, s.args(b)))
}

// args signs a bundle.
func (s *scenario) args(b *devnet.Bundle) rpc.BundleArgs {
	s.t.Helper()
	args, _, err := b.Sign(s.ctx)
	require.NoError(s.t, err)
	return args
}

func (s *scenario) sendTo(o *devnet.Operator, args rpc.BundleArgs) common.Hash {
	s.t.Helper()
	sent, err := o.RPC().SendBundle(s.ctx, args)
	require.NoError(s.t, err)
	return sent.BundleHash
}

// awaitAt waits for a bundle's result at an operator, and for its blocks at the first.
func (s *scenario) awaitAt(o *devnet.Operator, hash common.Hash) *rpc.BundleStatus {
	s.t.Helper()
	st, err := devnet.AwaitBundle(s.ctx, o.RPC(), hash, s.AwaitBlock)
	require.NoError(s.t, err)
	return st
}

func (s *scenario) awaitBundle(hash common.Hash) *rpc.BundleStatus {
	s.t.Helper()
	return s.awaitAt(s.Operator(0), hash)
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
	out := sent{name: name, hash: s.sendTo(s.Operator(0), args)}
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

// bridges executes such a bundle.
func (s *scenario) bridges(from devnet.Account, source, dest uint64) []devnet.Executed {
	s.t.Helper()
	b, _ := s.bridge(from, source, dest)
	return s.executes(b)
}

// bridgeBy is bridge for any bundle that is empty.
func (s *scenario) bridgeBy(b *devnet.Bundle, from devnet.Account, source, dest uint64) (*devnet.Bundle, devnet.Account) {
	to := s.fresh()
	return b.MaxSlots(s.longestSlots()).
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
	b, err := s.engine(chain).BlockByNumber(s.ctx, new(big.Int).SetUint64(number))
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

// heads are the chains' newest blocks.
func (s *scenario) heads() map[uint64]block {
	s.t.Helper()
	heads := map[uint64]block{}
	for _, id := range s.Chains() {
		heads[id] = s.block(id, s.head(id))
	}
	return heads
}

// keeps checks that the chains still have blocks, and so all below them.
func (s *scenario) keeps(blocks map[uint64]block) {
	s.t.Helper()
	for id, b := range blocks {
		require.Equal(s.t, b.Hash, s.block(id, b.Number).Hash, "block %d of chain %d has changed", b.Number, id)
	}
}

// stayed checks that transactions are still in the blocks that were announced.
func (s *scenario) stayed(txs []devnet.Executed) {
	s.t.Helper()
	for _, tx := range txs {
		require.Equal(s.t, tx.BlockHash, s.blockHash(tx.Chain, tx.BlockNumber), "block %d of chain %d is the one that was announced", tx.BlockNumber, tx.Chain)
	}
}

// lockstep checks the slots from a block of chain A on: where chain B has a block too, both have the same L1 origin.
func (s *scenario) lockstep(from uint64) {
	s.t.Helper()
	rollup, heads, compared := s.Genesis().Rollup[chainB], s.heads(), 0
	for n := from; n <= heads[chainA].Number; n++ {
		a := s.block(chainA, n)
		if since := a.Time - rollup.Genesis.L2Time; since%rollup.BlockTime == 0 && a.Time <= heads[chainB].Time {
			b := s.block(chainB, since/rollup.BlockTime)
			require.Equal(s.t, a.Time, b.Time, "timestamps at block %d of chain A", n)
			require.Equal(s.t, a.Origin, b.Origin, "L1 origins at block %d of chain A", n)
			compared++
		}
	}
	require.Positive(s.t, compared)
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
	r, err := s.engine(chain).TransactionReceipt(s.ctx, tx)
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

// sequencer and engine are clients of the first operator.
func (s *scenario) sequencer() *rpc.Client                { return s.Operator(0).RPC() }
func (s *scenario) engine(chain uint64) *ethclient.Client { return s.Operator(0).Client(chain) }

// dial returns a client of any RPC, until the test ends.
func (s *scenario) dial(url string) *ethclient.Client {
	c, err := ethclient.DialContext(s.ctx, url)
	require.NoError(s.t, err)
	s.t.Cleanup(c.Close)
	return c
}

// set is as the first operator knows it.
func (s *scenario) set() *rpc.Operators {
	set, err := s.sequencer().Operators(s.ctx)
	require.NoError(s.t, err)
	return set
}

func (s *scenario) wei(chain uint64, of common.Address) *big.Int {
	balance, err := s.Balance(s.ctx, chain, of)
	require.NoError(s.t, err)
	return balance
}

func (s *scenario) nonce(chain uint64, of common.Address) uint64 {
	nonce, err := s.Nonce(s.ctx, chain, of)
	require.NoError(s.t, err)
	return nonce
}

func (s *scenario) blockHash(chain, number uint64) common.Hash {
	hash, err := s.BlockHash(s.ctx, chain, number)
	require.NoError(s.t, err)
	return hash
}

func (s *scenario) signed(from devnet.Account, tx devnet.Tx) *types.Transaction {
	signed, err := from.Sign(tx)
	require.NoError(s.t, err)
	return signed
}

// signNext gives a transaction its sender's next nonce.
func (s *scenario) signNext(from devnet.Account, tx devnet.Tx) *types.Transaction {
	tx.Nonce = s.nonce(tx.Chain, from.Address)
	return s.signed(from, tx)
}

// onL1 sends a transaction there, and waits until it has succeeded.
func (s *scenario) onL1(from devnet.Account, tx devnet.Tx) *types.Receipt {
	s.t.Helper()
	l1 := s.dial(s.L1().HTTP())
	nonce, err := l1.PendingNonceAt(s.ctx, from.Address)
	require.NoError(s.t, err)
	tx.Chain, tx.Nonce = s.Genesis().L1.Config.ChainID.Uint64(), nonce
	signed := s.signed(from, tx)
	require.NoError(s.t, l1.SendTransaction(s.ctx, signed))
	receipt, err := devnet.AwaitSuccess(s.ctx, l1, signed)
	require.NoError(s.t, err)
	return receipt
}
