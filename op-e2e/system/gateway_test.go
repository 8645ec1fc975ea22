package system

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// gateway has a wallet behind a balancer over two operators and a follower. packages/gateway-e2e has real tools.
func gateway(s *scenario) {
	t := s.t
	w := s.tallyWallet()
	first, second := w, w.at(s.Operator(1))
	t.Run("replacement", func(t *testing.T) { replacements(first.in(t), second.in(t)) })
	t.Run("follower", func(t *testing.T) {
		f := w.in(t).at(s.Followers()[0])
		n := f.settled()
		f.adds(1, func() { f.succeed(f.send(n, 1, f.plain()), f.send(n+1, 1, f.add())) })
		f.dropped(f.insisting().sign(n+2, 1, f.nowhere()))
		alone := f.send(n+2, 1, f.nowhere())
		f.succeed(alone)
		for _, o := range slices.Concat(s.Operators(), s.Followers()[:1]) {
			var trace struct{ Abort struct{ Reason string } }
			f.until("a trace at every node", func(ctx context.Context) (bool, error) {
				return f.at(o).eth.Client().CallContext(ctx, &trace, "debug_traceTransaction", alone.Hash(), map[string]any{"tracer": "callTracer"}) == nil, nil
			})
			require.Contains(t, trace.Abort.Reason, "chain 999")
		}
		out, err := f.eth.CallContract(f.ctx, callMsg(f.add().to, f.add().data), nil)
		require.NoError(t, err)
		require.Equal(t, f.count()+1, new(big.Int).SetBytes(out).Uint64())
	})
	t.Run("failure and restart", func(t *testing.T) {
		first, second := first.in(t), second.in(t)
		n := first.settled()
		failing, waiting := first.insisting().send(n+1, 1, w.nowhere()), first.send(n+2, 1, w.add())
		first.succeed(first.send(n, 1, w.plain()))
		first.awaitDropped(failing)
		second.awaitDropped(failing)
		require.NoError(t, s.Operator(1).StopNode(s.ctx))
		require.NoError(t, s.Operator(1).StartNode(s.ctx))
		second.awaitDropped(failing)
		second.knows(waiting)
		require.Equal(t, n+1, second.settled(), "the nonce is free again")
		second.adds(1, func() { second.succeed(second.send(n+1, 1, w.plain()), waiting) })
	})
	t.Run("L1 reorg", func(t *testing.T) {
		w := w.in(t)
		n := w.settled()
		reorg := w.prepareReorg(3)
		w.adds(1, func() {
			tx := w.send(n, 1, w.add())
			lost := w.receipt(tx).BlockHash
			reorg()
			w.until("another block with it", func(context.Context) (bool, error) { return w.receipt(tx).BlockHash != lost, nil })
		})
	})
}

// gatewayOnClient has what depends on the client's RPC.
func gatewayOnClient(s *scenario) {
	t := s.t
	w := s.tallyWallet()
	t.Run("calls", func(t *testing.T) { gatewayCalls(w.in(t)) })
	t.Run("burst", func(t *testing.T) { gatewayBurst(w.in(t)) })
	t.Run("replacement", func(t *testing.T) { replacements(w.in(t), w.in(t)) })
}

func gatewayCalls(w tallyWallet) {
	t := w.t
	socket := w.dial(strings.Replace(w.GatewayURL(chainA), "http", "ws", 1))
	heads := make(chan *types.Header, 1)
	sub, err := socket.SubscribeNewHead(w.ctx, heads)
	require.NoError(t, err)
	call := callMsg(w.add().to, w.add().data) // from an account without ether
	select {
	case head := <-heads:
		count := w.count() // chain B has the block of that time then
		out, err := socket.CallContract(w.ctx, call, head.Number)
		require.NoError(t, err)
		require.Equal(t, count+1, new(big.Int).SetBytes(out).Uint64())
	case err := <-sub.Err():
		require.Fail(t, "the subscription has ended", "%v", err)
	}
	aborts := callMsg(w.nowhere().to, w.nowhere().data)
	_, err = w.eth.EstimateGas(w.ctx, aborts)
	require.NoError(t, err, "it runs alone")
	aborts.AccessList = w.insisting().list
	_, err = w.eth.EstimateGas(w.ctx, aborts)
	require.ErrorContains(t, err, "chain 999")

	// It reads the slot gasleft(), so op-geth's access list never settles.
	restless := program.New().Op(vm.GAS, vm.SLOAD).Call(nil, intent.ProxyOfV2(chainB, w.tally), 0, 0, 32, 0, 32).Return(0, 32).Bytes()
	out, err := w.eth.PendingCallContract(w.ctx, ethereum.CallMsg{Data: restless})
	require.NoError(t, err)
	require.Equal(t, w.count()+1, new(big.Int).SetBytes(out).Uint64())

	tx := w.sign(w.settled(), 1, w.add())
	w.adds(1, func() {
		receipt, err := w.eth.SendTransactionSync(w.ctx, tx, nil)
		require.NoError(t, err)
		require.Equal(t, tx.Hash(), receipt.TxHash)
	})
	var trace json.RawMessage
	options := map[string]any{"tracer": "callTracer"}
	args := map[string]any{"to": call.To, "data": hexutil.Bytes(call.Data)}
	require.NoError(t, w.eth.Client().CallContext(w.ctx, &trace, "debug_traceCall", args, "latest", options))
	require.Contains(t, string(trace), fmt.Sprintf(`"to":"%#x"`, w.tally))
	require.NoError(t, w.eth.Client().CallContext(w.ctx, &trace, "debug_traceTransaction", tx.Hash(), options))
	require.Contains(t, string(trace), fmt.Sprintf(`"to":"%#x"`, w.tally))
}

