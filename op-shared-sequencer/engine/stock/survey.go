package stock

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/holiman/uint256"
)

// surveyed is what a program can find out of an account.
type surveyed struct {
	codeHash common.Hash // zero: there is no account
	balance  uint256.Int
}

// maxSurveyed is how many accounts one call asks for. It costs 2.7 million gas, of the 50 million that clients allow.
const maxSurveyed = 1000

// surveyor is where eth_call puts the program.
var surveyor = common.HexToAddress("0x00000000000000000000000000000000005ca77e")

// surveyCode returns the code hash and the balance of each address in its input, which has 32 bytes for each.
var surveyCode = func() hexutil.Bytes {
	const loop, end = 1, 32
	code := []vm.OpCode{
		vm.RETURNDATASIZE, // 0, the place in the input
		vm.JUMPDEST,       // loop
		vm.DUP1, vm.CALLDATASIZE, vm.EQ, vm.PUSH1, end, vm.JUMPI,
		vm.DUP1, vm.CALLDATALOAD,
		vm.DUP1, vm.EXTCODEHASH, vm.DUP3, vm.PUSH1, 1, vm.SHL, vm.MSTORE,
		vm.BALANCE, vm.DUP2, vm.PUSH1, 1, vm.SHL, vm.PUSH1, 32, vm.ADD, vm.MSTORE,
		vm.PUSH1, 32, vm.ADD, vm.PUSH1, loop, vm.JUMP,
		vm.JUMPDEST, // end
		vm.PUSH1, 1, vm.SHL, vm.RETURNDATASIZE, vm.RETURN,
	}
	out := make(hexutil.Bytes, len(code))
	for i, op := range code {
		out[i] = byte(op)
	}
	return out
}()

// survey asks for many accounts in one call. take gets nil if the client does not run our program, and for the accounts
// that a survey changes: its program's and its caller's.
func (r *reads) survey(accounts []common.Address, take func(common.Address, *surveyed)) {
	others := make([]common.Address, 0, len(accounts))
	for _, a := range accounts {
		if a == surveyor || a == (common.Address{}) {
			take(a, nil)
		} else {
			others = append(others, a)
		}
	}
	for part := range slices.Chunk(others, maxSurveyed) {
		input := make(hexutil.Bytes, 32*len(part))
		for i, a := range part {
			copy(input[32*i+12:], a[:])
		}
		var found hexutil.Bytes
		args := []any{map[string]any{"to": surveyor, "input": input}, r.at, map[common.Address]any{surveyor: map[string]any{"code": surveyCode}}}
		r.try(rpc.BatchElem{Method: "eth_call", Args: args, Result: &found}, func() error {
			if len(found) != 2*len(input) {
				return fmt.Errorf("eth_call with another code at an address: got %d bytes, expected %d", len(found), 2*len(input))
			}
			for i, a := range part {
				at := found[64*i:]
				s := &surveyed{codeHash: common.BytesToHash(at[:32])}
				s.balance.SetBytes(at[32:64])
				take(a, s)
			}
			return nil
		}, func() {
			for _, a := range part {
				take(a, nil)
			}
		})
	}
}
