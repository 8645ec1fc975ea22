package commands

import (
	"maps"
	"math/big"
	"testing"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	evm "github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/initcode"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/testchain"
)

// With EIP-8037 a byte of code costs 1,530 gas instead of 200, and the deployments together exceed what a node simulates
// at once. The L1 of tests lacks that EIP, so its deployment proxy burns the difference.
func TestRegistryDeployAtAmsterdamPrices(t *testing.T) {
	w := newRegistryWorld(t)
	w.adopt(w.as(w.owner, "deploy").ok(t))
	surcharge := map[common.Hash]common.Hash{} // by the length of the calldata
	var created []types.GenesisAlloc           // by each call
	for i := range w.head().Number.Int64() - 1 {
		block, err := w.l1.Client.BlockByNumber(t.Context(), big.NewInt(i+2))
		require.NoError(t, err)
		contract := initcode.Code(block.Transactions()[0].Data()[common.HashLength:]).Address()
		nonce, err := w.l1.Client.NonceAt(t.Context(), contract, nil)
		require.NoError(t, err)
		accounts, more := types.GenesisAlloc{}, int64(0)
		for n := range nonce { // the contract, and those that its constructor has made
			address := contract
			if n > 0 {
				address = crypto.CreateAddress(contract, n)
			}
			code, err := w.l1.Client.CodeAt(t.Context(), address, nil)
			require.NoError(t, err)
			require.NotEmpty(t, code, "the registry has not taken a part that was deployed ahead")
			accounts[address] = types.Account{Balance: new(big.Int), Code: code}
			more += int64(len(code)) * (1530 - 200)
		}
		created = append(created, accounts)
		t.Logf("call %d takes at least %d gas", i, int64(block.GasUsed())+more)
		surcharge[common.BigToHash(big.NewInt(int64(len(block.Transactions()[0].Data()))))] = common.BigToHash(big.NewInt(more))
	}

	// It burns gas by a failing call, which is quicker than a loop. Like the real proxy, it gives no reason.
	plain, burner := common.Address{0xc2}, common.Address{0xc3}
	p := evm.New().Op(vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.PUSH0).Push(burner).Op(vm.CALLDATASIZE, vm.SLOAD, vm.STATICCALL)
	p.Op(vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0, vm.CALLDATACOPY, vm.PUSH0, vm.PUSH0, vm.CALLDATASIZE, vm.PUSH0).Push(plain).Op(vm.GAS, vm.DELEGATECALL)
	p.Push(p.Size()+6).Op(vm.JUMPI, vm.PUSH0, vm.PUSH0, vm.REVERT, vm.JUMPDEST)
	alloc := types.GenesisAlloc{
		safeAddress: {Balance: wei(t, "100"), Code: safeCode}, plain: {Balance: new(big.Int), Code: create2},
		burner: {Balance: new(big.Int), Code: []byte{byte(vm.INVALID)}},
		predeploys.DeterministicDeploymentProxyAddr: {Balance: new(big.Int), Code: p.Bytes(), Storage: surcharge},
	}
	deploy := func() result {
		w.l1 = testchain.New(t, maps.Clone(alloc))
		return w.run("deploy", "--owner", w.owner.address.Hex(), "--safe", safeAddress.Hex())
	}
	got := deploy()
	got.ok(t)
	require.Regexp(t, "deploy the registry .*not simulated", got.err)

	// Each call fits the default cap by itself.
	for _, accounts := range created[:len(created)-1] {
		maps.Copy(alloc, accounts)
		got = deploy()
		got.ok(t)
	}
	require.NotContains(t, got.err, "not simulated")

	for length := range surcharge {
		surcharge[length] = common.BigToHash(big.NewInt(50_000_000))
	}
	deploy().fails(t, ExitFailed, "a higher rpc.gascap")
}
