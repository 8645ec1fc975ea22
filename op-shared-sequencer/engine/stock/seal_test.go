package stock

import (
	"bytes"
	"math/big"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

var depositor = common.Address{0xde}

func largeCreation(t *testing.T) [][]byte {
	raw, err := types.NewTx(&types.DepositTx{From: depositor, Gas: 3_000_000, Value: new(big.Int), Data: make([]byte, params.MaxInitCodeSize+1)}).MarshalBinary()
	require.NoError(t, err)
	return [][]byte{raw}
}

// misread has the cache say of an account what the client does not.
func (b *bench) misread(addr common.Address, balance *uint256.Int) {
	a := types.NewEmptyStateAccount()
	a.Balance = balance
	learn(b.states.layer(b.Engine.chain.CurrentBlock().Root), addr, a, accountsOf)
}

func (b *bench) balance(addr common.Address) *big.Int {
	s := b.run(nil)
	a, err := s.Account(b.t.Context(), addr)
	require.NoError(b.t, err)
	require.NoError(b.t, s.Discard(b.t.Context()))
	return a.Balance
}

// overrule seals a block about which the client differs, and lets it decide.
func (b *bench) overrule(s engine.Session) (p *eth.ExecutionPayloadEnvelope, difference error) {
	p, err := s.Seal(engine.ClientDecides(b.t.Context(), func(err error) { difference = err }))
	require.NoError(b.t, err)
	require.ErrorIs(b.t, difference, engine.ErrDiffers)
	b.adopt(p)
	return p, difference
}

func TestLargeCreationDeposit(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	b := newBench(t, chain, startClient(t, chain))
	s := b.run(largeCreation(t))
	require.True(t, s.Forced()[1].Succeeded())
	b.seal(s)

	// Other transactions keep the limit.
	raw, err := chain.Tx(0, &types.DynamicFeeTx{Gas: 3_000_000, Data: make([]byte, params.MaxInitCodeSize+1)}).MarshalBinary()
	require.NoError(t, err)
	res, err := b.run(nil).Include(t.Context(), raw)
	require.NoError(t, err)
	require.ErrorContains(t, res.Err, "max initcode size exceeded")
}

// op-node lacks a rule of the client, here Karst, and differs about a deposit.
func TestClientDecidesDeposit(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	cfg := startClient(t, chain)
	cfg.Rollup.KarstTime, cfg.Rollup.LagoonTime = nil, nil
	cfg.Auth = answering(t, cfg.Auth, func(method string, request []byte) string {
		if method == "engine_getPayloadV4" { // the client expects Karst's version
			copy(request, bytes.Replace(request, []byte(method), []byte("engine_getPayloadV5"), 1))
		}
		return ""
	})
	b := newBench(t, chain, cfg)
	s := b.run(largeCreation(t))
	require.False(t, s.Forced()[1].Succeeded())
	_, err := s.Seal(t.Context())
	require.ErrorIs(t, err, engine.ErrDiffers)

	p, difference := b.overrule(b.run(largeCreation(t), chain.Transfer(0, 0, depositor)))
	require.ErrorContains(t, difference, "gas used: ")
	require.Len(t, p.ExecutionPayload.Transactions, 3)
	s = b.run(nil, chain.Transfer(0, 1, depositor))
	created, err := s.Account(t.Context(), crypto.CreateAddress(depositor, 0))
	require.NoError(t, err)
	require.EqualValues(t, 1, created.Nonce, "the next block runs on the client's state")
	b.seal(s)
}

// A wrong balance lets a transaction in that the client finds invalid.
func TestClientRefusesTransaction(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 2)
	poor := chain.Accounts[1].Addr
	delete(chain.Genesis.Alloc, poor)
	b := newBench(t, chain, startClient(t, chain))
	txs := [][]byte{chain.Transfer(0, 0, depositor), chain.Transfer(1, 0, depositor)}
	b.misread(poor, uint256.NewInt(params.Ether))
	_, err := b.run(nil, txs...).Seal(t.Context())
	require.ErrorIs(t, err, engine.ErrDiffers)
	require.Zero(t, b.balance(poor).Sign(), "the cache is flushed")

	// What operators may have agreed on can be run again, until the client has decided.
	b.misread(poor, uint256.NewInt(params.Ether))
	s := b.run(nil, txs...)
	_, err = s.Result(t.Context())
	require.NoError(t, err)
	_, err = s.Seal(t.Context())
	require.ErrorIs(t, err, engine.ErrDiffers)
	p, _ := b.overrule(b.run(nil, txs...))
	require.Len(t, p.ExecutionPayload.Transactions, 1)
	require.Zero(t, b.balance(poor).Sign())
	b.seal(b.run(nil, txs[0]))
}