// gatewayBurst: on the latest state, none of these transactions reaches the router or fails.
func gatewayBurst(w tallyWallet) {
	n := w.settled()
	later := crypto.CreateAddress(w.from.Address, n)
	indirect := walletCall{w.catcher, slices.Concat(common.LeftPadBytes(later[:], 32), w.add().data)}
	w.adds(2, func() {
		txs := []*types.Transaction{
			w.send(n, 1, creation(catcherCode())), w.send(n+1, 1, walletCall{later, make([]byte, 32)}), w.send(n+2, 1, indirect),
			w.send(n+3, 1, w.plain()), w.send(n+4, 1, walletCall{later, w.add().data}),
		}
		w.succeed(txs...)
	})
}

// replacements sends transactions behind a gap to one gateway, and their replacements to the other.
func replacements(first, second tallyWallet) {
	n := first.settled()
	remote, plain := first.add(), first.plain()
	var winners []*types.Transaction
	var losers []common.Hash
	for i, pair := range [][2]walletCall{{plain, remote}, {remote, plain}, {remote, remote}} {
		nonce := n + 1 + uint64(i)
		if i == 0 { // mempools pass on nothing that is behind a gap
			_ = second.eth.SendTransaction(second.ctx, first.sign(nonce, 2, pair[0]))
		}
		old := first.sign(nonce, 2, pair[0])
		_ = first.eth.SendTransaction(first.ctx, old) // it may be known already
		second.knows(old)
		require.EqualError(first.t, second.eth.SendTransaction(second.ctx, second.sign(nonce, 1, pair[1])), "replacement transaction underpriced")
		winners, losers = append(winners, second.send(nonce, 3, pair[1])), append(losers, old.Hash())
		first.knows(winners[i])
	}
	first.adds(2, func() { first.succeed(append(winners, first.send(n, 1, plain))...) })
	for _, hash := range losers {
		_, err := first.eth.TransactionReceipt(first.ctx, hash)
		require.ErrorIs(first.t, err, ethereum.NotFound)
	}
}

// tallyWallet is a user of chain A's gateway. It adds to a tally on chain B, through a contract that catches reverts: without its
// bracket a transaction would succeed too.
type tallyWallet struct {
	*scenario
	eth            *ethclient.Client
	chain          uint64
	from           devnet.Account
	tally, catcher common.Address
	list           types.AccessList
}

// walletCall is a creation if it is to nobody.
type walletCall struct {
	to   common.Address
	data []byte
}

func creation(code []byte) walletCall {
	return walletCall{data: program.New().ReturnViaCodeCopy(code).Bytes()}
}

// catcherCode calls the address in its first word with the following ones, and returns a word of whatever comes back.
func catcherCode() []byte {
	return program.New().Op(vm.CALLDATASIZE).Push(32).Op(vm.PUSH0, vm.CALLDATACOPY).
		Push(32).Op(vm.PUSH0, vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.CALLDATALOAD, vm.GAS, vm.CALL).Return(0, 32).Bytes()
}

const unknownChain = 999

func (s *scenario) tallyWallet() tallyWallet {
	from := s.user(1)
	first := crypto.CreateAddress(from.Address, 0)
	a := tallyWallet{scenario: s, chain: chainA, from: from, tally: crypto.CreateAddress(s.user(2).Address, 0), catcher: first}.at(s.Operator(0))
	b := tallyWallet{scenario: s, chain: chainB, from: s.user(2)}.at(s.Operator(0))
	tally := b.send(0, 1, creation(program.New().Op(vm.PUSH0, vm.SLOAD).Push(1).Op(vm.ADD, vm.DUP1, vm.PUSH0, vm.SSTORE, vm.PUSH0, vm.MSTORE).Return(0, 32).Bytes()))
	proxy := func(chain uint64) walletCall {
		return walletCall{intent.RouterV2, slices.Concat(
			crypto.Keccak256([]byte("makeProxy(uint256,address)"))[:4], common.BigToHash(bigInt(chain)).Bytes(), common.LeftPadBytes(a.tally[:], 32))}
	}
	a.succeed(a.send(0, 1, creation(catcherCode())), a.send(1, 1, proxy(chainB)), a.send(2, 1, proxy(unknownChain)))
	b.succeed(tally)
	return a
}

