package fork

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
)

// A native contract is one that the origin's client runs itself, such as a B20 token of Base. A fork cannot run it. A call would fail as if
// the contract had a bug, or would succeed and do nothing, and its caller could go on from either.
//
// So such an account gets a trap before its code: a read of a slot that has its address, which is a Failure.

// trapPrefix and an address make the key of that slot.
const trapPrefix = "native code:"

// basePrecompiles are the factory of B20 tokens and the two registries, which need no code.
var basePrecompiles = []common.Address{
	common.HexToAddress("0xB20f000000000000000000000000000000000000"),
	common.HexToAddress("0x8453000000000000000000000000000000000001"),
	common.HexToAddress("0x8453000000000000000000000000000000000002"),
}

// withoutCode has the native contracts that their code does not give away, by chain ID.
var withoutCode = map[uint64][]common.Address{8453: basePrecompiles, 84532: basePrecompiles}

func (o *Origin) isNative(address common.Address, code []byte) bool {
	if len(code) == 0 {
		return slices.Contains(withoutCode[o.ChainID], address)
	}
	_, isDelegation := types.ParseDelegation(code)
	isReserved := code[0] == 0xef && !isDelegation // no contract of the EVM can begin so (EIP-3541)
	isLow := address.Big().BitLen() <= 8
	isOfArbitrum := isLow && bytes.Equal(code, []byte{byte(vm.INVALID)})
	return isReserved || isOfArbitrum
}

func trapFor(address common.Address) []byte {
	return slices.Concat([]byte{byte(vm.PUSH32)}, []byte(trapPrefix), address[:], []byte{byte(vm.SLOAD), byte(vm.INVALID)})
}

func withTrap(address common.Address, code []byte) []byte { return append(trapFor(address), code...) }

// WithoutTrap returns an account's code as the origin has it.
func WithoutTrap(address common.Address, code []byte) []byte {
	return bytes.TrimPrefix(code, trapFor(address))
}

func trappedBy(key common.Hash) (native common.Address, isTrap bool) {
	address, isTrap := bytes.CutPrefix(key[:], []byte(trapPrefix))
	return common.BytesToAddress(address), isTrap
}

func (o *Origin) refuseCall(native common.Address) error {
	const text = "%s is a precompile of chain %d, such as a B20 token, and a fork cannot run it: put a contract in its place with anvil_setCode"
	failure := &Failure{text: fmt.Sprintf(text, native, o.ChainID)}
	o.failure.CompareAndSwap(nil, failure)
	return failure
}