func TestFailedBuild(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	cfg := startClient(t, chain)
	var fails atomic.Int32
	cfg.Differences = t.TempDir()
	cfg.Auth = answering(t, cfg.Auth, func(method string, _ []byte) string {
		if method == "engine_getPayloadV5" && fails.Add(-1) >= 0 {
			return `"error":{"code":-38001,"message":"Unknown payload"}`
		}
		return ""
	})
	b := newBench(t, chain, cfg)
	fails.Store(1)
	b.seal(b.run(nil)) // the client has only lost the build

	fails.Store(2)
	_, err := b.run(nil).Seal(t.Context())
	require.ErrorIs(t, err, engine.ErrDiffers)
	require.ErrorContains(t, err, "Unknown payload")
	b.differences.done.Wait()
	require.FileExists(t, cfg.Differences+"/901-2-00000000.json")

	fails.Store(4)
	_, err = b.run(nil).Seal(engine.ClientDecides(t.Context(), func(error) { t.Error("there is no block") }))
	require.ErrorIs(t, err, engine.ErrDiffers)
}

// Receipts do not show all differences in the header.
func TestHeaderDiffers(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	b := newBench(t, chain, startClient(t, chain))
	s := b.run(nil).(*session)
	f, err := s.Miner.Finish(t.Context())
	require.NoError(t, err)
	attrs := withOnly(b.open[s.Session], b.open[s.Session].Transactions)
	p, err := b.build(t.Context(), f, attrs)
	require.NoError(t, err)
	require.Empty(t, compare(b.assemble(f), attrs.Transactions, p.ExecutionPayload))
	f.Header.BaseFee = big.NewInt(7)
	f.Header.Extra = bytes.Repeat([]byte{1}, 2)
	require.Equal(t, findings{"base fee: 996, here 7", "extra data: 0x01000000fa000000060000000000000000, here 0x0101"},
		compare(b.assemble(f), attrs.Transactions, p.ExecutionPayload))
}

// A wrong balance leaves the receipts alone. It does not outlast the block that changes it, although the next one is
// open by then.
func TestAudit(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	cfg := startClient(t, chain)
	found, opened := make(chan error, maxSealed), make(chan struct{})
	cfg.Differs = func(err error) { found <- err }
	cfg.Public = answering(t, cfg.Public, func(_ string, request []byte) string {
		if bytes.Contains(request, []byte("eth_call")) {
			select {
			case <-opened:
			case <-t.Context().Done():
			}
		}
		return ""
	})
	b := newBench(t, chain, cfg)
	b.misread(depositor, uint256.NewInt(100))
	b.seal(b.run(nil, chain.Transfer(0, 0, depositor)))
	s := b.run(nil, chain.Transfer(0, 1, depositor))
	close(opened)
	err := wait.Next(t, found, "the difference")
	require.ErrorIs(t, err, engine.ErrDiffers)
	require.ErrorContains(t, err, ":1: balance of "+depositor.Hex()+": 1, here 101")
	b.seal(s)
	require.EqualValues(t, 2, b.balance(depositor).Uint64())
}