func (w tallyWallet) at(o *devnet.Operator) tallyWallet {
	var err error
	w.eth, err = ethclient.Dial(o.GatewayURL(w.chain))
	require.NoError(w.t, err)
	return w
}

func (w tallyWallet) in(t *testing.T) tallyWallet {
	w.scenario = w.scenario.in(t)
	return w
}

// insisting has its transactions dropped rather than succeed alone.
func (w tallyWallet) insisting() tallyWallet {
	w.list = types.AccessList{{Address: synccall.Want, StorageKeys: []common.Hash{}}}
	return w
}

func (w tallyWallet) plain() walletCall   { return walletCall{to: w.from.Address} }
func (w tallyWallet) add() walletCall     { return w.addOn(chainB) }
func (w tallyWallet) nowhere() walletCall { return w.addOn(unknownChain) }

func (w tallyWallet) addOn(chain uint64) walletCall {
	return walletCall{w.catcher, common.LeftPadBytes(intent.ProxyOfV2(chain, w.tally).Bytes(), 32)}
}

func (w tallyWallet) sign(nonce, price uint64, c walletCall) *types.Transaction {
	tx := &types.DynamicFeeTx{Nonce: nonce, Gas: params.TxGas, GasTipCap: bigInt(price * 1e6), GasFeeCap: bigInt(price * 1e10), Data: c.data, AccessList: w.list}
	if c.to != (common.Address{}) {
		tx.To = &c.to
	}
	if len(c.data) > 0 {
		tx.Gas = 400_000
	}
	return types.MustSignNewTx(w.from.Key, types.LatestSignerForChainID(bigInt(w.chain)), tx)
}

func (w tallyWallet) send(nonce, price uint64, c walletCall) *types.Transaction {
	w.t.Helper()
	tx := w.sign(nonce, price, c)
	require.NoError(w.t, w.eth.SendTransaction(w.ctx, tx))
	return tx
}

// settled is the next nonce, once all operators have the block of the last transaction.
func (w tallyWallet) settled() (next uint64) {
	w.until("the same nonce everywhere", func(ctx context.Context) (_ bool, err error) {
		if next, err = w.eth.PendingNonceAt(ctx, w.from.Address); err != nil {
			return false, err
		}
		for _, o := range w.Operators() {
			if used, err := w.at(o).eth.NonceAt(ctx, w.from.Address, nil); err != nil || used != next {
				return false, err
			}
		}
		return true, nil
	})
	return next
}

func (w tallyWallet) knows(tx *types.Transaction) {
	w.t.Helper()
	w.until("a waiting transaction to be found", func(ctx context.Context) (bool, error) {
		found, waits, _ := w.eth.TransactionByHash(ctx, tx.Hash())
		return waits && found.Nonce() == tx.Nonce(), nil // it comes without its signature
	})
}

// outcome waits as a wallet does.
func (w tallyWallet) outcome(tx *types.Transaction) (r *types.Receipt, failure error) {
	w.t.Helper()
	w.until(fmt.Sprintf("the outcome of nonce %d", tx.Nonce()), func(ctx context.Context) (bool, error) {
		r, failure = w.eth.TransactionReceipt(ctx, tx.Hash())
		return !errors.Is(failure, ethereum.NotFound), nil
	})
	return r, failure
}

func (w tallyWallet) receipt(tx *types.Transaction) *types.Receipt {
	w.t.Helper()
	r, err := w.outcome(tx)
	require.NoError(w.t, err)
	return r
}

func (w tallyWallet) succeed(txs ...*types.Transaction) {
	w.t.Helper()
	for _, tx := range txs {
		require.Equal(w.t, types.ReceiptStatusSuccessful, w.receipt(tx).Status)
	}
}

func (w tallyWallet) dropped(tx *types.Transaction) {
	if err := w.eth.SendTransaction(w.ctx, tx); err != nil { // unless the gateway was too busy to tell
		require.Regexp(w.t, "was dropped.*chain 999", err)
		return
	}
	w.awaitDropped(tx)
}

func (w tallyWallet) awaitDropped(tx *types.Transaction) {
	w.t.Helper()
	_, err := w.outcome(tx)
	require.Regexp(w.t, "was dropped.*chain 999", err)
}

// count is the tally at the time of the wallet's newest block.
func (w tallyWallet) count() uint64 {
	head, err := w.eth.BlockNumber(w.ctx)
	require.NoError(w.t, err)
	require.NoError(w.t, w.AwaitBlock(w.ctx, chainB, head))
	word, err := w.engine(chainB).StorageAt(w.ctx, w.tally, common.Hash{}, nil)
	require.NoError(w.t, err)
	return new(big.Int).SetBytes(word).Uint64()
}

func (w tallyWallet) adds(n uint64, do func()) {
	w.t.Helper()
	before := w.count()
	do()
	require.Equal(w.t, before+n, w.count())
}
