package bench

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// misleaderCode creates a contract whose sketches are all false. It passes its input on to the router, with the gas price in the
// last word but one. A gateway measures without the tip, so it finds another request than the leader.
var misleaderCode = program.New().ReturnViaCodeCopy(program.New().
	Op(vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0, vm.CALLDATACOPY).
	Op(vm.GASPRICE).Push(2*common.HashLength).Op(vm.CALLDATASIZE, vm.SUB, vm.MSTORE).
	Op(vm.PUSH0, vm.PUSH0, vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0).Push(intent.RouterV2).Op(vm.GAS, vm.CALL).
	Bytes()).Bytes()

func deployMisleader(chain uint64, _ common.Address, _ int) devnet.Tx {
	return devnet.Tx{Chain: chain, Gas: 200_000, To: predeploys.DeterministicDeploymentProxyAddr, Data: slices.Concat(common.Hash{}.Bytes(), misleaderCode)}
}

// misleading is devnet.There by way of that contract. The call gets two more words, which its target ignores.
func misleading(home uint64, tx devnet.Tx) devnet.Tx {
	tx.Data = slices.Concat(tx.Data, make([]byte, 2*common.HashLength))
	tx = devnet.There(home, tx)
	tx.To = crypto.CreateAddress2(predeploys.DeterministicDeploymentProxyAddr, common.Hash{}, crypto.Keccak256(misleaderCode))
	return tx
}
