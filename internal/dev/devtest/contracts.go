// Package devtest has small contracts from which tests make any path of calls, and a client that fails its test on errors.
package devtest

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/math"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// Contract has one address on all chains.
type Contract struct {
	Address  common.Address
	Code     []byte
	creation []byte
}

func newContract(p *program.Program) Contract {
	creation := program.New().ReturnViaCodeCopy(p.Bytes()).Bytes()
	return Contract{crypto.CreateAddress2(predeploys.DeterministicDeploymentProxyAddr, common.Hash{}, crypto.Keccak256(creation)), p.Bytes(), creation}
}

// passOn calls the address in the first word of the input with the rest of it, and with the ether. It leaves the outcome on the stack, and the result in memory.
func passOn(p *program.Program) *program.Program {
	p.Op(vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0, vm.CALLDATACOPY)
	p.Op(vm.PUSH0, vm.PUSH0).Push(32).Op(vm.CALLDATASIZE, vm.SUB).Push(32).Op(vm.CALLVALUE, vm.PUSH0, vm.MLOAD, vm.GAS, vm.CALL)
	return p.Op(vm.RETURNDATASIZE, vm.PUSH0, vm.PUSH0, vm.RETURNDATACOPY)
}

// unless ends with the result of the last call, unless the top of the stack is true.
func unless(p *program.Program, end vm.OpCode) *program.Program {
	return p.Push(p.Size()+6).Op(vm.JUMPI, vm.RETURNDATASIZE, vm.PUSH0, end, vm.JUMPDEST)
}

// logAndReturn logs the result under the topic on the stack.
func logAndReturn(p *program.Program) *program.Program {
	return p.Op(vm.RETURNDATASIZE, vm.PUSH0, vm.LOG1, vm.RETURNDATASIZE, vm.PUSH0, vm.RETURN)
}

func forward(p *program.Program) *program.Program {
	return logAndReturn(unless(passOn(p), vm.REVERT).Op(vm.CALLER))
}

var (
	// Forward makes the call of Via, and fails with it. It logs its caller.
	Forward = newContract(forward(program.New()))
	// Catch goes on after a failure, and logs the outcome.
	Catch = newContract(logAndReturn(passOn(program.New())))
	// Late is Forward after the time in its first slot, and does nothing until then.
	Late = newContract(forward(unless(program.New().Op(vm.PUSH0, vm.SLOAD, vm.TIMESTAMP, vm.GT), vm.RETURN)))
	// Counter adds one to its first slot, and returns it.
	Counter = newContract(program.New().Op(vm.PUSH0, vm.SLOAD).Push(1).Op(vm.ADD, vm.DUP1, vm.PUSH0, vm.SSTORE, vm.PUSH0, vm.MSTORE).Return(0, 32))
	// Fail reverts with its input.
	Fail = newContract(program.New().Op(vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0, vm.CALLDATACOPY, vm.CALLDATASIZE, vm.PUSH0, vm.REVERT))
	// Burn uses up its gas.
	Burn = newContract(program.New().Op(vm.INVALID))

	Contracts = []Contract{Forward, Catch, Late, Counter, Fail, Burn}
)

// On returns the address at which other chains call the contract on this one.
func (c Contract) On(chain uint64) common.Address { return intent.ProxyOfV2(chain, c.Address) }

// Via is the input with which Forward calls an address. It adds a byte to empty data, which a proxy would not pass on.
func Via(to common.Address, data []byte) []byte {
	if len(data) == 0 {
		data = []byte{0}
	}
	return append(common.LeftPadBytes(to[:], 32), data...)
}

// Encode makes the input of a function from its signature, and numbers and addresses.
func Encode(signature string, args ...any) []byte {
	data := crypto.Keccak256([]byte(signature))[:4]
	for _, arg := range args {
		data = append(data, math.U256Bytes(math.MustParseBig256(fmt.Sprint(arg)))...)
	}
	return data
}

// Setup returns the calls that give a chain the Contracts, and proxies for those of other chains.
func Setup(others ...uint64) (calls []Tx) {
	for _, c := range Contracts {
		calls = append(calls, Call(predeploys.DeterministicDeploymentProxyAddr, slices.Concat(make([]byte, 32), c.creation)))
		for _, other := range others {
			calls = append(calls, Call(intent.RouterV2, Encode("makeProxy(uint256,address)", other, c.Address)))
		}
	}
	return calls
}
