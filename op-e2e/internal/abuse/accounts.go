package abuse

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// wealth is what each account gets.
var wealth = new(big.Int).Mul(big.NewInt(10), big.NewInt(params.Ether))

// user is an honest one. Its number decides its address.
type user struct {
	devnet.Account
	number int
}

func newAccounts(n int) []devnet.Account {
	all := make([]devnet.Account, n)
	for i := range all {
		all[i] = devnet.MustFresh()
	}
	return all
}

// newStrangers adds the accounts of a crowd to a genesis. The crowds of all abuses would fill several blocks.
func newStrangers(funds types.GenesisAlloc) []devnet.Account {
	all := newAccounts(strangers)
	for _, a := range all {
		funds[a.Address] = types.Account{Balance: wealth}
	}
	return all
}

// newUsers have no ether until fund.
func (b *bench) newUsers(n int) (all []user) {
	for _, a := range newAccounts(n) {
		b.unfunded = append(b.unfunded, a)
		all = append(all, user{a, len(b.unfunded)})
	}
	return all
}

// creation is a transaction that runs some code once, and the address of the contract that it returns.
func creation(chain uint64, code []byte, gas uint64) (devnet.Tx, common.Address) {
	factory := predeploys.DeterministicDeploymentProxyAddr
	tx := devnet.Tx{Chain: chain, To: factory, Data: append(make([]byte, common.HashLength), code...), Gas: gas}
	return tx, crypto.CreateAddress2(factory, common.Hash{}, crypto.Keccak256(code))
}

// funding pays the unfunded accounts, many in each transaction.
func (b *bench) funding() (txs []devnet.Tx) {
	const each, gasOfEach = 200, 40_000
	for some := range slices.Chunk(b.unfunded, each) {
		code := program.New()
		for _, a := range some {
			code.Op(vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.PUSH0).Push(wealth).Push(a.Address).Op(vm.GAS, vm.CALL, vm.POP)
		}
		tx, _ := creation(b.chain, code.Bytes(), uint64(200_000+gasOfEach*len(some)))
		tx.Value = new(big.Int).Mul(wealth, big.NewInt(int64(len(some))))
		txs = append(txs, tx)
	}
	return txs
}

// transact has the devnet's funder send some transactions at once. It returns when the wallets' gateway has seen them succeed.
func (b *bench) transact(ctx context.Context, txs []devnet.Tx) (err error) {
	rich := devnet.NewAccount(must.Get(must.Get(genesis.DevKeys()).Funder()))
	nonces := map[uint64]uint64{}
	for _, chain := range []uint64{b.chain, b.other} {
		nonces[chain], err = b.engine(chain).PendingNonceAt(ctx, rich.Address)
		if err != nil {
			return err
		}
	}
	var sent []*types.Transaction
	for _, tx := range txs {
		tx.Nonce = nonces[tx.Chain]
		nonces[tx.Chain]++
		signed := must.Get(rich.Sign(tx))
		if err := b.engine(tx.Chain).SendTransaction(ctx, signed); err != nil {
			return fmt.Errorf("sending on chain %d: %w", tx.Chain, err)
		}
		sent = append(sent, signed)
	}
	for _, tx := range sent {
		if _, err := devnet.AwaitSuccess(ctx, dial(gatewayOf(slices.Concat(b.followers, b.nodes)[0], tx.ChainId().Uint64())), tx); err != nil {
			return err
		}
	}
	return nil
}
