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
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testchain"
)

// With EIP-8037 a byte of code costs 1,530 gas instead of 200, and the deployments together exceed what a node simulates
// at once. The L1 of tests lacks that EIP, so its deployment proxy burns the difference.
func TestRegistryDeployAtAmsterdamPrices(t *testing.T) {
	for _, version := range []string{"1", "2"} {
		t.Run(version, func(t *testing.T) {
			w := newRegistryWorld(t)
			w.adopt(w.as(w.owner, "deploy", "--registry-version", version).ok(t))
			r, err := stake.Open(t.Context(), w.l1.Client, common.HexToAddress(w.registry))
			require.NoError(t, err)
			size := func(c stake.Contract) int64 {
				code, err := w.l1.Client.CodeAt(t.Context(), c.Address, nil)
				require.NoError(t, err)
				return int64(len(code))
			}
			surcharge := map[common.Hash]common.Hash{} // by the length of the calldata
			for i, bytes := range []int64{size(r.Verifier), size(r.Contract) + size(r.Distributor)} {
				block, err := w.l1.Client.BlockByNumber(t.Context(), big.NewInt(int64(i)+2))
				require.NoError(t, err)
				more := bytes * (1530 - 200)
				t.Logf("call %d takes at least %d gas", i, int64(block.GasUsed())+more)
				surcharge[common.BigToHash(big.NewInt(int64(len(block.Transactions()[0].Data()))))] = common.BigToHash(big.NewInt(more))
			}

			// It burns gas by a failing call, which is quicker than a loop. Like the real proxy, it gives no reason.
			plain, burner := common.Address{0xc2}, common.Address{0xc3}
			p := evm.New().Op(vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.PUSH0).Push(burner).Op(vm.CALLDATASIZE, vm.SLOAD, vm.STATICCALL)
			p.Op(vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0, vm.CALLDATACOPY, vm.PUSH0, vm.PUSH0, vm.CALLDATASIZE, vm.PUSH0).Push(plain).Op(vm.GAS, vm.DELEGATECALL)
			p.Push(p.Size()+6).Op(vm.JUMPI, vm.PUSH0, vm.PUSH0, vm.REVERT, vm.JUMPDEST)
			verifier, err := w.l1.Client.CodeAt(t.Context(), r.Verifier.Address, nil)
			require.NoError(t, err)
			alloc := types.GenesisAlloc{
				safeAddress: {Balance: wei(t, "100"), Code: safeCode}, plain: {Balance: new(big.Int), Code: create2},
				burner: {Balance: new(big.Int), Code: []byte{byte(vm.INVALID)}},
				predeploys.DeterministicDeploymentProxyAddr: {Balance: new(big.Int), Code: p.Bytes(), Storage: surcharge},
			}
			deploy := func() result {
				w.l1 = testchain.New(t, maps.Clone(alloc))
				return w.run("deploy", "--registry-version", version, "--safe", safeAddress.Hex())
			}
			got := deploy()
			got.ok(t)
			require.Regexp(t, "deploy the registry .*not simulated", got.err)

			// By itself the first registry fits the default cap, and the second does not.
			alloc[r.Verifier.Address] = types.Account{Balance: new(big.Int), Code: verifier}
			if version == "1" {
				deploy().ok(t)
			} else {
				deploy().fails(t, ExitFailed, "a higher rpc.gascap")
			}
		})
	}
}
