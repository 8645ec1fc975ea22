package mixes

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/big"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/target"
)

// The contracts of both chains. All but the sink take a number as their input.
var (
	sink   = common.HexToAddress("0x10ad00") // accepts any input
	worker = common.HexToAddress("0x10ad01") // computes until it has used so much gas
	talker = common.HexToAddress("0x10ad02") // returns so many bytes
	logger = common.HexToAddress("0x10ad03") // emits so many logs
	nester = common.HexToAddress("0x10ad04") // makes so many calls, which a trace lists
)

const (
	// logGas and callGas cover one round of the logger and of the nester.
	logGas, callGas = 1100, 200
	// mostGas is a little less than a transaction may have, and mostCallGas than an eth_call.
	mostGas, mostCallGas = 16_000_000, 49_000_000
	// Each chain's history begins with firstLogTxs transactions of firstLogs logs.
	firstLogTxs, firstLogs = 3, 10_000
)

func word(n int) []byte { return common.BigToHash(big.NewInt(int64(n))).Bytes() }

func contracts() types.GenesisAlloc {
	input := func() *program.Program { return program.New().Op(vm.PUSH0, vm.CALLDATALOAD) }
	// repeat runs a body as often as the input says, which is at least once. The body finds the count on the stack.
	repeat := func(body ...vm.OpCode) []byte {
		p, loop := input().Jumpdest()
		return p.Op(body...).Push(1).Op(vm.SWAP1, vm.SUB, vm.DUP1).Push(loop).Op(vm.JUMPI).Bytes()
	}
	work, loop := input().Op(vm.GAS, vm.SUB).Jumpdest() // the gas that is to be left; with too little it never gets there
	work.Op(vm.DUP1, vm.GAS, vm.SUB).Push(100).Op(vm.LT).Push(loop).Op(vm.JUMPI)
	return types.GenesisAlloc{
		sink:   {Code: []byte{byte(vm.STOP)}, Balance: common.Big0},
		worker: {Code: work.Bytes(), Balance: common.Big0},
		talker: {Code: input().Op(vm.PUSH0, vm.RETURN).Bytes(), Balance: common.Big0},
		logger: {Code: repeat(vm.DUP1, vm.CALLDATASIZE, vm.PUSH0, vm.LOG1), Balance: common.Big0},
		nester: {Code: repeat(vm.PUSH0, vm.PUSH0, vm.CALLDATASIZE, vm.PUSH0, vm.CALLER, vm.GAS, vm.STATICCALL, vm.POP), Balance: common.Big0},
	}
}

// accounts have ether on both chains. They are the same in every run.
type accounts struct {
	payers   []devnet.Account // send transactions that can run
	bundlers []devnet.Account // the same in bundles
	idlers   []devnet.Account // send what never runs, so their nonces stay 0
	wallets  []devnet.Account // the honest users
	author   devnet.Account   // of the first logs
}

func newAccounts() *accounts {
	made := uint64(0)
	some := func(n int) (all []devnet.Account) {
		for range n {
			made++
			all = append(all, devnet.NewAccount(must.Get(crypto.ToECDSA(crypto.Keccak256(binary.BigEndian.AppendUint64([]byte("mixes"), made))))))
		}
		return all
	}
	return &accounts{payers: some(2000), bundlers: some(500), idlers: some(500), wallets: some(honestWallets), author: some(1)[0]}
}

// genesis is that of each chain.
func (a *accounts) genesis() types.GenesisAlloc {
	state, wealth := contracts(), new(big.Int).Mul(big.NewInt(100), big.NewInt(params.Ether))
	for _, group := range [][]devnet.Account{a.payers, a.bundlers, a.idlers, a.wallets, {a.author}} {
		for _, account := range group {
			state[account.Address] = types.Account{Balance: wealth}
		}
	}
	return state
}

// world is what calls refer to, on one network.
type world struct {
	*accounts
	chains   []uint64
	heavy    map[uint64]*types.Receipt // of a transaction with many logs, by chain
	included func(common.Hash) bool

	mu     sync.Mutex
	purses map[purseOf]*purse
}

type purseOf struct {
	chain   uint64
	account common.Address
}

// purse has an account's last transaction that can run.
type purse struct {
	signed uint64 // how many
	raw    []byte
	hash   common.Hash
}

// newWorld gives both chains their first logs, past the public port.
func newWorld(ctx context.Context, n *target.Node, a *accounts) (*world, error) {
	w := &world{accounts: a, chains: n.Chains, heavy: map[uint64]*types.Receipt{}, purses: map[purseOf]*purse{}}
	last := map[uint64]*types.Transaction{}
	for _, chain := range n.Chains {
		for nonce := range uint64(firstLogTxs) {
			last[chain] = must.Get(a.author.Sign(devnet.Tx{Chain: chain, Nonce: nonce, To: logger, Data: word(firstLogs), Gas: 50_000 + firstLogs*logGas}))
			if err := n.Engine(chain).SendTransaction(ctx, last[chain]); err != nil {
				return nil, fmt.Errorf("sending the first logs: %w", err)
			}
		}
	}
	for chain, tx := range last {
		receipt, err := devnet.AwaitSuccess(ctx, n.Engine(chain), tx)
		if err != nil {
			return nil, fmt.Errorf("the first logs: %w", err)
		}
		receipt.Logs = nil
		w.heavy[chain] = receipt
	}
	return w, nil
}

// paying signs an account's next transaction. Until a block has its last one, it returns that again, so a refusal leaves no gap.
func (w *world) paying(from devnet.Account, tx devnet.Tx) []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.purses[purseOf{tx.Chain, from.Address}]
	if p == nil {
		p = new(purse)
		w.purses[purseOf{tx.Chain, from.Address}] = p
	}
	if p.raw == nil || w.included(p.hash) {
		tx.Nonce = p.signed
		signed := must.Get(from.Sign(tx))
		*p = purse{signed: p.signed + 1, raw: must.Get(signed.MarshalBinary()), hash: signed.Hash()}
	}
	return p.raw
}
